package client

import (
	"context"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// maxSharedCalls and maxSharedBytes limit one shared request.
	maxSharedCalls = 256
	maxSharedBytes = 256 << 10
	// maxSharedValueBytes limits a value in a shared request or response, which delays the other calls.
	maxSharedValueBytes = 16 << 10
	// maxUnsharedRequests is the number of requests in flight from which further calls wait to share one.
	maxUnsharedRequests = 2
	// A call waits for earlier requests, which may be stuck, for twice their usual duration, within these
	// bounds. A shorter wait would split the calls into many small requests just when the server is busy.
	minShareWait, maxShareWait = 5 * time.Millisecond, 25 * time.Millisecond
	// gatherWait is how long the first call of a burst waits for the others; see sharer.gathers.
	gatherWait = 300 * time.Microsecond
	// A shared request is as slow as its slowest call, which may wait for an object store. Its calls are
	// therefore also sent alone after patienceFactor times the usual duration, within these bounds.
	patienceFactor           = 4
	minPatience, maxPatience = 250 * time.Millisecond, time.Second
)

// sharing holds a sharer for each kind of plain read and of write.
type sharing struct {
	gets, staleGets         sharer[string, *Value]
	txReads                 sharer[[]string, *Values]
	writes, batches, proven writeSharer

	transfers, provenTransfers transferSharer

	// nextPin is the unverified size of the checkpoint in the last response with proofs of writes. The next
	// request often starts before that checkpoint becomes the pin, and needs a consistency proof from there.
	// A wrong size only costs a request for the right proof.
	nextPin atomic.Uint64
}

// canShare reports whether a call may use a request that has neither the rules of its sender nor the
// values of ctx.
func (via sender) canShare(ctx context.Context) bool {
	hasRules := via.isLocal() || via.position != ""
	return !via.d.opts.NoSharing && !hasRules && httptrace.ContextClientTrace(ctx) == nil
}

// hasCallHeader reports whether h has a header that changes the meaning of a single read or write.
func hasCallHeader(h http.Header) bool {
	for name := range h {
		name = http.CanonicalHeaderKey(name)
		if name == "Range" || strings.HasPrefix(name, "Content-") || strings.HasPrefix(name, "If-") || strings.HasPrefix(name, "X-Scribe-") {
			return true
		}
	}
	return false
}

// A sharer combines concurrent calls of one kind into requests. While few requests are in flight, a call
// is sent immediately. Otherwise it joins the next request. A call never joins a request that was
// already sent, so a shared read is linearizable for each of its calls.
type sharer[In, Out any] struct {
	// isTentative, if set, reports whether an overdue shared request can still overturn the result of a
	// call that was also sent alone.
	isTentative func(Out) bool

	// gathers makes calls share a request even while few are in flight, if the last one was shared.
	// It suits calls that arrive in bursts, whose first calls would otherwise delay all others.
	gathers bool
	// isSerial allows only one request at a time during a burst. It suits requests that each cost a signed checkpoint.
	isSerial bool

	usual atomic.Int64 // the smoothed duration of successful requests

	mu       sync.Mutex
	inFlight int
	isBursty bool                    // gathers is set, and the last request that started from next had several calls
	next     *sharedRequest[In, Out] // accepts more calls; may be nil
}

// A sharedSender sends one request, and returns one result per call. If a request of several calls
// returns an error, each call is sent again alone, because the cause may concern only one of them. An
// error that must not be retried therefore belongs in the results. A request of one call is always sent
// by that caller, with its context.
type sharedSender[In, Out any] func(context.Context, []In) ([]Out, error)

// A sharedRequest is the request of several calls. Its first fields are guarded by sharer.mu.
type sharedRequest[In, Out any] struct {
	calls   []In
	bytes   int
	waiting int // the calls whose context has not ended
	// deadline is the latest deadline of the calls, or zero if one of them has none.
	deadline time.Time
	earliest time.Time // of the calls' deadlines; zero if there is none

	start   chan struct{} // closed once it accepts no more calls
	cancel  context.CancelFunc
	alone   chan struct{} // hands the request to its only call, which must then call finish
	overdue chan struct{} // closed if it takes too long
	done    chan struct{}
	results []Out // valid once done is closed; nil after an error
}

// do returns the result of one call with a size of about that many bytes. A shared request has none of
// the values of ctx, and ends when the contexts of all its calls have ended. The caller must not modify
// the call's memory afterwards if do returns because ctx has ended.
func (s *sharer[In, Out]) do(ctx context.Context, call In, bytes int, send sharedSender[In, Out]) (none Out, _ error) {
	r, i := s.join(ctx, call, bytes, send)
	if r == nil {
		defer s.finish()
		return s.sendAlone(ctx, call, send)
	}
	for overdue := r.overdue; ; overdue = nil {
		select {
		case <-overdue:
			if result, err := s.sendAlone(ctx, call, send); err != nil || s.isTentative == nil || !s.isTentative(result) {
				s.leave(r)
				return result, err
			}
			continue
		case <-r.alone:
			defer s.finish()
		case <-r.done:
			if r.results != nil {
				return r.results[i], nil
			}
			if end, ok := ctx.Deadline(); ok && !time.Now().Before(end) {
				<-ctx.Done() // The timer of the request has fired first.
			}
		case <-ctx.Done():
			s.leave(r)
		}
		if ctx.Err() != nil {
			return none, withCause(ctx, "waiting for a shared request", ctx.Err())
		}
		return s.sendAlone(ctx, call, send)
	}
}

