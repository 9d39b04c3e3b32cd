package node

import (
	"slices"

	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// BeginFailover plans, executes or finishes a failover. Each survivor then fails with
// failover.ErrReopen and should be reopened.
func (n *Node) BeginFailover(r failover.Request) *failover.Attempt { return n.failover.Begin(r) }

// unapprovedChange returns the outcome of a membership change that the failover agent has not
// approved in time. It returns nil if the operator has overruled the objection. A joining node
// keeps retrying, because the link may recover.
func unapprovedChange(op membership.Op, objection error) error {
	switch op {
	case membership.SplitLeave:
		return nil
	case membership.Join:
		return &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: objection.Error()}
	}
	return &nodeapi.ChangeError{Problem: nodeapi.Conflict, Reason: objection.Error()}
}

// LogEnd returns the position of the last entry and the last configuration in the log of a fenced
// member.
func (n *Node) LogEnd() (index, term uint64, members raft.Membership, err error) {
	st := n.status.Load()
	term, err = n.raft.durableTerm(st.Last)
	return st.Last, term, st.Members, err
}

// Generation returns a number that increases with each failover (see sign.State.Generation). It is
// 0 for a ledger without regions.
func (n *Node) Generation() uint64 {
	generation := n.ledger.Signing().Generation(n.ClusterID())
	if !hasRegions(n.status.Load().Members) {
		return 0
	}
	return generation
}

// Role returns "leader" or "follower", and the cluster's ID, by which clients choose among their
// endpoints. It returns "" if they must not: without a leader, and in a ledger with regions, where the
// distance to an endpoint matters more.
func (n *Node) Role() (role, clusterID string) {
	switch st := n.status.Load(); {
	case st.Leader == 0 || hasRegions(st.Members):
		return "", ""
	case st.Role == raft.Leader:
		return "leader", n.ClusterID()
	}
	return "follower", n.ClusterID()
}

func hasRegions(members raft.Membership) bool {
	return slices.ContainsFunc(members.Members, func(m raft.Member) bool { return m.Region != "" })
}

// Drain announces that the node is about to stop, so that no membership change relies on it, and
// leadership is not transferred to it for being in a preferred region. Retire calls Drain.
func (n *Node) Drain() {
	n.detector.Drain()
	n.regions.Drain()
}

// CheckStaleReads returns a *nodeapi.Unavailable if this node's state is not an earlier state of its
// ledger, because it is fenced, or has replaced a longer ledger with an empty one.
func (n *Node) CheckStaleReads() error {
	if n.failover.Fenced() != nil {
		return &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: n.failover.Fault().Message}
	}
	if other, mustStop := n.failover.OtherLedger(); mustStop {
		return &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "this node cannot serve reads: " + other.Message}
	}
	return nil
}
