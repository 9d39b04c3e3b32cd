package client

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/dial"
	"github.com/scribe-ledger/scribe/internal/base/route"
)

const (
	// probeTimeout limits a probe's request, which its callers wait for only briefly. While a shared
	// request is lost, it delays the news that its endpoint is back, so the limit is not much longer.
	probeTimeout = 5 * time.Second
	// maxDetachedProbes limits the probes of one URL that can outlive their callers.
	maxDetachedProbes = 4
)

// A probeSet runs the requests that check on endpoints. Cancelling a request closes its connection, so a
// probe that ended with its call would make each slow response cost a handshake. A probe therefore
// continues when its callers stop waiting.
type probeSet struct {
	mu      sync.Mutex
	running map[string][]*probeRun // by URL, oldest first
}

type probeRun struct {
	cancel context.CancelFunc
	done   chan struct{}
	vitals route.Vitals // valid once done is closed, as is err
	err    error
}

// A probeFunc sends the request of a probe. Only a probe of /health returns vitals.
type probeFunc func(context.Context) (route.Vitals, error)

// awaitShared returns the result of the probe of url, and starts it with send unless it is running. It
// waits until ctx ends, and starts again if the probe is stopped or times out before that.
func (s *probeSet) awaitShared(ctx context.Context, url string, send probeFunc) (route.Vitals, error) {
	for ctx.Err() == nil {
		run, _ := s.joinOrStart(ctx, url, 1, send)
		if vitals, err := run.await(ctx); err != errProbeEnded {
			return vitals, err
		}
	}
	return route.Vitals{}, ctx.Err()
}

// awaitNew is like awaitShared, for a caller that needs the endpoint's present state. A running probe
// may report an earlier state, or be lost in an outage that is over. Beyond maxDetachedProbes, the
// probe ends with ctx.
func (s *probeSet) awaitNew(ctx context.Context, url string, send probeFunc) (route.Vitals, error) {
	if run, isNew := s.joinOrStart(ctx, url, maxDetachedProbes, send); isNew {
		if vitals, err := run.await(ctx); err != errProbeEnded {
			return vitals, err
		}
	}
	return send(ctx)
}

// errProbeEnded is the result of a probe that was stopped or timed out.
var errProbeEnded = errors.New("the probe was ended")

func (r *probeRun) await(ctx context.Context) (route.Vitals, error) {
	select {
	case <-ctx.Done():
		return route.Vitals{}, ctx.Err()
	case <-r.done:
		return r.vitals, r.err
	}
}

// joinOrStart starts a probe if fewer than limit are running for url. Otherwise, it returns the newest.
func (s *probeSet) joinOrStart(ctx context.Context, url string, limit int, send probeFunc) (_ *probeRun, isNew bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if runs := s.running[url]; len(runs) >= limit {
		return runs[len(runs)-1], false
	}
	// Options.HTTPClient may depend on the context's values.
	ctx, cancel := dial.WithTimeout(context.WithoutCancel(ctx), probeTimeout)
	run := &probeRun{cancel: cancel, done: make(chan struct{})}
	if s.running == nil {
		s.running = make(map[string][]*probeRun)
	}
	s.running[url] = append(s.running[url], run)
	go func() {
		defer close(run.done)
		defer cancel()
		run.vitals, run.err = send(ctx)
		if run.err != nil && ctx.Err() != nil {
			run.err = errProbeEnded
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		s.running[url] = slices.DeleteFunc(s.running[url], func(other *probeRun) bool { return other == run })
	}()
	return run, true
}

// stopAll ends the running probes, and waits for them. A call that still needs one starts it again.
func (s *probeSet) stopAll() {
	s.mu.Lock()
	runs := slices.Concat(slices.Collect(maps.Values(s.running))...)
	s.mu.Unlock()
	for _, run := range runs {
		run.cancel()
	}
	for _, run := range runs {
		<-run.done
	}
}
