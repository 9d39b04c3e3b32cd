package membership

import (
	"fmt"
	"strings"

	"github.com/scribe-ledger/scribe/raft"
)

// A Fault indicates that a running member cannot append to its log. Raft does not show this, because
// heartbeats need no disk.
type Fault struct {
	Cause string // for example, "its disk is full"
	// HasReserve indicates that the member can still store a few small entries. It may then help to
	// commit the change that ends its vote, which can be the only way to be rid of it.
	HasReserve bool
}

// Faults holds the faults of members, including the leader, by node ID.
type Faults map[uint64]Fault

// CheckQuorum is like the function CheckQuorum, but does not count the voters that have a fault. The
// error names them and their causes.
func (f Faults) CheckQuorum(st *raft.Status, target raft.Membership, ticks int, draining ...uint64) error {
	causes := f.describeVoters(st.Members, target)
	if causes == "" || !ChangesVoters(st.Members, target) {
		return CheckQuorum(st, target, ticks, draining...)
	}
	available := availableMembers(st, ticks)
	for id, fault := range f {
		commitsOwnRemoval := fault.HasReserve && !target.IsVoter(id)
		available[id] = available[id] && commitsOwnRemoval
	}
	if st.Members.Tally(available) != raft.VoteWon {
		return conflictError("too few voters can append to commit the change: %s; %s; repair or start the missing voters first",
			describeShortfall(st.Members, available, f), causes)
	}
	for _, id := range draining {
		available[id] = false
	}
	if target.Tally(available) != raft.VoteWon {
		return conflictError("the change would cost the quorum, because the voters that can append are not a majority after it: %s; %s; "+
			"repair, start or remove the missing voters first (see scribe members)", describeShortfall(target, available, f), causes)
	}
	return nil
}

// describeVoters describes the faults of the members that vote before or after a change. It returns ""
// if they have none.
func (f Faults) describeVoters(current, target raft.Membership) string {
	var causes []string
	for _, m := range current.Members {
		if f.has(m.ID) && (current.IsVoter(m.ID) || target.IsVoter(m.ID)) {
			causes = append(causes, fmt.Sprintf("node %d cannot append: %s", m.ID, f[m.ID].Cause))
		}
	}
	return strings.Join(causes, "; ")
}

func (f Faults) has(id uint64) bool {
	_, ok := f[id]
	return ok
}
