package tier

import (
	"context"
	"maps"
	"slices"
	"time"
)

// schedule determines which copy to read next, and when. Copies are ordered by first seq, and
// passes run back to back.
type schedule struct {
	interval time.Duration // minimum duration of a pass
	started  bool
	nextSeq  uint64    // the next copy is the first at or after this seq, wrapping around
	due      time.Time // when the next copy is due
	empty    bool      // nextDue last found no copies
}

// nextDue returns the index of the copy that is due, or false if none is. draw selects the copy at
// which the first pass starts.
func (r *schedule) nextDue(now time.Time, draw uint64, firsts []uint64) (i int, ok bool) {
	r.empty = len(firsts) == 0
	if r.empty || now.Before(r.due) {
		return 0, false
	}
	if !r.started {
		r.started, r.nextSeq = true, firsts[draw%uint64(len(firsts))]
	}
	i, _ = slices.BinarySearch(firsts, r.nextSeq)
	return i % len(firsts), true
}

// emptyPoll is how often a schedule without copies looks for the first one.
const emptyPoll = 5 * time.Second

// wakeAt returns when nextDue should next be called.
func (r *schedule) wakeAt(now time.Time) time.Time {
	if r.empty {
		return now.Add(emptyPoll)
	}
	return r.due
}

// advancePast moves to the copy after this one. The delay is a fraction of the interval,
// proportional to this copy's share of the total bytes.
func (r *schedule) advancePast(now time.Time, first, bytes, total uint64) {
	r.nextSeq = first + 1
	r.due = now.Add(time.Duration(float64(r.interval) * float64(bytes) / float64(max(total, 1))))
}

// firstDue returns the smallest ID that is due, or "".
func firstDue[T any](ids map[string]T, due func(T) bool) string {
	for _, id := range slices.Sorted(maps.Keys(ids)) {
		if due(ids[id]) {
			return id
		}
	}
	return ""
}

// Step reads one copy if one is due and the rate limit allows. It always reads the whole copy.
// Bytes read above the rate limit delay the next copy.
func (s *Scrubber) Step() (worked bool) {
	now := s.host.Now()
	s.mu.Lock()
	wait := s.limit.Wait(now)
	s.mu.Unlock()
	if wait > 0 {
		return false
	}
	s.retryAfterOutage(now)
	return s.repairStep(now) || s.suspectStep(now) || s.recheckStep(now) || s.suspectListStep(now) ||
		(s.runsPasses() && (s.presenceStep(now) || s.unreadableStep(now) || s.publishedStep(now) || s.fileStep(now) || s.objectStep(now)))
}

// Woken returns a channel that is signaled when there may be work.
func (s *Scrubber) Woken() <-chan struct{} { return s.wake }

// Wait returns how long Step will be idle unless woken. 0 means indefinitely.
func (s *Scrubber) Wait() time.Duration {
	const most, least = time.Minute, 10 * time.Millisecond
	now := s.host.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	next, some := now.Add(most), s.runsPasses() || len(s.corruptObjects)+len(s.suspects)+len(s.suspectLists) > 0
	earlier := func(t time.Time) {
		if t.Before(next) {
			next = t
		}
	}
	if s.runsPasses() {
		earlier(s.files.wakeAt(now))
		if s.daemon != nil {
			earlier(s.listAt)
		}
		if s.store != nil && s.objects.interval >= 0 && s.ReadsObjects() {
			earlier(s.objects.wakeAt(now))
		}
		for _, p := range s.unreadable {
			earlier(p.until)
		}
	}
	for _, b := range s.corruptObjects {
		if !b.fileRequested && !b.retryAt.IsZero() {
			earlier(b.retryAt)
		}
	}
	for _, at := range s.suspects {
		earlier(at)
	}
	for _, b := range s.suspectLists {
		earlier(b.until)
	}
	if !some {
		return 0
	}
	return max(next.Sub(now), s.limit.Wait(now), least)
}

// runsPasses reports whether Step reads all copies in turn, as opposed to only the copies suspected
// of corruption.
func (s *Scrubber) runsPasses() bool { return s.limit.BytesPerSecond > 0 }

// pacer is called after each chunk of n bytes is read. It may wait, and an error stops the read.
type pacer func(ctx context.Context, n int) error

// throttleRead is Step's pacer. It waits for the rate limit.
func (s *Scrubber) throttleRead(ctx context.Context, n int) error {
	now := s.host.Now()
	s.mu.Lock()
	s.limit.Take(now, int64(n))
	wait := s.limit.Wait(now)
	s.mu.Unlock()
	s.sleep(wait)
	return ctx.Err()
}

// sleep waits for d or until the node stops. In manual mode the clock does not advance during a
// step, so it returns immediately and the next step is delayed instead.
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
