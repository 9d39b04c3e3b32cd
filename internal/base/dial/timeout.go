package dial

import (
	"context"
	"sync"
	"time"
)

// WithTimeout is like context.WithTimeout, but does not count the time in which a Dialer waits for a
// name lookup on behalf of the context. That includes the dials of an http.Transport. Lookups extend
// the timeout by at most twice LookupTimeout, which suffices for a service and its credentials.
//
// The end of the timeout is not known in advance, so Deadline reports that of the parent.
func WithTimeout(parent context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	return WithTimeoutCause(parent, d, context.DeadlineExceeded)
}

// WithTimeoutCause is like WithTimeout, and sets the cause of the context when the timeout expires.
func WithTimeoutCause(parent context.Context, d time.Duration, cause error) (context.Context, context.CancelFunc) {
	ctx, cancel := WithTimeoutAndCancelCause(parent, d, cause)
	return ctx, func() { cancel(nil) }
}

// WithTimeoutAndCancelCause is like WithTimeoutCause, and lets a cancellation have a cause too.
func WithTimeoutAndCancelCause(parent context.Context, d time.Duration, cause error) (context.Context, context.CancelCauseFunc) {
	inner, cancel := context.WithCancelCause(parent)
	c := &timeoutContext{Context: inner, done: make(chan struct{}), end: time.Now().Add(d)}
	c.latestEnd = c.end.Add(2 * LookupTimeout)
	c.outer, _ = parent.Value(timeoutKey{}).(*timeoutContext)
	c.timer = time.AfterFunc(d, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if inner.Err() == nil {
			cancel(cause)
			c.finishLocked(context.DeadlineExceeded)
		}
	})
	stop := context.AfterFunc(inner, c.finish)
	return c, func(cause error) {
		stop()
		cancel(cause)
		c.finish()
		c.timer.Stop()
	}
}

type timeoutKey struct{}

// A timeoutContext has a clock that can be stopped. The embedded context holds its cause. It has a
// Done channel of its own, or derived contexts would bypass Err and report a cancellation.
type timeoutContext struct {
	context.Context
	outer     *timeoutContext // the nearest among its ancestors; may be nil
	done      chan struct{}
	timer     *time.Timer
	latestEnd time.Time

	mu       sync.Mutex
	err      error
	end      time.Time // excludes the current pause
	lookups  int       // the clock runs while this is 0
	pausedAt time.Time
}

func (c *timeoutContext) Done() <-chan struct{} { return c.done }

func (c *timeoutContext) Err() error {
	if c.Context.Err() == nil {
		return nil
	}
	c.finish()
	return c.err // It never changes again.
}

func (c *timeoutContext) Value(key any) any {
	if key == (timeoutKey{}) {
		return c
	}
	return c.Context.Value(key)
}

// AfterFunc spares package context a goroutine for each derived context.
func (c *timeoutContext) AfterFunc(f func()) (stop func() bool) {
	return context.AfterFunc(c.Context, f)
}

// finish ends c after the embedded context has ended.
func (c *timeoutContext) finish() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.finishLocked(c.Context.Err())
}

func (c *timeoutContext) finishLocked(err error) {
	if c.err == nil {
		c.err = err
		close(c.done)
	}
}

// PauseTimeouts stops the clocks of all WithTimeout calls behind ctx until resume is called. It is for
// a lookup that no Dialer makes.
func PauseTimeouts(ctx context.Context) (resume func()) {
	innermost, _ := ctx.Value(timeoutKey{}).(*timeoutContext)
	for c := innermost; c != nil; c = c.outer {
		c.pause()
	}
	return func() {
		for c := innermost; c != nil; c = c.outer {
			c.resume()
		}
	}
}

func (c *timeoutContext) pause() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lookups++
	if c.lookups == 1 && c.err == nil {
		c.pausedAt = time.Now()
		c.timer.Reset(time.Until(c.latestEnd))
	}
}

func (c *timeoutContext) resume() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lookups--
	if c.lookups == 0 && c.err == nil {
		c.end = c.end.Add(time.Since(c.pausedAt))
		c.timer.Reset(min(time.Until(c.end), time.Until(c.latestEnd)))
	}
}
