package quota

import (
	"context"
	"math"
	"sync"

	"github.com/scribe-ledger/scribe/internal/base/timeline"
)

// Slots is a semaphore that no caller can monopolize. One caller holds at most a share of the slots,
// and waiters take turns as in a [Queue]. It is safe for concurrent use.
type Slots struct {
	size, share int64

	mu      sync.Mutex
	held    int64
	heldBy  map[Caller]int64
	waiters Queue[slotRequest]
}

type slotRequest struct {
	n       int64
	granted chan struct{}
}

// NewSlots returns a pool of size slots, of which one caller holds at most seven eighths.
func NewSlots(size int64) *Slots { return newSlotsWithShare(size, callerShare(size)) }

// NewSlotsPerCaller returns a pool in which each caller has n slots of its own.
func NewSlotsPerCaller(n int64) *Slots { return newSlotsWithShare(math.MaxInt64, n) }

// newSlotsWithShare returns a pool of size slots, of which one caller holds at most share.
func newSlotsWithShare(size, share int64) *Slots {
	return &Slots{size: size, share: share, heldBy: make(map[Caller]int64)}
}

// Acquire waits for n slots, which must not exceed a caller's share. If ctx ends first, it acquires
// none, and returns the cause.
func (s *Slots) Acquire(ctx context.Context, o Origin, n int64) error {
	s.mu.Lock()
	if s.waiters.Len() == 0 && s.isWithinShare(o.Caller, n) && s.held+n <= s.size {
		s.add(o.Caller, n)
		s.mu.Unlock()
		return nil
	}
	w := s.waiters.Push(o, slotRequest{n, make(chan struct{})})
	s.grant()
	s.mu.Unlock()
	defer timeline.Begin(ctx, timeline.Queue).End()
	select {
	case <-w.Value.granted:
		return nil
	case <-ctx.Done():
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.waiters.Remove(w) {
		// The slots were granted just as ctx ended.
		s.add(o.Caller, -n)
	}
	s.grant()
	return context.Cause(ctx)
}

// TryAcquire is like Acquire, but returns false instead of waiting.
func (s *Slots) TryAcquire(o Origin, n int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	w := s.waiters.Push(o, slotRequest{n, make(chan struct{})})
	s.grant()
	wasWaiting := s.waiters.Remove(w)
	return !wasWaiting
}

// Release returns n slots that were acquired for o.
func (s *Slots) Release(o Origin, n int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.add(o.Caller, -n)
	s.grant()
}

// IsWaiting reports whether a caller is waiting for slots.
func (s *Slots) IsWaiting(who Caller) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.waiters.LenOf(who) > 0
}

func (s *Slots) isWithinShare(who Caller, n int64) bool { return s.heldBy[who]+n <= s.share }

func (s *Slots) add(who Caller, n int64) {
	s.held += n
	s.heldBy[who] += n
	if s.heldBy[who] == 0 {
		delete(s.heldBy, who)
	}
}

// grant gives the free slots to waiters. It stops at one that needs more than is free, which smaller
// ones would otherwise starve.
func (s *Slots) grant() {
	for w := s.nextWaiter(); w != nil && s.held+w.Value.n <= s.size; w = s.nextWaiter() {
		s.waiters.Serve(w)
		s.add(w.origin.Caller, w.Value.n)
		close(w.Value.granted)
	}
}

// nextWaiter returns the first waiter whose caller would stay within its share, or nil.
func (s *Slots) nextWaiter() *Waiter[slotRequest] {
	for w := range s.waiters.Heads() {
		if s.isWithinShare(w.origin.Caller, w.Value.n) {
			return w
		}
	}
	return nil
}
