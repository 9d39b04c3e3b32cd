package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"
)

// probeInterval is how long a request waits before its endpoint is probed, and how long a probe may take.
const probeInterval = time.Second

// errHangs ends an attempt at an endpoint that answers no probe, while another one does.
const errHangs = timeoutError("it answers neither this request nor /livez")

// timeoutError says why the client has stopped waiting for an endpoint.
type timeoutError string

func (e timeoutError) Error() string { return string(e) }

func (timeoutError) Unwrap() error { return context.DeadlineExceeded }

// Timeout is what url.Error asks its cause.
func (timeoutError) Timeout() bool { return true }

// watchdog calls cancel with errHangs if an endpoint hangs before stop is called, and one of the spare ones does not. The time that a
// request takes says nothing: a large value or a compaction may need all that the caller allows.
func (c *Client) watchdog(ctx context.Context, endpoint string, spare []string, cancel context.CancelCauseFunc) (stop func()) {
	if len(spare) == 0 {
		return func() {}
	}
	interval := probeTime(ctx, len(spare))
	return after(ctx, interval, func(ctx context.Context) {
		answers := func(other string) bool { return c.probe(ctx, other, interval) == nil }
		for ctx.Err() == nil {
			// A refused probe is no hang: a node that has closed its port still finishes its requests.
			if errors.Is(c.probe(ctx, endpoint, interval), context.DeadlineExceeded) && slices.ContainsFunc(spare, answers) {
				cancel(errHangs)
				return
			}
			_ = sleep(ctx, interval) // the loop looks at the context
		}
	})
}

// after runs f once d has passed. stop ends f's context, and waits for f.
func after(ctx context.Context, d time.Duration, f func(context.Context)) (stop func()) {
	ctx, end := context.WithCancel(ctx)
	done := make(chan struct{})
	timer := time.AfterFunc(d, func() {
		defer close(done)
		f(ctx)
	})
	return func() {
		if end(); !timer.Stop() {
			<-done
		}
	}
}

// probeTime is probeInterval, or less before a near deadline: most of the time is left for the spare endpoints.
func probeTime(ctx context.Context, spare int) time.Duration {
	if end, ok := ctx.Deadline(); ok {
		return min(probeInterval, time.Until(end)/time.Duration(4*(spare+1)))
	}
	return probeInterval
}

// probe asks whether a node is there. All calls that wait for one endpoint share one request.
func (c *Client) probe(ctx context.Context, endpoint string, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return c.shared.do(ctx, "probe "+endpoint, func() error {
		resp, err := c.send(ctx, endpoint, &call{method: http.MethodGet, target: "/livez"})
		if err != nil {
			return errors.Join(err, ctx.Err())
		}
		defer resp.Body.Close()
		if resp.StatusCode >= http.StatusInternalServerError { // a proxy with no node behind it
			return &Error{Endpoint: endpoint, Status: resp.StatusCode}
		}
		_, err = io.Copy(io.Discard, io.LimitReader(resp.Body, maxProblemText))
		return err
	})
}

// spare returns the endpoints to which a call can go on from one: all others but those that it has found hanging.
func (c *Client) spare(endpoint string, hanging []string) (others []string) {
	for _, e := range c.endpoints {
		if e != endpoint && !slices.Contains(hanging, e) {
			others = append(others, e)
		}
	}
	return others
}

// withCause adds to the error of a request why its context has ended. HTTP/2, and transports of callers, tell only that it has.
func withCause(ctx context.Context, what string, err error) error {
	cause := context.Cause(ctx)
	switch {
	case cause == nil || !errors.Is(err, ctx.Err()) || errors.Is(err, cause):
		return err
	case errors.As(cause, new(timeoutError)): // the caller has cancelled nothing
		return fmt.Errorf("client: %s: %w", what, cause)
	}
	return fmt.Errorf("client: %s: %w (%w)", what, cause, ctx.Err())
}
