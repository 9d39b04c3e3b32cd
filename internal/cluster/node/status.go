package node

import (
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// publishStatus makes the core's view of itself visible to other goroutines. For the raft loop.
func (n *Node) publishStatus() {
	st := n.core.Status()
	n.status.Store(&st)
	n.updateLinear()
	n.updatePeers(&st)
	// A founder's id is its own from the beginning. One that joined may be catching up through configurations in which
	// another node had its id.
	if m, ok := st.Members.Get(n.opts.NodeID); ok && m.Instance != 0 && m.Instance != n.Instance() &&
		len(n.identity.Founding) > 0 && !m.Role.Learns() {
		n.refuse(wipedReason(n.opts.NodeID))
	}
	if st.Removed && !n.removed.Swap(true) {
		n.opts.Logger.Warn("this node was removed from the cluster; it serves nothing more, and its data can go")
		// Nobody tells it any more what becomes of what is not committed yet.
		n.returnParked()
		n.refuseParked(&nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "this node was removed from the cluster; the write was not proposed"})
		n.waiters.dropAfter(st.Commit, &nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown,
			Detail: "this node was removed from the cluster before the write was confirmed"})
	}
}

// Status is a snapshot of the node's view of itself and the cluster. It never blocks.
func (n *Node) Status() nodeapi.Status {
	st := n.status.Load()
	size, root := n.ledger.Root()
	out := nodeapi.Status{
		NodeID:       n.opts.NodeID,
		ClusterID:    n.identity.ClusterID,
		LedgerID:     n.identity.LedgerID(),
		Role:         roleName(st, n.opts.NodeID),
		Leader:       st.Leader,
		Term:         st.Term,
		CommitIndex:  max(st.Commit, n.applier.applied.Load()),
		AppliedIndex: n.applier.applied.Load(),
		FirstIndex:   n.log.FirstIndex(),
		LastIndex:    max(st.Last, n.log.LastIndex()),
		TreeSize:     size,
		Root:         root,
		Ready:        n.isReady(),
		Fault:        n.fault(),
		Level:        st.Members.Level,
		Regions:      n.regionView(),
	}
	out.Failover, out.Fenced = n.failover.Failover(), n.fenced(st)
	out.WritesFault, out.Warning, out.Damaged = n.writesFault(), n.warning(), n.damagedNow()
	if len(st.Members.Members) > 0 {
		out.Upgrade = n.levels().Upgrade(st.Members)
	}
	for _, m := range st.Members.Members {
		out.Members = append(out.Members, n.memberStatus(st, m, out))
	}
	return out
}

// smallWriteBytes is no less than what a put of a short key takes.
const smallWriteBytes = 64

// writesFault says why even a small write would be refused; empty when it would not, or would only have to wait.
func (n *Node) writesFault() string {
	if _, refusal := n.admit(); refusal != nil {
		return refusal.Detail
	}
	return n.spaceFault()
}

// warning says what is tried again and again while nothing is refused for it yet.
func (n *Node) warning() string {
	if n.descriptors.short.Load() {
		return n.descriptorFault()
	}
	if _, err := n.ledger.Installed(); err != nil {
		return "segments cannot be written, so the log grows; it is tried again: " + err.Error()
	}
	if d := n.shortOfSpace(); d != "" && n.status.Load().Role != raft.Leader {
		return "the disk is full: " + d + "; what it cannot store it must fetch later"
	}
	if n.diskFull.Load() {
		return "no space for the next log file; writes are refused once the present one is full"
	}
	return ""
}

func memberOf(m raft.Member) nodeapi.View {
	out := nodeapi.View{NodeID: m.ID, RaftAddr: m.RaftAddr, HTTPAddr: m.HTTPAddr, Region: m.Region, Voter: !m.Role.Learns(), Role: "follower"}
	if m.Role.Learns() {
		out.Role, out.Standby = "learner", m.Role == raft.Joining
	}
	return out
}

func (n *Node) memberStatus(st *raft.Status, m raft.Member, own nodeapi.Status) nodeapi.View {
	out := memberOf(m)
	if m.ID == st.Leader {
		out.Role = "leader"
	}
	peers, last := n.peerStatus(st)
	for _, p := range peers {
		if p.ID == m.ID {
			out.MatchIndex, out.Healthy = p.Match, p.Active
		}
	}
	if m.ID == n.opts.NodeID {
		out.HTTPAddr, out.RaftAddr = n.opts.HTTPAddr, n.opts.RaftAddr
		out.Healthy, out.MatchIndex = own.Fault == "", own.LastIndex
	}
	out.Liveness, out.Version = n.detector.Liveness(m.ID, n.reading().Wall)
	if out.Liveness.State == nodeapi.Silent {
		out.Detail = n.opts.Roster.Obstacle(st, n.evidence(), m)
	}
	if out.Level, out.LevelKnown = n.peerLevel(m.ID); m.ID == n.opts.NodeID {
		out.Version = n.opts.Version
	} else if out.Level < membership.Level {
		out.Version = "" // it has gone back to a program that tells none
	}
	if out.LevelKnown && out.Level < st.Members.Level {
		out.Healthy, out.Detail = false, fmt.Sprintf("its program is too old for this cluster: it understands level %d, and the "+
			"cluster speaks level %d; start a newer version there", out.Level, st.Members.Level)
	}
	if i := slices.IndexFunc(peers, func(p raft.PeerStatus) bool { return p.ID == m.ID }); i >= 0 && peers[i].Lost {
		out.Healthy, out.Detail = false, putBackReason(m.ID)
	}
	if n.isShort(m.ID) {
		out.Healthy, out.Detail = false, "its disk is full: less than the reserve is free"
	}
	out.Lag = last - min(out.MatchIndex, last)
	return out
}

func roleName(st *raft.Status, id uint64) string {
	if m, ok := st.Members.Get(id); ok && m.Role.Learns() {
		return "learner"
	}
	return st.Role.String()
}
