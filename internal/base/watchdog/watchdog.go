package watchdog

import (
	"context"
	"errors"
	"sync/atomic"
	"time"
)

// MaxAbandoned limits the goroutines, and therefore threads, that one hung dependency holds.
const MaxAbandoned = 256

var (
	// ErrAbandoned indicates that a call did not return in time.
	ErrAbandoned = errors.New("the call was abandoned")
	// ErrFull indicates that a call was not started, because MaxAbandoned calls have not returned.
	ErrFull = errors.New("too many abandoned calls have not returned")
)

// A Watchdog counts the abandoned calls to one dependency. The zero value is ready to use, and it is
// safe for concurrent use.
type Watchdog struct {
	abandoned atomic.Int64
}

// Run runs call on its own goroutine and returns its result. Once ctx is done, call has the time
// grace to return before it is abandoned, so it must not share variables with the caller. If it
// succeeds after that, its result is passed to discard, which may be nil.
func Run[T any](ctx context.Context, w *Watchdog, grace time.Duration, call func() (T, error), discard func(T)) (none T, _ error) {
	if w.abandoned.Load() >= MaxAbandoned {
		return none, ErrFull
	}
	type outcome struct {
		value T
		err   error
	}
	done, gone := make(chan outcome), make(chan struct{})
	go func() {
		value, err := call()
		select {
		case done <- outcome{value, err}:
		case <-gone:
			if err == nil && discard != nil {
				discard(value)
			}
			w.abandoned.Add(-1)
		}
	}()
	select {
	case o := <-done:
		return o.value, o.err
	case <-ctx.Done():
	}
	select {
	case o := <-done:
		return o.value, o.err
	case <-time.After(grace):
	}
	w.abandoned.Add(1)
	close(gone)
	return none, ErrAbandoned
}