func (s *sharer[In, Out]) sendAlone(ctx context.Context, call In, send sharedSender[In, Out]) (none Out, _ error) {
	results, err := s.sendTimed(ctx, []In{call}, send)
	if err != nil {
		return none, err
	}
	return results[0], nil
}

// sendTimed sends a request, and notes its duration. Concurrent requests may lose each other's samples.
func (s *sharer[In, Out]) sendTimed(ctx context.Context, calls []In, send sharedSender[In, Out]) ([]Out, error) {
	began := time.Now()
	results, err := send(ctx, calls)
	if err == nil && ctx.Err() == nil {
		s.usual.Store((7*s.usual.Load() + int64(min(time.Since(began), maxPatience))) / 8)
	}
	return results, err
}

// patience returns the time after which r is overdue. It leaves each call half of its remaining time.
func (s *sharer[In, Out]) patience(r *sharedRequest[In, Out]) time.Duration {
	patience := min(max(patienceFactor*time.Duration(s.usual.Load()), minPatience), maxPatience)
	if !r.earliest.IsZero() {
		patience = min(patience, time.Until(r.earliest)/2)
	}
	return patience
}

// join adds a call to the next request, and returns its position there. It returns nil if the caller
// must send the call itself, and then call finish.
func (s *sharer[In, Out]) join(ctx context.Context, call In, bytes int, send sharedSender[In, Out]) (*sharedRequest[In, Out], int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if (s.hasRoom() && s.next == nil && !s.isBursty) || ctx.Err() != nil {
		s.inFlight++
		return nil, 0
	}
	deadline, hasDeadline := ctx.Deadline()
	if s.next == nil {
		shared, cancel := context.WithCancel(context.Background())
		s.next = &sharedRequest[In, Out]{deadline: deadline, cancel: cancel,
			start: make(chan struct{}), alone: make(chan struct{}), overdue: make(chan struct{}), done: make(chan struct{})}
		wait := min(max(2*time.Duration(s.usual.Load()), minShareWait), maxShareWait)
		if s.hasRoom() {
			wait = gatherWait
		}
		go s.run(shared, s.next, wait, send)
	}
	r := s.next
	if !hasDeadline || (!r.deadline.IsZero() && deadline.After(r.deadline)) {
		r.deadline = deadline
	}
	if hasDeadline && (r.earliest.IsZero() || deadline.Before(r.earliest)) {
		r.earliest = deadline
	}
	r.calls, r.bytes, r.waiting = append(r.calls, call), r.bytes+bytes, r.waiting+1
	if len(r.calls) == maxSharedCalls || r.bytes >= maxSharedBytes {
		s.startNext()
	}
	return r, len(r.calls) - 1
}

// hasRoom reports whether another request may start. The caller must hold mu.
func (s *sharer[In, Out]) hasRoom() bool {
	return s.inFlight == 0 || (s.inFlight < maxUnsharedRequests && !(s.isSerial && s.isBursty))
}

// startNext lets the next request start. The caller must hold mu.
func (s *sharer[In, Out]) startNext() {
	close(s.next.start)
	s.isBursty, s.next = s.gathers && len(s.next.calls) > 1, nil
	s.inFlight++
}

// run sends r once it may start, or after wait.
func (s *sharer[In, Out]) run(ctx context.Context, r *sharedRequest[In, Out], wait time.Duration, send sharedSender[In, Out]) {
	defer r.cancel()
	timer := time.NewTimer(wait)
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
	if len(r.calls) == 1 {
		select {
		case r.alone <- struct{}{}:
		case <-ctx.Done():
			s.finish()
		}
		return
	}
	if !r.deadline.IsZero() { // It determines how soon a hanging endpoint is abandoned.
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, r.deadline)
		defer cancel()
	}
	defer time.AfterFunc(s.patience(r), func() { close(r.overdue) }).Stop()
	if results, err := s.sendTimed(ctx, r.calls, send); err == nil {
		r.results = results
	}
	close(r.done)
	s.finish()
}

// finish ends a request, and starts the next one unless too many remain in flight.
func (s *sharer[In, Out]) finish() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.inFlight--
	if s.next != nil && s.hasRoom() {
		s.startNext()
	}
}

// leave cancels r if no call waits for it any more.
func (s *sharer[In, Out]) leave(r *sharedRequest[In, Out]) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r.waiting--
	if r.waiting > 0 {
		return
	}
	r.cancel()
	if s.next == r {
		s.startNext()
	}
}
