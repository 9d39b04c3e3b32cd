package quota

import (
	"sync"
	"time"
)

const (
	// The table is set-associative. It tracks sets × ways = 32,768 callers in half a megabyte.
	sets = 4096
	ways = 8
	// maxDebt is the longest that a caller can be made to wait.
	maxDebt = time.Hour
)

// Rates limits each caller's use per second. Use accrues debt, which is paid off over time; a
// caller whose debt exceeds the burst must wait. Any amount can be taken in one call, and lengthens
// the next wait.
type Rates struct {
	perSecond float64
	burst     time.Duration
	start     time.Time
	sets      [sets]debtSet
}

// debtSet is one set of the table. A caller always maps to the same set.
type debtSet struct {
	mu   sync.Mutex
	owes [ways]debt // guarded by mu
}

// debt is one caller's debt. Its slot is reusable once it is paid off.
type debt struct {
	caller Caller
	paid   time.Duration // when it is paid off, relative to Rates.start
}

// NewRates returns a limit of perSecond units per second, or nil if perSecond is not positive. A
// caller may run ahead of the rate by burst.
func NewRates(perSecond float64, burst time.Duration, now time.Time) *Rates {
	if perSecond <= 0 {
		return nil
	}
	return &Rates{perSecond: perSecond, burst: burst, start: now}
}

// Admit takes one unit for c and returns 0, or returns how long c must wait.
func (r *Rates) Admit(now time.Time, c Caller) (wait time.Duration) {
	if r == nil {
		return 0
	}
	s, at := r.lockSet(now, c)
	defer s.mu.Unlock()
	wait = s.paidOffAt(c) - r.burst - at
	if wait > 0 {
		return wait
	}
	r.addDebt(s, at, c, 1)
	return 0
}

// Wait returns how long c must wait, or 0 if it may proceed now.
func (r *Rates) Wait(now time.Time, c Caller) time.Duration {
	if r == nil {
		return 0
	}
	s, at := r.lockSet(now, c)
	defer s.mu.Unlock()
	return max(0, s.paidOffAt(c)-r.burst-at)
}

// Take records that c used n units, regardless of the limit.
func (r *Rates) Take(now time.Time, c Caller, n int64) {
	if r == nil || n <= 0 {
		return
	}
	s, at := r.lockSet(now, c)
	defer s.mu.Unlock()
	r.addDebt(s, at, c, n)
}

// lockSet locks and returns c's set, along with the time since r.start.
func (r *Rates) lockSet(now time.Time, c Caller) (*debtSet, time.Duration) {
	s := &r.sets[c%sets]
	s.mu.Lock()
	return s, now.Sub(r.start)
}

// paidOffAt returns when c's debt is paid off, or 0 if it is not tracked.
func (s *debtSet) paidOffAt(c Caller) time.Duration {
	for i := range s.owes {
		if s.owes[i].caller == c {
			return s.owes[i].paid
		}
	}
	return 0
}

// addDebt adds n units to c's debt. If c is not tracked yet, it replaces the caller with the
// smallest debt. If even that smallest debt is larger than c's, c stays untracked.
func (r *Rates) addDebt(s *debtSet, at time.Duration, c Caller, n int64) {
	cost := time.Duration(min(float64(n)/r.perSecond, maxDebt.Seconds()) * float64(time.Second))
	paid := min(max(s.paidOffAt(c), at)+cost, at+maxDebt)
	place := &s.owes[0]
	for i := range s.owes {
		if s.owes[i].caller == c {
			place = &s.owes[i]
			break
		}
		if s.owes[i].paid < place.paid {
			place = &s.owes[i]
		}
	}
	if place.caller == c || place.paid <= paid {
		*place = debt{c, paid}
	}
}
