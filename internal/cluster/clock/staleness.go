package clock

import (
	"fmt"
	"time"
)

// Staleness says how old a state is at most. The zero Age is that of a ledger without signed times.
type Staleness struct {
	Measured bool          // the ledger has signed times
	Known    bool          // AtMost is valid
	AtMost   time.Duration // every write that was acknowledged longer ago is in the state
	Behind   uint64        // entries that the state is known to lack
}

// StalenessSince returns the age of a state that was complete at an earlier reading of this machine's clocks.
func StalenessSince(then, now Reading) Staleness {
	return Staleness{Measured: true, Known: now.Elapsed >= then.Elapsed, AtMost: max(now.Elapsed-then.Elapsed, now.Wall.Sub(then.Wall))}
}

// Within says whether the state is known to keep a bound.
func (a Staleness) Within(bound time.Duration) bool { return a.Known && a.AtMost <= bound }

// Seconds is AtMost, rounded up to milliseconds.
func (a Staleness) Seconds() float64 {
	ms := a.AtMost.Milliseconds()
	if a.AtMost%time.Millisecond > 0 {
		ms++
	}
	return float64(ms) / 1000
}

// Gauge is Seconds, or -1 for an age that is not known.
func (a Staleness) Gauge() float64 {
	if !a.Known {
		return -1
	}
	return a.Seconds()
}

// String ends a sentence that begins with "the state is".
func (a Staleness) String() string {
	text := "of unknown age"
	if a.Known {
		text = fmt.Sprintf("up to %.3fs old", a.Seconds())
	}
	if a.Behind > 0 {
		text += fmt.Sprintf(" and at least %d entries behind", a.Behind)
	}
	return text
}

// SignedTime is a signed time that a replica holds. The zero Signed is none.
type SignedTime struct {
	Note string
	Size uint64
	Age  Staleness
}

// Name and help of the metric that members and readers of an archive both have.
const (
	StalenessMetricName = "scribe_staleness_seconds"
	StalenessMetricHelp = "How old the state that this node serves is at most; -1 while that is not known, as in a ledger without regions."
)
