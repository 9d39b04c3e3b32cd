package membership

import (
	"fmt"
	"maps"
	"strings"

	"github.com/scribe-ledger/scribe/raft"
)

// A Fault indicates that a running member cannot store client writes. Raft does not show this, because
// heartbeats need no disk.
type Fault struct {
	Cause string // for example, "its disk is full"
	// HasReserve indicates that the member can still append a few small entries, so it can help to
	// commit a membership change. That can be the only way to replace such members.
	HasReserve bool
	// IsPresumed indicates that the member reports no fault, but has not shown yet that it can append.
	IsPresumed bool
	// IsOnlyImpaired indicates that the member's disk is not below its reserve. The leader then still
	// counts the member when it decides whether to accept writes.
	IsOnlyImpaired bool
}

// Faults holds the faults of members, including the leader, by node ID.
type Faults map[uint64]Fault

// CheckQuorum is like the function CheckQuorum, but does not count the voters that cannot append. While
// writes work, a voter that has only its reserve left does not count after the change either. The error
// names the voters that have a fault, and the causes.
func (f Faults) CheckQuorum(st *raft.Status, target raft.Membership, ticks int, draining ...uint64) error {
	causes := f.describeVoters(st.Members, target)
	if causes == "" || !ChangesVoters(st.Members, target) {
		return CheckQuorum(st, target, ticks, draining...)
	}
	available := availableMembers(st, ticks)
	for id, fault := range f {
		available[id] = available[id] && fault.HasReserve
	}
	if st.Members.Tally(available) != raft.VoteWon {
		return conflictError("too few voters can append to commit the change: %s; %s; repair or start the missing voters first",
			describeShortfall(st.Members, available, f), causes)
	}

	for _, id := range draining {
		available[id] = false
	}
	// Writes may work only thanks to an impaired voter, so the graver faults are also judged on their
	// own. Otherwise that voter could be removed in favor of a full one, which stops the writes.
	for _, faults := range []Faults{f, f.withoutImpairments()} {
		if !faults.mayAcceptWrites(st) {
			continue
		}
		for id := range faults {
			available[id] = false
		}
	}
	if target.Tally(available) != raft.VoteWon {
		return conflictError("the change would cost the quorum, because the voters that can append are not a majority after it: %s; %s; "+
			"repair, start or remove the missing voters first (see scribe members)", describeShortfall(target, available, f), causes)
	}
	return nil
}

// mayAcceptWrites reports whether a majority of the voters is up and reports no fault. It includes the
// voters whose response is still awaited. Otherwise a full voter that responds first would make a working
// cluster look like one that has nothing to lose.
func (f Faults) mayAcceptWrites(st *raft.Status) bool {
	isWorking := map[uint64]bool{st.ID: true}
	for _, p := range st.Peers {
		isWorking[p.ID] = p.Active && !p.Lost
	}
	for id, fault := range f {
		isWorking[id] = isWorking[id] && fault.IsPresumed
	}
	return st.Members.Tally(isWorking) == raft.VoteWon
}

// withoutImpairments returns the faults of the members that are not only impaired.
func (f Faults) withoutImpairments() Faults {
	others := maps.Clone(f)
	maps.DeleteFunc(others, func(_ uint64, fault Fault) bool { return fault.IsOnlyImpaired })
	return others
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
