package stepwise

import (
	"context"
	"iter"
	"slices"
	"time"
)

// A Runner runs blocking work as coroutines. It is not safe for concurrent use.
type Runner struct {
	now func() time.Time

	coroutines []*coroutine // in the order of their start
	current    *coroutine   // nil between steps
}

type coroutine struct {
	resume  func() (struct{}, bool)
	stop    func()
	suspend func(struct{}) bool
	isReady func() bool // reports whether its wait is over; nil before it has started
	isDone  bool
}

type runnerKey struct{}

// NewRunner returns an idle Runner whose timeouts follow now.
func NewRunner(now func() time.Time) *Runner { return &Runner{now: now} }

// runnerOf returns the Runner whose work has ctx, or nil.
func runnerOf(ctx context.Context) *Runner {
	r, _ := ctx.Value(runnerKey{}).(*Runner)
	return r
}

// IsStepped reports whether ctx belongs to the work of a Runner.
func IsStepped(ctx context.Context) bool { return runnerOf(ctx) != nil }

// Start adds work, which begins at the next Step.
func (r *Runner) Start(ctx context.Context, work func(context.Context)) {
	r.add(func() { work(context.WithValue(ctx, runnerKey{}, r)) })
}

func (r *Runner) add(work func()) {
	c := new(coroutine)
	c.resume, c.stop = iter.Pull(func(suspend func(struct{}) bool) {
		c.suspend = suspend
		work()
	})
	r.coroutines = append(r.coroutines, c)
}

// IsIdle reports whether all work has returned.
func (r *Runner) IsIdle() bool { return len(r.coroutines) == 0 }

// Step resumes each coroutine whose wait is over, until that waits again or returns. It reports whether
// it resumed any.
func (r *Runner) Step() (worked bool) {
	for _, c := range r.coroutines {
		if c.isReady != nil && !c.isReady() {
			continue
		}
		r.current = c
		_, isSuspended := c.resume()
		c.isDone = !isSuspended
		worked = true
	}
	r.current = nil
	r.coroutines = slices.DeleteFunc(r.coroutines, func(c *coroutine) bool { return c.isDone })
	return worked
}

// Stop runs all work to its end, and makes every wait fail. The caller must first cancel the context
// that it gave to Start.
func (r *Runner) Stop() {
	for !r.IsIdle() {
		r.current, r.coroutines = r.coroutines[0], r.coroutines[1:]
		r.current.stop()
	}
	r.current = nil
}

// Await suspends the work of a Runner until isDone reports true or ctx ends, and returns the last result
// of isDone. It does not call isDone again after a true result. ctx must satisfy IsStepped.
func Await(ctx context.Context, isDone func() bool) bool {
	c := runnerOf(ctx).current
	var wasDone bool
	c.isReady = func() bool {
		wasDone = isDone()
		return wasDone || ctx.Err() != nil
	}
	if !c.isReady() {
		c.suspend(struct{}{})
	}
	return wasDone
}

// WithoutWaits returns a context for work that must finish within the caller's step. Time stands still
// for that work, and every wait fails immediately. The work must not call Go.
func WithoutWaits(ctx context.Context) context.Context {
	r := NewRunner(func() time.Time { return time.Time{} })
	r.current = &coroutine{suspend: func(struct{}) bool { return false }}
	return context.WithValue(ctx, runnerKey{}, r)
}
