package failback

import (
	"slices"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/raft"
)

// FormerRole returns the role that a failback gives a node: the one that it had before the first of
// the failovers, which are in order. A vote that one of those failovers gave the node is temporary.
// former is the membership before the first failover, or empty if no tail has it. ok is false for a
// node that none of the failovers affected.
func FormerRole(id uint64, failovers []*identity.Failover, former raft.Membership) (role raft.MemberRole, ok bool) {
	was, known := former.Get(id)
	for i, f := range failovers {
		lost, survivor := findListed(f.Lost, id), findListed(f.Members, id)
		switch {
		case lost != nil && lost.Voter, i == 0 && survivor != nil && former.IsVoter(id):
			return raft.Voter, true
		case i == 0 && lost != nil && known && was.Role == raft.Joining:
			return raft.Joining, true
		case lost != nil, survivor != nil:
			return raft.Learner, true
		}
	}
	return 0, false
}

// wasPromoted reports whether one of the failovers made a node a voter.
func wasPromoted(id uint64, failovers []*identity.Failover) bool {
	return slices.ContainsFunc(failovers, func(f *identity.Failover) bool {
		m := findListed(f.Members, id)
		return m != nil && m.Voter
	})
}

// wasLost reports whether one of the failovers excluded a node.
func wasLost(id uint64, failovers []*identity.Failover) bool {
	return slices.ContainsFunc(failovers, func(f *identity.Failover) bool { return findListed(f.Lost, id) != nil })
}
