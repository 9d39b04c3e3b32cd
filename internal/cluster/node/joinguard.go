package node

import (
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/raft"
)

// displacementWait is how long a join waits for the member with its ID to become silent. It is
// longer than the failure detector's limit, and shorter than the timeout of a join by discovery.
const displacementWait = 4 * time.Second

// joinGuard keeps a new node from taking the place of a running member. It runs on the raft loop.
type joinGuard struct {
	// rejected holds the last rejected node by member ID, so that the node cannot take the member's
	// place by retrying until the member happens to restart.
	rejected map[uint64]rejectedJoin
}

type rejectedJoin struct {
	member uint64 // the instance of the running member
	addr   string // the raft address of the rejected node
}

func hasVoterWithoutRegion(members raft.Membership) bool {
	return slices.ContainsFunc(members.Members, func(m raft.Member) bool { return m.Role == raft.Voter && m.Region == "" })
}

// check decides on a join that has waited for the given time and would result in target.
func (g *joinGuard) check(c membership.Change, st *raft.Status, target raft.Membership, d *membership.Detector, waited time.Duration) (wait bool, rejection error) {
	m, mayRun := membership.Displaced(st, target, d.Evidence(false).Missed)
	join := rejectedJoin{m.Instance, c.RaftAddr}
	switch {
	case m.ID != 0 && g.rejected[m.ID] == join:
		return false, membership.InUse(m)
	case !mayRun:
		return false, nil
	case waited < displacementWait:
		return true, nil
	}
	if c.RaftAddr != m.RaftAddr {
		if g.rejected == nil {
			g.rejected = map[uint64]rejectedJoin{}
		}
		g.rejected[m.ID] = join
	}
	return false, membership.InUse(m)
}
