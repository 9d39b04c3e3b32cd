package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/backoff"
	"github.com/scribe-ledger/scribe/internal/base/dial"
	"github.com/scribe-ledger/scribe/internal/cluster/route"
)

// probeInterval is how long a request waits before it probes its endpoint. It is also how long
// it waits for the probe.
const probeInterval = time.Second

// errHangs ends an attempt whose endpoint fails a probe while another endpoint responds.
const errHangs = timeoutError("no response to this request or to /livez")

// A timeoutError is the reason why the client stopped waiting for an endpoint.
type timeoutError string

func (e timeoutError) Error() string { return string(e) }

func (timeoutError) Unwrap() error { return context.DeadlineExceeded }

// Timeout is called by url.Error.Timeout.
func (timeoutError) Timeout() bool { return true }

// liveness holds what a client's calls have learned about hangs. Its maps are from endpoint to time.
type liveness struct {
	probedAt    sync.Map // the last successful probe
	silentSince sync.Map // the start of the first of the consecutive attempts that were given up
}

// recordAttempt records the result of an attempt. It reports whether the caller has given up on an
// endpoint that has been silent for probeInterval. This detects a hang even if every call is
// cancelled before its watchdog acts.
func (l *liveness) recordAttempt(ctx context.Context, endpoint string, began time.Time, err error) (isSilent bool) {
	if err == nil || (ctx.Err() == nil && !errors.Is(err, context.DeadlineExceeded)) {
		l.silentSince.Delete(endpoint)
		return false
	}
	since, _ := l.silentSince.LoadOrStore(endpoint, began)
	return ctx.Err() != nil && time.Since(since.(time.Time)) >= probeInterval
}

// hasRespondedWithin reports whether a probe of endpoint has succeeded within the last d.
func (l *liveness) hasRespondedWithin(endpoint string, d time.Duration) bool {
	at, ok := l.probedAt.Load(endpoint)
	return ok && time.Since(at.(time.Time)) < d
}

// startWatchdog monitors endpoint until stop is called. If the endpoint hangs and a spare endpoint
// responds, it calls cancel with errHangs. It probes the endpoint instead of timing the request,
// because a large value or a compaction may legitimately take until the caller's deadline.
func (d *dispatcher) startWatchdog(ctx context.Context, endpoint string, spare []string, cancel context.CancelCauseFunc) (stop func()) {
	if len(spare) == 0 {
		return func() {}
	}
	interval := probeTime(ctx, len(spare))
	return runAfter(ctx, interval, func(ctx context.Context) {
		answers := func(other string) bool { return d.probe(ctx, other, interval) == nil }
		for ctx.Err() == nil {
			// A refused connection is not a hang: a node that has closed its port still finishes
			// its requests.
			if errors.Is(d.probe(ctx, endpoint, interval), context.DeadlineExceeded) && slices.ContainsFunc(spare, answers) {
				cancel(errHangs)
				return
			}
			_ = backoff.Sleep(ctx, interval) // The loop condition handles cancellation.
		}
	})
}

// A guardedReader runs a watchdog while it waits for bytes.
type guardedReader struct {
	io.Reader
	startWatchdog func() (stop func())
}

func (r guardedReader) Read(p []byte) (int, error) {
	defer r.startWatchdog()()
	return r.Reader.Read(p)
}

// runAfter runs f after d. The stop function cancels f's context and waits for f to return. Almost every
// caller stops it in time, and then pays only for a timer.
func runAfter(ctx context.Context, d time.Duration, f func(context.Context)) (stop func()) {
	started := make(chan func(), 1) // receives the function that stops f
	timer := time.AfterFunc(d, func() {
		ctx, end := context.WithCancel(ctx)
		defer end()
		done := make(chan struct{})
		defer close(done)

		started <- func() {
			end()
			<-done
		}
		f(ctx)
	})
	return func() {
		if !timer.Stop() {
			stopRunning := <-started
			stopRunning()
		}
	}
}

// probeTime returns probeInterval, shortened if the deadline is near so that most of the time
// remains for the spare endpoints.
func probeTime(ctx context.Context, spare int) time.Duration {
	if end, ok := ctx.Deadline(); ok {
		return min(probeInterval, time.Until(end)/time.Duration(4*(spare+1)))
	}
	return probeInterval
}

// probe checks whether a node is running, and waits at most limit for the result. The limit includes
// the name lookup, so that a call moves to an endpoint that responds sooner.
func (d *dispatcher) probe(ctx context.Context, endpoint string, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return d.awaitLiveness(ctx, endpoint, limit/4)
}

// probeLastResort is like probe, but waits for a slow name lookup. It is for a call that has no other
// endpoint left.
func (d *dispatcher) probeLastResort(ctx context.Context, endpoint string, limit time.Duration) error {
	ctx, cancel := dial.WithTimeout(ctx, limit)
	defer cancel()
	return d.awaitLiveness(ctx, endpoint, limit/4)
}

// awaitLiveness waits for a response to /livez. It reuses a success or a request from within maxAge, so
// that many idle watches cost no more than a few.
func (d *dispatcher) awaitLiveness(ctx context.Context, endpoint string, maxAge time.Duration) error {
	if d.liveness.hasRespondedWithin(endpoint, maxAge) {
		return nil
	}
	_, err := d.probes.await(ctx, endpoint+"/livez", maxAge, func(ctx context.Context) (route.Vitals, error) {
		return route.Vitals{}, d.requestLiveness(ctx, endpoint)
	})
	return err
}

// requestLiveness requests /livez, and records a success.
func (d *dispatcher) requestLiveness(ctx context.Context, endpoint string) error {
	resp, err := d.sendRequest(ctx, endpoint, &call{method: http.MethodGet, target: "/livez"})
	if err != nil {
		return errors.Join(err, ctx.Err())
	}
	defer resp.Body.Close()
	if resp.StatusCode >= http.StatusInternalServerError { // a proxy whose node is down
		return &Error{Endpoint: endpoint, Status: resp.StatusCode}
	}
	if _, err = io.Copy(io.Discard, io.LimitReader(resp.Body, maxProblemText)); err == nil {
		d.liveness.probedAt.Store(endpoint, time.Now())
	}
	return err
}

// spareEndpoints returns the endpoints that a call can move to from endpoint: all others, except
// those in hanging.
func (d *dispatcher) spareEndpoints(endpoint string, hanging []string) (others []string) {
	for _, e := range d.endpoints {
		if e != endpoint && !slices.Contains(hanging, e) {
			others = append(others, e)
		}
	}
	return others
}

// withCause adds the context's cause to the error of a request. HTTP/2 and custom transports report
// only that the context ended.
func withCause(ctx context.Context, what string, err error) error {
	cause := context.Cause(ctx)
	switch {
	case cause == nil || !errors.Is(err, ctx.Err()) || errors.Is(err, cause):
		return err
	case errors.As(cause, new(timeoutError)): // The caller did not cancel.
		return fmt.Errorf("client: %s: %w", what, cause)
	}
	return fmt.Errorf("client: %s: %w (%w)", what, cause, ctx.Err())
}
