package quota

import (
	"sync"
	"time"
)

const (
	// sets times ways is how many callers can owe something at a time: 32,768, in half a megabyte.
	sets = 4096
	ways = 8
	// mostOwed bounds how long one caller can be kept waiting.
	mostOwed = time.Hour
)

// Rates bounds how much each caller takes a second. What is taken is owed, and paid back as time passes; who owes more than the burst
// waits. A piece of any size can be taken at once, and makes the next wait longer.
type Rates struct {
	perSecond float64
	burst     time.Duration
	start     time.Time
	sets      [sets]debtors
}

// debtors are the callers of one set, at most as many as there are ways. A caller always belongs to the same set.
type debtors struct {
	mu   sync.Mutex
	owes [ways]debt // guarded by mu
}

// debt is that of one caller. One that is paid back says nothing, so its place is free.
type debt struct {
	caller Caller
	paid   time.Duration // since Rates.start, when all is paid back
}

// NewRates returns a bound of perSecond units, and nil for none. burst is the time whose units a caller may have taken in advance.
func NewRates(perSecond float64, burst time.Duration, now time.Time) *Rates {
	if perSecond <= 0 {
		return nil
	}
	return &Rates{perSecond: perSecond, burst: burst, start: now}
}

// Admit lets the caller take one unit, or says how long it has to wait until it may.
func (r *Rates) Admit(now time.Time, c Caller) (wait time.Duration) {
	if r == nil {
		return 0
	}
	s, at := r.lock(now, c)
	defer s.mu.Unlock()
	if wait = s.paid(c) - r.burst - at; wait > 0 {
		return wait
	}
	r.take(s, at, c, 1)
	return 0
}

// Wait is how long it takes until the caller may take something; 0 when it may now.
func (r *Rates) Wait(now time.Time, c Caller) time.Duration {
	if r == nil {
		return 0
	}
	s, at := r.lock(now, c)
	defer s.mu.Unlock()
	return max(0, s.paid(c)-r.burst-at)
}

// Take notes that the caller takes n units, whether it may or not.
func (r *Rates) Take(now time.Time, c Caller, n int64) {
	if r == nil || n <= 0 {
		return
	}
	s, at := r.lock(now, c)
	defer s.mu.Unlock()
	r.take(s, at, c, n)
}

// lock returns the set of a caller, locked, and the time since the start.
func (r *Rates) lock(now time.Time, c Caller) (*debtors, time.Duration) {
	s := &r.sets[c%sets]
	s.mu.Lock()
	return s, now.Sub(r.start)
}

// paid is when a caller has paid back what it owes; 0 for one that owes nothing.
func (s *debtors) paid(c Caller) time.Duration {
	for i := range s.owes {
		if s.owes[i].caller == c {
			return s.owes[i].paid
		}
	}
	return 0
}

// take adds to what a caller owes. Where it has no place yet, it gets that of the one who owes least, if that is not more than its own.
func (r *Rates) take(s *debtors, at time.Duration, c Caller, n int64) {
	cost := time.Duration(min(float64(n)/r.perSecond, mostOwed.Seconds()) * float64(time.Second))
	paid := min(max(s.paid(c), at)+cost, at+mostOwed)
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
