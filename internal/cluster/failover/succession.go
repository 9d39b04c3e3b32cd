package failover

import (
	"slices"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/raft"
)

// buildFailover returns the failover record for a decision, and the membership entry to append to
// the head's log. The head is always a voter at first, because only a leader can replicate its log.
func buildFailover(former string, d *identity.Decision, members raft.Membership, size uint64, root merkle.Hash) (*identity.Failover, *identity.MembersEntry) {
	f := &identity.Failover{Former: former, Cluster: d.Cluster, Region: d.Region, Time: d.Time, Size: size, Root: root, Index: d.Index,
		Term: d.Term, Head: d.Head, Members: memberListOf(members).withIDs(d.Members)}
	f.Lost = memberListOf(members).without(f.Members)
	f.Instances = map[uint64]uint64{}
	for _, m := range members.Members {
		f.Instances[m.ID] = m.Instance
	}
	var stay []raft.Member
	for i := range f.Members {
		m, _ := members.Get(f.Members[i].NodeID)
		m.Role, f.Members[i].Voter = raft.Learner, m.Region == d.Region
		if f.Members[i].Voter || m.ID == d.Head {
			m.Role = raft.Voter
		}
		stay = append(stay, m)
	}
	return f, &identity.MembersEntry{Index: d.Index + 1, Term: d.Term, Members: raft.AppendMembership(nil, members.WithSurvivors(stay))}
}

// withoutInterim returns the membership for the next step of demoting the head to a learner, if the
// head is outside the chosen region. The head loses its vote once the other voters have the log.
func withoutInterim(st *raft.Status, head uint64) raft.Membership {
	next := st.Members
	at := slices.IndexFunc(next.Members, func(m raft.Member) bool { return m.ID == head })
	if at < 0 || st.MembersPending {
		return next
	}
	able := []uint64{st.ID}
	for _, p := range st.Peers {
		if p.Active && p.Match >= st.MembersIndex {
			able = append(able, p.ID)
		}
	}
	others := memberListOf(next).voters().filter(func(m identity.RegionMember) bool { return m.NodeID != head })
	next.Members = slices.Clone(next.Members)
	switch m := &next.Members[at]; {
	case m.Role == raft.Joining:
		m.Role = raft.Learner
	case m.Role == raft.Voter && others.hasMajority(others.withIDs(able)):
		m.Role = raft.Joining
	}
	return next
}

// canFollow reports whether a member can join a failover's cluster with its existing log.
func canFollow(id *identity.Record, at Position, f *identity.Failover) bool {
	return f.Former == id.ClusterID && memberList(f.Members).has(id.NodeID) && id.Promise.Halted && at.Term < f.Term && at.Commit <= f.Index
}

// fenceBy returns the fence to record for a member that cannot follow f. It returns nil if f does
// not affect the member. If two failovers were forced from one cluster, the later one wins. The
// histories of the two new clusters then diverge at the smaller of their starting sizes.
func fenceBy(id *identity.Record, f *identity.Failover) *identity.Failover {
	own := failoverFor(id, f.Former)
	switch {
	case f.Former == id.ClusterID:
		return f
	case own == nil || !f.Overrules(own):
		return nil
	}
	fence := *f
	fence.Former = id.ClusterID
	if own.Size < f.Size {
		fence.Size, fence.Root, fence.Index = own.Size, own.Root, own.Index
	}
	return &fence
}

// fencingFailover returns the failover that has fenced a directory. It returns nil if the directory
// is not fenced, or is fenced by a recovery.
func fencingFailover(id *identity.Record) *identity.Failover {
	if id.Fenced == nil || id.Fenced.IsRecovery {
		return nil
	}
	return id.Fenced
}

// knownFailovers returns the failovers that a directory has recorded, newest first.
func knownFailovers(id *identity.Record) []*identity.Failover {
	return slices.DeleteFunc(append([]*identity.Failover{fencingFailover(id), id.Failover}, id.EarlierFailovers...),
		func(f *identity.Failover) bool { return f == nil })
}

// failoverFor returns the failover to report to a member of cluster. That is the failover that
// ended the member's cluster, if there is one. Otherwise it is the failover that created this
// node's cluster. A node that was fenced by a reversal always reports that reversal, because its
// own failover is void.
func failoverFor(id *identity.Record, cluster string) *identity.Failover {
	if f := id.Fenced; f != nil && f.IsReversal() {
		return f
	}
	for _, f := range knownFailovers(id) {
		if f.Former == cluster {
			return f
		}
	}
	return id.Failover
}

// isReal reports whether m is more than a placeholder, which is a learner without a region.
func isReal(m identity.RegionMember) bool { return m.Voter || m.Region != "" }

// awaitedMembers returns the IDs of the members that were lost in a failover and have not
// rejoined. Such a member saves its unreplicated writes before it rejoins.
func awaitedMembers(id *identity.Record, members memberList) (ids []uint64) {
	for _, f := range knownFailovers(id) {
		for _, m := range memberList(f.Lost).filter(isReal).without(members.filter(isReal)) {
			if !id.HasReturned(f, m.NodeID) && !slices.Contains(ids, m.NodeID) {
				ids = append(ids, m.NodeID)
			}
		}
	}
	return ids
}
