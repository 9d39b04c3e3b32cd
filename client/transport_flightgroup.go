package client

import (
	"context"
	"errors"
	"sync"
)

// A flightGroup deduplicates concurrent work, like singleflight, but runs the work in the first
// caller's goroutine.
type flightGroup struct {
	// notifier, if set, treats the work like a lock, because other callers wait for it.
	notifier *notifier

	mu   sync.Mutex
	runs map[string]*flight // by name
}

type flight struct {
	done chan struct{}
	err  error // valid once done is closed
}

// do calls get, or waits for a concurrent call with the same name and returns its error. If that
// call was cancelled or timed out, do starts again.
func (s *flightGroup) do(ctx context.Context, name string, get func() error) error {
	if s.notifier != nil {
		s.notifier.hold()
		defer s.notifier.release()
	}

	for {
		r, mine := s.joinOrStart(name)
		if mine {
			defer s.finish(name, r)
			r.err = get()
			return r.err
		}
		select {
		case <-r.done:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		if !errors.Is(r.err, context.Canceled) && !errors.Is(r.err, context.DeadlineExceeded) {
			return r.err
		}
	}
}

func (s *flightGroup) joinOrStart(name string) (r *flight, mine bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r := s.runs[name]; r != nil {
		return r, false
	}
	if s.runs == nil {
		s.runs = make(map[string]*flight)
	}
	r = &flight{done: make(chan struct{})}
	s.runs[name] = r
	return r, true
}

func (s *flightGroup) finish(name string, r *flight) {
	s.mu.Lock()
	delete(s.runs, name)
	s.mu.Unlock()
	close(r.done)
}
