package readlog

import (
	"cmp"
	"regexp"
)

// A restore reuses the seqs of the entries that it has lost, and does not record where they began. Times
// tell the two entries with one seq apart: they never decrease along a ledger, so an event cannot include
// an entry that is newer than its LastWritten.

// A Version identifies an entry of the ledger.
type Version struct {
	Seq  uint64
	Time int64 // microseconds since the epoch
}

// Origins describes the origins of a ledger.
type Origins struct {
	Current string
	// Ends has the size at which a failover or a recovery has ended each known origin, or math.MaxUint64.
	Ends map[string]uint64
}

// restoreSuffixes matches what restores append to a ledger's first origin.
var restoreSuffixes = regexp.MustCompile(`(/[0-9a-f]{8})+$`)

// isOwn reports whether origin may have been one of the ledger's. A ledger lists only its last restore.
func (o *Origins) isOwn(origin string) bool {
	if _, isKnown := o.Ends[origin]; isKnown || origin == "" || origin == o.Current {
		return true
	}
	return restoreSuffixes.ReplaceAllString(origin, "") == restoreSuffixes.ReplaceAllString(o.Current, "")
}

// canHaveSent reports whether the entry that e has sent under the seq of v can be v.
func (o *Origins) canHaveSent(e *Event, v Version) bool {
	if end, isKnown := o.Ends[e.Origin]; isKnown && v.Seq >= end {
		return false
	}
	// A full line may be continued by another, which then has the last entry.
	hasLastEntry := !e.All && len(e.Seqs) < maxLineRuns && !e.LastWritten.IsZero()
	if hasLastEntry && v.Seq == e.Seqs[len(e.Seqs)-1][1] {
		return v.Time == e.LastWritten.UnixMicro()
	}
	if e.LastWritten.IsZero() && e.Origin == o.Current {
		return true
	}
	return v.Time <= cmp.Or(e.LastWritten, e.Time).UnixMicro()
}
