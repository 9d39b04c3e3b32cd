package failover

import (
	"slices"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/raft"
)

// Members that are removed while they are partitioned do not learn of it, and can still fail over.
// Their failover is void. It fences no member of the ledger's real cluster. The real cluster
// responds with a reversal: a failover record that fences the cluster of the removed members
// instead.

// isVoid reports whether f was made only by members that this node's cluster has removed. If this
// node's cluster was itself created by a failover from f's former cluster, isVoid uses the
// membership at the time of that failover.
func isVoid(id *identity.Record, st *raft.Status, f *identity.Failover) bool {
	own := failoverFor(id, f.Former)
	if f.Former != id.ClusterID && (own == nil || own.Former != f.Former) {
		return false
	}
	mayBeMember := func(m identity.RegionMember) bool {
		e := identity.Elector{NodeID: m.NodeID, Instance: f.Instances[m.NodeID]}
		if f.Former != id.ClusterID {
			return own.Index <= f.Index || isListed(own, e)
		}
		if st.Members.HasLeft(e.NodeID, e.Instance) {
			return false
		}
		now, listed := st.Members.Get(m.NodeID)
		if e.Instance == 0 && now.RaftAddr != m.RaftAddr && wasReused(st.Members, m.NodeID) {
			listed = false // below identity.LevelElectorates, only the address identifies the directory
		}
		// A membership that is older than f says nothing about the members that joined after it.
		return st.MembersIndex <= f.Index || (listed && e.Is(identity.Elector{NodeID: now.ID, Instance: now.Instance}))
	}
	return len(f.Members) > 0 && !slices.ContainsFunc(f.Members, mayBeMember)
}

// isNewcomer reports whether this node joined f's former cluster after f, and does not have enough
// of the log yet to know whether f is void.
func isNewcomer(id *identity.Record, st *raft.Status, f *identity.Failover) bool {
	self := identity.Elector{NodeID: id.NodeID, Instance: uint64(id.Instance)}
	return f.Former == id.ClusterID && st.MembersIndex <= f.Index && !isListed(f, self)
}

// isListed reports whether e was a member of f's former cluster, as far as f's head knew.
func isListed(f *identity.Failover, e identity.Elector) bool {
	return (memberList(f.Members).has(e.NodeID) || memberList(f.Lost).has(e.NodeID)) &&
		e.Is(identity.Elector{NodeID: e.NodeID, Instance: f.Instances[e.NodeID]})
}

func wasReused(members raft.Membership, id uint64) bool {
	return slices.ContainsFunc(members.Removed, func(r raft.RemovedMember) bool { return r.ID == id })
}

// reversalFor returns the fence for a member of cluster that has announced f, which may be nil. It
// returns nil unless f is void and the removals are committed. A fenced node responds on behalf of
// the cluster that fenced it, because the member that announced f may not know that cluster's
// members.
func reversalFor(id *identity.Record, st *raft.Status, f *identity.Failover, cluster string) *identity.Failover {
	members, isCommitted := memberListOf(st.Members), !st.MembersPending
	if fence := fencingFailover(id); fence != nil {
		if f != nil && f.Former == fence.Cluster {
			return nil // st does not show which members the fencing cluster has removed
		}
		id, members, isCommitted = &identity.Record{ClusterID: fence.Cluster, Failover: fence}, fence.Members, !fence.IsReversal()
	}
	if f == nil || f.IsReversal() || cluster == f.Former || cluster == id.ClusterID || !isCommitted || !isVoid(id, st, f) {
		return nil
	}
	home, _ := members.homeRegion()
	return &identity.Failover{Former: cluster, Cluster: id.ClusterID, Region: home, Time: f.Time,
		Size: f.Size, Root: f.Root, Index: f.Index, Term: f.Term, Members: members, Lost: f.Members}
}

// maxVoidClusters limits Agent.void.
const maxVoidClusters = 8

// noteVoid remembers that a cluster descends from a void failover. That cluster's members may be
// switched off before they announce the failover again, so its ID is persisted, unless the
// directory's former release may still have to open it.
func (a *Agent) noteVoid(cluster string) {
	if !slices.Contains(a.void, cluster) {
		a.void = append(slices.Clone(a.void[max(0, len(a.void)-maxVoidClusters+1):]), cluster)
		a.host.Logger.Warn("ignoring a failover by members that were removed; their cluster is being fenced", "their_cluster", cluster)
	}
	if a.host.Status().Members.Level >= identity.Floor && !slices.Equal(a.void, a.id.Load().VoidClusters) {
		_ = a.amendIdentity(func(id *identity.Record) { id.VoidClusters = a.void }) // retried on the next call
	}
}

// IsVoidCluster reports whether this node has learned that removed members created the given
// cluster. This node's cluster may then take the archive back from that cluster.
func (a *Agent) IsVoidCluster(cluster string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Contains(a.void, cluster)
}
