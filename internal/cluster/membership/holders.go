package membership

import (
	"slices"

	"github.com/scribe-ledger/scribe/raft"
)

// Holding describes whether a member has the ledger's newest signing key, or can open its key store.
type Holding uint8

const (
	MayHold Holding = iota // the member has never reported, or held the key before it fell silent
	Lacks                  // its last report says that it lacks the key
	Holds                  // a recent report says that it has the key
)

// Holdings returns the Holding of a member, including this node.
type Holdings func(id uint64) Holding

// Holding returns what another member has reported about the signing key.
func (d *Detector) Holding(id uint64) Holding {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch w := d.findMember(id); {
	case w == nil || !w.hasReported:
	case !w.hasKeys:
		return Lacks
	case d.now-w.reported < d.limit:
		return Holds
	}
	return MayHold
}

// CountVoters returns the number of voters that are known to hold the key, and the number of voters
// in a quorum.
func (h Holdings) CountVoters(members raft.Membership) (holders, quorum int) {
	for _, m := range members.Members {
		if !m.Role.IsNonVoting() && h(m.ID) == Holds {
			holders++
		}
	}
	return holders, countVoters(members)/2 + 1
}

// CheckRemoval returns a *nodeapi.ChangeError if target may remove the last holder of the signing
// key. It runs on the leader.
func (h Holdings) CheckRemoval(st *raft.Status, target raft.Membership) error {
	if id := h.LastHolder(st, target); id != 0 {
		return conflictError("node %d may be the last holder of the ledger's signing key: no other running member has it; "+
			"give the key to another member first, or accept its loss with scribe leave %[1]d --force", id)
	}
	return nil
}

// LastHolder returns a member that target removes or replaces, and that may be a holder. It returns 0
// if there is none, or if a remaining member is up and is known to be a holder. It runs on the leader.
func (h Holdings) LastHolder(st *raft.Status, target raft.Membership) (id uint64) {
	for _, m := range st.Members.Members {
		next, stays := target.Get(m.ID)
		// A member that was rolled back rejoins at its address under a new instance, with its key.
		stays = stays && (next.Instance == m.Instance || (m.Role == raft.Joining && next.RaftAddr == m.RaftAddr))
		switch has := h(m.ID); {
		case stays && has == Holds && isPresent(st, m.ID):
			return 0
		case !stays && has != Lacks && m.Instance != 0:
			id = m.ID
		}
	}
	return id
}

// IsLackedByAll reports whether every member is known not to be a holder.
func (h Holdings) IsLackedByAll(members raft.Membership) bool {
	return !slices.ContainsFunc(members.Members, func(m raft.Member) bool { return m.Instance != 0 && h(m.ID) != Lacks })
}
