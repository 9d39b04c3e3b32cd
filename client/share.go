package client

import (
	"context"
	"sync"
	"time"
)

const (
	// maxSharedCalls and maxSharedBytes limit one shared request.
	maxSharedCalls = 256
	maxSharedBytes = 256 << 10
	// maxUnsharedRequests is the number of requests in flight from which further calls wait to share one.
	maxUnsharedRequests = 2
	// maxShareWait limits how long a call waits for earlier requests, which may be stuck.
	maxShareWait = 5 * time.Millisecond
)

// A sharer combines concurrent calls of one kind into requests. While few requests are in flight, a call
// is sent immediately. Otherwise it joins the next request. A call never joins a request that was
// already sent, so a shared read is linearizable for each of its calls.
type sharer[In, Out any] struct {
	mu       sync.Mutex
	inFlight int
	next     *sharedRequest[In, Out] // accepts more calls; may be nil
}

// A sharedSender sends one request, and returns one result per call. If a request of several calls
// returns an error, each call is sent again alone, because the cause may concern only one of them. An
// error that must not be retried therefore belongs in the results.
type sharedSender[In, Out any] func(context.Context, []In) ([]Out, error)

// A sharedRequest is the request of several calls. Its first fields are guarded by sharer.mu.
type sharedRequest[In, Out any] struct {
	calls   []In
	bytes   int
	waiting int // the calls whose context has not ended

	start   chan struct{} // closed once it accepts no more calls
	cancel  context.CancelFunc
	done    chan struct{}
	results []Out // valid once done is closed; nil after an error
}

// do returns the result of one call with a size of about that many bytes. A shared request has none of
// the values of ctx, and ends when the contexts of all its calls have ended. The caller must not modify
// the call's memory afterwards if do returns because ctx has ended.
func (s *sharer[In, Out]) do(ctx context.Context, call In, bytes int, send sharedSender[In, Out]) (none Out, _ error) {
	if r, i := s.join(call, bytes, send); r == nil {
		defer s.finish()
	} else {
		select {
		case <-r.done:
		case <-ctx.Done():
			s.leave(r)
			return none, context.Cause(ctx)
		}
		if r.results != nil {
			return r.results[i], nil
		}
	}
	results, err := send(ctx, []In{call})
	if err != nil {
		return none, err
	}
	return results[0], nil
}

// join adds a call to the next request, and returns its position there. It returns nil if the caller
// must send the call itself, and then call finish.
func (s *sharer[In, Out]) join(call In, bytes int, send sharedSender[In, Out]) (*sharedRequest[In, Out], int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.inFlight < maxUnsharedRequests && s.next == nil {
		s.inFlight++
		return nil, 0
	}
	if s.next == nil {
		ctx, cancel := context.WithCancel(context.Background())
		s.next = &sharedRequest[In, Out]{start: make(chan struct{}), done: make(chan struct{}), cancel: cancel}
		go s.run(ctx, s.next, send)
	}
	r := s.next
	r.calls, r.bytes, r.waiting = append(r.calls, call), r.bytes+bytes, r.waiting+1
	if len(r.calls) == maxSharedCalls || r.bytes >= maxSharedBytes {
		s.startNext()
	}
	return r, len(r.calls) - 1
}

// startNext lets the next request start. The caller must hold mu.
func (s *sharer[In, Out]) startNext() {
	close(s.next.start)
	s.next = nil
	s.inFlight++
}

// run sends r once it may start.
func (s *sharer[In, Out]) run(ctx context.Context, r *sharedRequest[In, Out], send sharedSender[In, Out]) {
	defer r.cancel()
	timer := time.NewTimer(maxShareWait)
	defer timer.Stop()
	select {
	case <-r.start:
	case <-timer.C:
		s.mu.Lock()
		if s.next == r {
			s.startNext()
		}
		s.mu.Unlock()
	}
	if results, err := send(ctx, r.calls); err == nil {
		r.results = results
	}
	close(r.done)
	s.finish()
}

// finish ends a request, and starts the next one.
func (s *sharer[In, Out]) finish() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.inFlight--; s.next != nil {
		s.startNext()
	}
}

// leave cancels r if no call waits for it any more.
func (s *sharer[In, Out]) leave(r *sharedRequest[In, Out]) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r.waiting--; r.waiting > 0 {
		return
	}
	if r.cancel(); s.next == r {
		s.startNext()
	}
}

// canShare reports whether a call may be sent without the values of its context.
func (d *dispatcher) canShare(ctx context.Context) bool {
	return localOf(ctx) == nil && ctx.Value(requiredPositionKey{}) == nil
}
