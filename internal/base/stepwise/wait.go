package stepwise

import (
	"cmp"
	"context"
	"time"

	"golang.org/x/sync/errgroup"
)

// WithTimeout is like context.WithTimeout. For the work of a Runner, only the context's Err reports
// the timeout.
func WithTimeout(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	r := runnerOf(ctx)
	if r == nil {
		return context.WithTimeout(ctx, timeout)
	}
	limited := &steppedContext{Context: ctx, now: r.now}
	limited.timer.Set(r.now(), timeout)
	return limited, limited.cancel
}

// A steppedContext ends at a simulated time.
type steppedContext struct {
	context.Context
	now   func() time.Time // nil without a timeout
	timer Timer
	err   error
}

func (c *steppedContext) Err() error {
	if c.err == nil {
		c.err = c.Context.Err()
	}
	if c.err == nil && c.now != nil && c.timer.IsDue(c.now()) {
		c.err = context.DeadlineExceeded
	}
	return c.err
}

func (c *steppedContext) cancel() {
	if c.Err() == nil {
		c.err = context.Canceled
	}
}

// Sleep waits for d, or returns the context's error if ctx ends first.
func Sleep(ctx context.Context, d time.Duration) error {
	if r := runnerOf(ctx); r != nil {
		var timer Timer
		timer.Set(r.now(), d)
		if Await(ctx, func() bool { return timer.IsDue(r.now()) }) {
			return nil
		}
		return cmp.Or(ctx.Err(), context.Canceled)
	}
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Receive receives from c, which must have a buffer. It reports false if ctx ends first.
func Receive[T any](ctx context.Context, c <-chan T) (value T, ok bool) {
	if IsStepped(ctx) {
		ok = Await(ctx, func() bool {
			select {
			case value = <-c:
				return true
			default:
				return false
			}
		})
		return value, ok
	}
	select {
	case value = <-c:
		return value, true
	case <-ctx.Done():
		return value, false
	}
}

// Send sends to c, which must have a buffer. It reports false if ctx ends first.
func Send[T any](ctx context.Context, c chan<- T, value T) bool {
	if IsStepped(ctx) {
		return Await(ctx, func() bool {
			select {
			case c <- value:
				return true
			default:
				return false
			}
		})
	}
	select {
	case c <- value:
		return true
	case <-ctx.Done():
		return false
	}
}

// Go runs work on a new goroutine, or as another coroutine of the Runner of ctx.
func Go(ctx context.Context, work func()) {
	if r := runnerOf(ctx); r != nil {
		r.add(work)
		return
	}
	go work()
}

// A Group is like errgroup.Group. For the work of a Runner, Go calls its function before it returns.
type Group struct {
	concurrent *errgroup.Group // nil for the work of a Runner

	cancel func()
	err    error
}

// NewGroup returns a Group that runs at most limit functions at a time. The returned context ends after
// the first error, or when Wait returns.
func NewGroup(ctx context.Context, limit int) (*Group, context.Context) {
	if IsStepped(ctx) {
		within := &steppedContext{Context: ctx}
		return &Group{cancel: within.cancel}, within
	}
	group, within := errgroup.WithContext(ctx)
	group.SetLimit(limit)
	return &Group{concurrent: group}, within
}

// Go runs work.
func (g *Group) Go(work func() error) {
	if g.concurrent != nil {
		g.concurrent.Go(work)
		return
	}
	if err := work(); err != nil && g.err == nil {
		g.err = err
		g.cancel()
	}
}

// Wait waits for all functions, and returns the first error.
func (g *Group) Wait() error {
	if g.concurrent != nil {
		return g.concurrent.Wait()
	}
	g.cancel()
	return g.err
}
