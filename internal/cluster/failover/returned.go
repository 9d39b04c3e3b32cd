package failover

import (
	"slices"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/raft"
)

// A member that returns after a failover may be removed later, and must not count as absent again.
// The list of removed members cannot show a return: a failback adds a member before that member has
// saved its unreplicated writes, and an interrupted failback may end with that member's removal.
// Each member therefore records the returns that it has seen.

// confirmReturns queries the lost members that the membership lists again, until they respond as
// members of this cluster.
func (a *Agent) confirmReturns(st *raft.Status) {
	id := a.id.Load()
	if st.Members.Level < identity.Floor || a.Passive() {
		return
	}
	for _, f := range knownFailovers(id) {
		for _, m := range a.members.filter(isReal) {
			seen := identity.Return{Cluster: f.Cluster, NodeID: m.NodeID}
			switch {
			case !memberList(f.Lost).has(m.NodeID) || id.HasReturned(f, m.NodeID):
			case m.NodeID == id.NodeID:
				a.recordReturns(seen)
			case a.contactIfDue(contactKey{m.Member, "return from " + f.Cluster}, absentPause) != nil:
				a.queueCall(m.Member, message{Step: stepNews}, func(reply *message) {
					if reply != nil && reply.Cluster == id.ClusterID && !reply.Fenced {
						a.recordReturns(seen)
					}
				})
			}
		}
	}
}

// recordReturns persists the returns of members that were lost in the known failovers. It forgets
// returns that belong to any other failover.
func (a *Agent) recordReturns(seen ...identity.Return) {
	id := a.id.Load()
	var next []identity.Return
	for _, f := range knownFailovers(id) {
		for _, m := range f.Lost {
			if r := (identity.Return{Cluster: f.Cluster, NodeID: m.NodeID}); id.HasReturned(f, m.NodeID) || slices.Contains(seen, r) {
				next = append(next, r)
			}
		}
	}
	if len(seen) > 0 && !a.leaving && !slices.Equal(next, id.Returned) {
		_ = a.amendIdentity(func(id *identity.Record) { id.Returned = next }) // retried on the next call
	}
}

// Returned returns the IDs of the members that have returned from every failover that lost them.
// They may have been removed since.
func (a *Agent) Returned() (ids []uint64) {
	id := a.id.Load()
	for _, r := range id.Returned {
		isAway := func(f *identity.Failover) bool {
			return memberList(f.Lost).has(r.NodeID) && !id.HasReturned(f, r.NodeID)
		}
		if !slices.Contains(ids, r.NodeID) && !slices.ContainsFunc(knownFailovers(id), isAway) {
			ids = append(ids, r.NodeID)
		}
	}
	return ids
}
