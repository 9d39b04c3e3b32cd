package clock

import (
	"fmt"
	"time"
)

// presentSlack is how old a caller's "now" may be when its request arrives. Callers often truncate
// it to whole seconds.
const presentSlack = 2 * time.Second

// A Report is a snapshot of a member's view of the time.
type Report struct {
	Wall     time.Time // this member's wall clock
	Cluster  time.Time // cluster time
	Newest   time.Time // timestamp of the newest entry
	Others   int       // as in Verdict
	Disputed bool      // as in Verdict
}

// Alone returns the report of a process that has no other clocks to compare with.
func Alone(wall, newest time.Time) Report {
	return Verdict{}.Report(Reading{Wall: wall.Round(0)}, newest)
}

// Now returns the time used for key expiry. While no clock is set, it falls back to the newest
// entry's timestamp.
func (r Report) Now() time.Time {
	if !isSet(r.Cluster) && r.Newest.After(r.Cluster) {
		return r.Newest
	}
	return r.Cluster
}

// Offset returns how far this member's clock is ahead of the cluster time. It is negative if the
// clock is behind, and 0 while they agree.
func (r Report) Offset() time.Duration { return r.Wall.Sub(r.Cluster) }

// LedgerAhead returns how far the newest entry is ahead of the cluster time, or 0.
func (r Report) LedgerAhead() time.Duration { return max(0, r.Newest.Sub(r.Cluster)) }

// MeansNewest reports whether a read as of time t asks for the present, while the ledger's
// timestamps are ahead of the cluster time. Filtering such a read by timestamp would hide recent
// writes.
func (r Report) MeansNewest(t time.Time) bool {
	return isSet(r.Cluster) && r.LedgerAhead() > Tolerance && !t.Before(r.Cluster.Add(-presentSlack))
}

// A Fault is a kind of clock disagreement.
type Fault uint8

// The kinds of fault.
const (
	None     Fault = iota
	Unset          // no known clock has been set
	Disputed       // the clocks differ and no majority agrees
	Outvoted       // this member's clock differs from the cluster time
	Ahead          // the newest entry is ahead of the cluster time
)

// Fault returns the first kind of fault that applies.
func (r Report) Fault() Fault {
	switch {
	case !isSet(r.Cluster):
		return Unset
	case r.Disputed:
		return Disputed
	case r.Offset() != 0:
		return Outvoted
	case r.LedgerAhead() > Tolerance:
		return Ahead
	}
	return None
}

// Warning describes the fault for an operator, or returns "".
func (r Report) Warning() string {
	const runbook = ` (see "A wrong clock" in docs/runbook.md)`
	text := func(t time.Time) string { return t.UTC().Format(time.RFC3339) }
	switch r.Fault() {
	case Unset:
		return fmt.Sprintf("this node's clock shows %s: set it", text(r.Wall)) + runbook
	case Disputed:
		return fmt.Sprintf("the members' clocks differ, and no majority agrees: this node's clock shows %s, and the node uses "+
			"%s; compare `date -u` on all members", text(r.Wall), text(r.Cluster)) + runbook
	case Outvoted:
		return fmt.Sprintf("this node's clock shows %s, but the other members' clocks show %s; this node uses their time "+
			"instead: correct the wrong clock",
			text(r.Wall), text(r.Cluster)) + runbook
	case Ahead:
		return fmt.Sprintf("the ledger's time, %s, is ahead of the clock, %s: new entries carry that time until the clock reaches it; "+
			"check `date -u`", text(r.Newest), text(r.Cluster)) + runbook
	}
	return ""
}
