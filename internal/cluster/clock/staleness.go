package clock

import (
	"fmt"
	"time"
)

// Staleness is an upper bound on the age of a state. The zero value describes a ledger without
// signed timestamps.
type Staleness struct {
	Measured bool          // the ledger uses signed timestamps
	Known    bool          // AtMost is valid
	AtMost   time.Duration // the state includes every write acknowledged longer ago than this
	Behind   uint64        // entries that the state is known to lack
}

// StalenessSince returns the staleness of a state that was complete at an earlier local reading.
func StalenessSince(then, now Reading) Staleness {
	return Staleness{Measured: true, Known: now.Elapsed >= then.Elapsed, AtMost: max(now.Elapsed-then.Elapsed, now.Wall.Sub(then.Wall))}
}

// Within reports whether the state is known to be no older than bound.
func (a Staleness) Within(bound time.Duration) bool { return a.Known && a.AtMost <= bound }

// Seconds returns AtMost in seconds, rounded up to milliseconds.
func (a Staleness) Seconds() float64 {
	ms := a.AtMost.Milliseconds()
	if a.AtMost%time.Millisecond > 0 {
		ms++
	}
	return float64(ms) / 1000
}

// Gauge returns Seconds, or -1 if the staleness is unknown.
func (a Staleness) Gauge() float64 {
	if !a.Known {
		return -1
	}
	return a.Seconds()
}

// String returns a phrase that completes "the state is".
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

// SignedTime is a signed timestamp held by a replica. The zero value means none.
type SignedTime struct {
	Note string
	Size uint64
	Age  Staleness
}

// StalenessMetric declares the metric that members and archive readers share.
var StalenessMetric = struct{ Name, Help string }{
	Name: "scribe_staleness_seconds",
	Help: "Upper bound on the age of this node's state; -1 if unknown, which is always the case without regions.",
}
