package dishonest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/server/httpserver/servertest"
)

var goTransports = []Transport{Plain, Wrapped, Wrapped, Detached, Hookless, Retrying, RetryingDetached, RetryingHookless}

var errRefused = &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}

// Transports implements FallibleClient.
func (g *GoClient) Transports() []Transport { return goTransports }

// A goProcess has the HTTP client and the clocks of one client.Client.
type goProcess struct {
	kind       Transport
	relay      *Relay
	plain      *http.Transport
	wallOffset atomic.Int64
	running    chan struct{} // full during a suspension
}

// newProcess returns a process whose connections lead to the relay.
func (g *GoClient) newProcess(kind Transport) *goProcess {
	if g.pipes == nil {
		g.pipes = servertest.Serve(g.T, &http.Server{Handler: g.Relay, ReadHeaderTimeout: requestTimeout})
	}
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		if g.Relay.IsDown() {
			return nil, errRefused
		}
		return g.pipes.DialContext(ctx, network, address)
	}
	plain := &http.Transport{DialContext: dial, DialTLSContext: dial}
	g.T.Cleanup(plain.CloseIdleConnections)
	return &goProcess{kind: kind, relay: g.Relay, plain: plain, running: make(chan struct{}, 1)}
}

func (p *goProcess) now() time.Time { return time.Now().Add(time.Duration(p.wallOffset.Load())) }

func (p *goProcess) httpClient() *http.Client {
	if p.kind == Plain {
		return &http.Client{Transport: p.plain}
	}
	return &http.Client{Transport: p}
}

// Suspend implements Suspender. It needs the virtual time of package synctest.
func (g *GoClient) Suspend(s Suspension, meanwhile func()) {
	p := g.process
	// Only a wrapper can hold the client while time passes, and a day of the node's timers takes too long.
	if p.kind == Plain || s.Monotonic > time.Hour {
		s = Suspension{Wall: max(s.Wall, s.Monotonic)}
	}
	p.running <- struct{}{}
	time.Sleep(s.Monotonic)
	meanwhile()
	p.wallOffset.Add(int64(s.Wall - s.Monotonic))
	<-p.running
}

// RoundTrip implements http.RoundTripper, as the HTTP client of a caller.
func (p *goProcess) RoundTrip(r *http.Request) (*http.Response, error) {
	if !p.kind.retries() {
		return p.send(r)
	}
	var body []byte
	if r.Body != nil {
		var err error
		body, err = io.ReadAll(r.Body)
		if err := errors.Join(err, r.Body.Close()); err != nil {
			return nil, err
		}
	}

	const attempts = 3
	for attempt := 1; ; attempt++ {
		again := r.Clone(r.Context())
		again.Body = io.NopCloser(bytes.NewReader(body))
		response, err := p.send(again)
		switch {
		case err != nil && attempt == attempts:
			return nil, fmt.Errorf("giving up after %d attempts: %w", attempts, err)
		case err != nil:
			continue
		case attempt == attempts || !slices.Contains([]int{502, 503, 504}, response.StatusCode):
			return response, nil
		}
		response.Body.Close()
	}
}

func (p *goProcess) send(r *http.Request) (*http.Response, error) {
	defer p.awaitResumption()
	switch {
	case strings.HasSuffix(string(p.kind), string(Detached)):
		return p.plain.RoundTrip(r.WithContext(context.Background()))
	case !strings.HasSuffix(string(p.kind), string(Hookless)):
		return p.plain.RoundTrip(r)
	case p.relay.IsDown():
		return nil, errRefused
	}
	return p.relay.RoundTrip(r)
}

func (p *goProcess) awaitResumption() {
	p.running <- struct{}{}
	<-p.running
}

// addRepeat adds what the error of a call says about repeating it.
func (p *goProcess) addRepeat(f *Failure, err error) {
	var until time.Time
	if unknown, ok := errors.AsType[*client.OutcomeUnknownError](err); ok {
		f.IdempotencyKey, until = unknown.IdempotencyKey, unknown.RepeatUntil
	} else if response, ok := errors.AsType[*client.Error](err); ok {
		f.IdempotencyKey, until = response.IdempotencyKey, response.RepeatUntil
	}
	f.IsRepeatable = until.After(p.now())
}

// doConcurrently makes each call in a goroutine of its own.
func doConcurrently(c Client, calls []Call) Result {
	results := make([]Result, len(calls))
	var running sync.WaitGroup
	for i, call := range calls {
		running.Go(func() { results[i] = c.Do(call) })
	}
	running.Wait()
	return Result{Results: results}
}

func (g *goCall) buffer() error {
	g.result.Reports = map[string]Failure{}
	w := g.c.NewWriter(func(written client.Written) error {
		g.result.Reports[written.Key] = toFailure(written.Err)
		return nil
	})
	w.FlushInterval = -1

	for i, write := range g.Writes {
		if err := w.Write(g.ctx, write.toBatchOp()); err != nil {
			return err
		}
		if i == len(g.Writes)/2-1 {
			_ = w.Flush(g.ctx) // The last flush repeats what has failed.
		}
	}
	_ = w.Flush(g.ctx) // likewise
	return w.Flush(g.ctx)
}
