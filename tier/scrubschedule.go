package tier

import (
	"context"
	"maps"
	"slices"
	"time"
)

// schedule says when the next copy is read, and which. The copies are in order of their first seqs, and one pass follows the
// other.
type schedule struct {
	interval time.Duration // the least time that a pass takes
	started  bool
	nextSeq  uint64    // the next copy is the first one from this seq on; when there is none, the first of all
	due      time.Time // when the next copy is read
}

// next returns the index of the copy that is due; false while none is. The seed decides with which copy the first pass
// begins.
func (r *schedule) next(now time.Time, draw uint64, firsts []uint64) (i int, ok bool) {
	if len(firsts) == 0 || now.Before(r.due) {
		return 0, false
	}
	if !r.started {
		r.started, r.nextSeq = true, firsts[draw%uint64(len(firsts))]
	}
	i, _ = slices.BinarySearch(firsts, r.nextSeq)
	return i % len(firsts), true
}

// advance moves on to the copy behind this one. The share of the pass's bytes that was read is the share of the interval
// until then.
func (r *schedule) advance(now time.Time, first, bytes, total uint64) {
	r.nextSeq = first + 1
	r.due = now.Add(time.Duration(float64(r.interval) * float64(bytes) / float64(max(total, 1))))
}

// firstDue returns the least id whose turn has come; empty for none.
func firstDue[T any](ids map[string]T, due func(T) bool) string {
	for _, id := range slices.Sorted(maps.Keys(ids)) {
		if due(ids[id]) {
			return id
		}
	}
	return ""
}

// Step reads one copy, if one is due and the rate allows it. It reads all of that copy, and the next one waits until the rate
// allows more.
func (s *Scrubber) Step() (worked bool) {
	now := s.host.Now()
	s.mu.Lock()
	wait := s.limit.Wait(now)
	s.mu.Unlock()
	if wait > 0 {
		return false
	}
	return s.repairStep(now) || s.suspectStep(now) || s.recheckStep(now) ||
		s.runsPasses() && (s.unreadableStep(now) || s.fileStep(now) || s.objectStep(now))
}

// Woken returns the channel that gets a value when there may be something to do.
func (s *Scrubber) Woken() <-chan struct{} { return s.wake }

// Wait returns how long Step has nothing to do unless it is woken; 0 is until it is woken.
func (s *Scrubber) Wait() time.Duration {
	const most, least = time.Minute, 10 * time.Millisecond
	now := s.host.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	next, some := now.Add(most), s.runsPasses() || len(s.damagedObjects)+len(s.suspects) > 0
	earlier := func(t time.Time) {
		if t.Before(next) {
			next = t
		}
	}
	if s.runsPasses() {
		earlier(s.files.due)
		if s.store != nil && s.objects.interval >= 0 && s.ReadsObjects() {
			earlier(s.objects.due)
		}
		for _, p := range s.unreadable {
			earlier(p.until)
		}
	}
	for _, b := range s.damagedObjects {
		if !b.fileRequested && !b.retryAt.IsZero() {
			earlier(b.retryAt)
		}
	}
	for _, at := range s.suspects {
		earlier(at)
	}
	if !some {
		return 0
	}
	return max(next.Sub(now), s.limit.Wait(now), least)
}

// runsPasses says whether Step reads all copies in turn, or only those that are suspected of damage.
func (s *Scrubber) runsPasses() bool { return s.limit.BytesPerSecond > 0 }

// pacer is called after each piece of n bytes that is read. It may wait, and an error ends the reading.
type pacer func(ctx context.Context, n int) error

// pace is the pacer of Step. It waits until the rate allows more.
func (s *Scrubber) pace(ctx context.Context, n int) error {
	now := s.host.Now()
	s.mu.Lock()
	s.limit.Take(now, int64(n))
	wait := s.limit.Wait(now)
	s.mu.Unlock()
	s.sleep(wait)
	return ctx.Err()
}

// sleep waits this long, or until the node ends. In manual mode it does not wait, since the owner's clock stands still during
// a step; the next step then waits for its time.
func (s *Scrubber) sleep(d time.Duration) {
	if s.host.Manual || d <= 0 {
		return
	}
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-s.ctx.Done():
	}
}
