package failover

import (
	"cmp"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/raft"
)

// succeed returns the fail-over that the head makes of a decision, and the entry with which its log goes on. The head votes in any case:
// only a leader can bring the others its log.
func succeed(former string, d *identity.Decision, members raft.Membership, size uint64, root merkle.Hash) (*identity.Failover, *identity.MembersEntry) {
	f := &identity.Failover{Former: former, Cluster: d.Cluster, Region: d.Region, Time: d.Time, Size: size, Root: root, Index: d.Index,
		Term: d.Term, Head: d.Head, Members: rollOf(members).among(d.Members)}
	f.Lost = rollOf(members).without(f.Members)
	var stay []raft.Member
	for i := range f.Members {
		m, _ := members.Get(f.Members[i].NodeID)
		m.Role, f.Members[i].Voter = raft.Learner, m.Region == d.Region
		if f.Members[i].Voter || m.ID == d.Head {
			m.Role = raft.Voter
		}
		stay = append(stay, m)
	}
	return f, &identity.MembersEntry{Index: d.Index + 1, Term: d.Term, Members: raft.AppendMembership(nil, members.Only(stay))}
}

// withoutInterim is the next membership on the way of a head that votes outside the chosen region, back to a replica. It loses its vote
// once the other voters have the log.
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
	others := rollOf(next).voters().where(func(m identity.RegionMember) bool { return m.NodeID != head })
	next.Members = slices.Clone(next.Members)
	switch m := &next.Members[at]; {
	case m.Role == raft.Joining:
		m.Role = raft.Learner
	case m.Role == raft.Voter && others.hasMajority(others.among(able)):
		m.Role = raft.Joining
	}
	return next
}

// follows says whether a member can go on in the cluster of a fail-over with the log that it has.
func follows(id *identity.Record, at Position, f *identity.Failover) bool {
	return f.Former == id.ClusterID && roll(f.Members).has(id.NodeID) && id.Promise.Halted && at.Term < f.Term && at.Commit <= f.Index
}

// fenceBy returns what a member that does not follow records of a fail-over; nil when it is not concerned. Of two fail-overs that were
// forced out of one cluster the later one holds, and their histories part where the shorter one began.
func fenceBy(id *identity.Record, f *identity.Failover) *identity.Failover {
	own := newsFor(id, f.Former)
	switch {
	case f.Former == id.ClusterID:
		return f
	case own == nil || own.Former != f.Former || cmp.Or(f.Time.Compare(own.Time), cmp.Compare(f.Cluster, own.Cluster)) <= 0:
		return nil
	}
	fence := *f
	if fence.Former = id.ClusterID; own.Size < f.Size {
		fence.Size, fence.Root, fence.Index = own.Size, own.Root, own.Index
	}
	return &fence
}

// known are the fail-overs that a directory has recorded, the newest first.
func known(id *identity.Record) []*identity.Failover {
	return slices.DeleteFunc(append([]*identity.Failover{id.Fenced, id.Failover}, id.EarlierFailovers...),
		func(f *identity.Failover) bool { return f == nil })
}

// newsFor returns what a member of a cluster is told: the fail-over that has ended that cluster, else the one that the own came of.
func newsFor(id *identity.Record, cluster string) *identity.Failover {
	for _, f := range known(id) {
		if f.Former == cluster {
			return f
		}
	}
	return id.Failover
}

// tailPatience is how long the object store keeps what only lost voters may need.
const tailPatience = 90 * 24 * time.Hour

// tailsOutstanding says whether a voter that a recent fail-over has left behind has not come back. It saves its tail before it does.
func tailsOutstanding(id *identity.Record, members roll, now time.Time) bool {
	return slices.ContainsFunc(known(id), func(f *identity.Failover) bool {
		back := members.where(func(m identity.RegionMember) bool { return m.Region != "" })
		return now.Sub(f.Time) < tailPatience && len(roll(f.Lost).voters().without(back)) > 0
	})
}
