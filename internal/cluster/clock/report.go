package clock

import (
	"fmt"
	"time"
)

// presentSlack is how long ago a caller's "now" may be when its request arrives. It is often cut to whole seconds.
const presentSlack = 2 * time.Second

// Report is what a member knows of the time at one moment.
type Report struct {
	Wall     time.Time // by this member's clock
	Cluster  time.Time // by the clocks of the members together
	Newest   time.Time // of the ledger's newest entry
	Others   int       // as in Verdict
	Disputed bool      // as in Verdict
}

// Alone is the report of a process that has no other clock to compare its own with.
func Alone(wall, newest time.Time) Report {
	return Verdict{}.Report(Reading{Wall: wall.Round(0)}, newest)
}

// Now is the time by which keys end. While no clock is set, the newest entry is the best that is known.
func (r Report) Now() time.Time {
	if !isSet(r.Cluster) && r.Newest.After(r.Cluster) {
		return r.Newest
	}
	return r.Cluster
}

// Offset is how far this member's clock is ahead of the cluster's time: negative when it is behind, 0 while they agree.
func (r Report) Offset() time.Duration { return r.Wall.Sub(r.Cluster) }

// LedgerAhead is how far the newest entry is ahead of the cluster's time; 0 when it is not.
func (r Report) LedgerAhead() time.Duration { return max(0, r.Newest.Sub(r.Cluster)) }

// MeansNewest says whether a read as of t asks for the present in a ledger whose time is ahead. Entry times would hide from such a
// read what was just written.
func (r Report) MeansNewest(t time.Time) bool {
	return isSet(r.Cluster) && r.LedgerAhead() > Tolerance && !t.Before(r.Cluster.Add(-presentSlack))
}

// Trouble is a kind of disagreement about the time.
type Trouble uint8

// The kinds of trouble.
const (
	None     Trouble = iota
	Unset            // no clock that is known was ever set
	Disputed         // the clocks differ, and no majority tells which is right
	Outvoted         // this member's clock differs from the cluster's time
	Ahead            // the newest entry is ahead of the cluster's time
)

// Trouble returns the first kind that applies.
func (r Report) Trouble() Trouble {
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

// Warning describes the trouble to an operator; empty when there is none.
func (r Report) Warning() string {
	const runbook = ` (see "A wrong clock" in docs/runbook.md)`
	text := func(t time.Time) string { return t.UTC().Format(time.RFC3339) }
	switch r.Trouble() {
	case Unset:
		return fmt.Sprintf("this node's clock shows %s: set it", text(r.Wall)) + runbook
	case Disputed:
		return fmt.Sprintf("the members' clocks differ, and no majority agrees: this node's shows %s, and it goes by %s; "+
			"compare `date -u` on all members", text(r.Wall), text(r.Cluster)) + runbook
	case Outvoted:
		return fmt.Sprintf("this node's clock shows %s, and other members' show %s, which it goes by: set the clock that is wrong",
			text(r.Wall), text(r.Cluster)) + runbook
	case Ahead:
		return fmt.Sprintf("the ledger's time, %s, is ahead of the clock, %s: new entries carry that time until the clock reaches it; "+
			"check `date -u`", text(r.Newest), text(r.Cluster)) + runbook
	}
	return ""
}
