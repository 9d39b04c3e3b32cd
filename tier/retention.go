package tier

import (
	"fmt"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/raft"
)

// A hold names the members for which the sweep keeps objects that the leader no longer references.
type hold struct {
	lagging []uint64 // members that do not know of the replacement, or cannot switch to it
	lost    []uint64 // members that a failover left behind
}

// holdFor returns the members that may still need an unreferenced object. The sweep deletes a
// segment only if there are none. st is the leader's status. recordedAt is a log index at or after
// the record of the object's replacement, or 0 if it has no replacement.
//
// A member whose log lacks that record still reads the object. If that member continued the ledger
// after a failover or recovery, it would have no other copy of the segment. A stalled member
// has the record, but cannot list the replacement in its manifest. A lost member may need any object,
// because the leader does not know its history.
func holdFor(st *raft.Status, recordedAt uint64, stalled, lost []uint64) hold {
	h := hold{lost: lost}
	if recordedAt > 0 {
		h.lagging = slices.Clone(stalled)
	}
	for _, p := range st.Peers {
		m, _ := st.Members.Get(p.ID)
		if isPlaceholder := m.Instance == 0 && m.Role.IsNonVoting() && p.Match == 0; isPlaceholder {
			continue
		}
		if p.Match < recordedAt || (p.Lost && recordedAt > 0) {
			h.lagging = append(h.lagging, p.ID)
		}
	}
	slices.Sort(h.lagging)
	h.lagging = slices.Compact(h.lagging)
	return h
}

func (h hold) isEmpty() bool { return len(h.lagging)+len(h.lost) == 0 }

func (h hold) merged(o hold) hold {
	union := func(a, b []uint64) []uint64 { return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b)))) }
	return hold{union(h.lagging, o.lagging), union(h.lost, o.lost)}
}

// heldObjects describes the objects that one sweep kept because of a hold.
type heldObjects struct {
	hold
	objects int
	bytes   int64
}

// report returns the problem to show in the status, or the zero Report.
func (h heldObjects) report() condition.Report {
	var reasons []string
	if len(h.lagging) > 0 {
		reasons = append(reasons, fmt.Sprintf("for members that are down or behind (%s): bring them back or repair their disks, "+
			"or, only if they are permanently stopped, remove them with scribe leave", humanize.Nodes(h.lagging)))
	}
	if len(h.lost) > 0 {
		reasons = append(reasons, fmt.Sprintf("for members that a failover left behind (%s): run scribe region failback, or, "+
			"only if they are permanently lost, join new nodes with the same ids", humanize.Nodes(h.lost)))
	}
	if len(reasons) == 0 {
		return condition.Report{}
	}
	return condition.Report{Code: condition.SweepHeld,
		Message: fmt.Sprintf("%d unreferenced objects are kept %s", h.objects, strings.Join(reasons, "; and "))}
}
