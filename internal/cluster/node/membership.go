package node

import (
	"context"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// Join adds a node to the cluster, as a learner or as a future voter. A future voter is promoted
// once it has caught up. A request with an instance and no ID is assigned a free ID. Joining an
// existing member with the same addresses is not an error.
//
// Like all cluster changes, Join can be called on any node, returns once the change is committed,
// and fails with a *nodeapi.ChangeError or a *nodeapi.Unavailable.
func (n *Node) Join(ctx context.Context, r nodeapi.JoinRequest) (nodeapi.JoinResult, error) {
	c := newJoin(r)
	if err := n.changeSubmitter.submit(ctx, c); err != nil {
		return nodeapi.JoinResult{}, err
	}
	out := nodeapi.JoinResult{NodeID: c.IDIn(c.members), ClusterID: n.identity.Record.ClusterID,
		LedgerID: n.identity.Record.LedgerID()}
	if out.NodeID == 0 {
		return out, &nodeapi.ChangeError{Problem: nodeapi.Conflict,
			Reason: "the node joined but has since been removed"}
	}
	for _, m := range c.members.Members {
		out.Members = append(out.Members, memberView(m))
	}
	return out, nil
}

// Leave removes a member, which may be the leader. Removing a node that is not a member is not an
// error. It rejects the removal of a member that may be the last holder of the signing key. See Join
// for the errors.
func (n *Node) Leave(ctx context.Context, id uint64) error {
	return n.changeSubmitter.submit(ctx, newChange(membership.Leave, id))
}

// ForceLeave is like Leave, but also removes the last holder of the signing key.
func (n *Node) ForceLeave(ctx context.Context, id uint64) error {
	return n.changeSubmitter.submit(ctx, newChange(membership.ForceLeave, id))
}

// SplitLeave is like ForceLeave, but also proceeds if the failover agent has not approved the change
// in time.
func (n *Node) SplitLeave(ctx context.Context, id uint64) error {
	return n.changeSubmitter.submit(ctx, newChange(membership.SplitLeave, id))
}

// Promote makes a learner a voter, if it has caught up. Promoting a voter is not an error. See Join
// for the errors.
func (n *Node) Promote(ctx context.Context, id uint64) error {
	return n.changeSubmitter.submit(ctx, newChange(membership.Promote, id))
}

// Demote makes a member other than the leader a learner. See Join for the errors.
func (n *Node) Demote(ctx context.Context, id uint64) error {
	return n.changeSubmitter.submit(ctx, newChange(membership.Demote, id))
}

// Transfer transfers leadership to the voter id. If id is 0, it chooses an eligible voter in a
// preferred region, or otherwise the most up-to-date voter. It returns once that voter is the
// leader. See Join for the errors.
func (n *Node) Transfer(ctx context.Context, id uint64) error {
	return n.changeSubmitter.submit(ctx, newChange(membership.Transfer, id))
}

// ConfirmUpgrade raises the cluster's feature level to the level that all members support. After
// that, no member can be downgraded. See Join for the errors.
func (n *Node) ConfirmUpgrade(ctx context.Context) error {
	return n.changeSubmitter.submit(ctx, newChange(membership.Confirm, 0))
}

const (
	// maxChanges limits the cluster changes that can wait on one node.
	maxChanges = 64
	// maxChangeWait is the timeout of a change that has no deadline or was forwarded by another
	// node.
	maxChangeWait = 30 * time.Second
)

// A confChange is a request to bring the cluster into a target state. The raft loop owns it from
// the time it enters the inbox until it is finished.
type confChange struct {
	membership.Change
	deadline instant // if 0, the raft loop sets the default

	done    chan error      // capacity 1; nil if another node is waiting
	members raft.Membership // the result of a join; set before the send to done
	from    uint64          // the node that is waiting, or 0 for a local caller

	queuedAt   uint64 // the tick at which it arrived
	resendAt   uint64 // the tick at which it is next forwarded to the leader
	authorized bool   // this leader has verified that it needs no access key
	tried      bool   // it may have been proposed, or be in progress on another node
	// A transfer, an upgrade, or the removal that precedes a join is in progress.
	started      bool
	startTerm    uint64   // the term in which a transfer was started
	proposedTerm uint64   // the term in which this node proposed it, or 0
	inEffectTerm uint64   // the term in which this node, as the leader, found it in effect, or 0
	read         *Pending // confirms an outcome that needs no log entry; nil until it is needed
	// The tick and term at which this leader first checked the quorum for the change.
	checkedAt, checkTerm uint64
	probe                appendProbe
	hasHandedOver        bool   // see handOverBeforeRemoval
	keyStoreSurvey       uint64 // the survey of the key store's holders that it waits for, or 0
	objectedAt           uint64 // the tick at which the failover agent first withheld its approval, or 0
}

func newChange(op membership.Op, id uint64) *confChange {
	return &confChange{Change: membership.Change{Op: op, JoinRequest: nodeapi.JoinRequest{NodeID: id}},
		done: make(chan error, 1)}
}

func newJoin(r nodeapi.JoinRequest) *confChange {
	return &confChange{Change: membership.Change{Op: membership.Join, JoinRequest: r}, done: make(chan error, 1)}
}

// changeSubmitter is the caller's side of a cluster change. It has no state of its own and is safe
// for concurrent use.
type changeSubmitter struct {
	ledger    *ledger.Ledger
	lifecycle *lifecycle
	clock     *clusterClock
	health    *health
	inbox     *inbox
}

// submit passes c to the raft loop and waits for its outcome.
func (s *changeSubmitter) submit(ctx context.Context, c *confChange) error {
	if at, ok := ctx.Deadline(); ok {
		c.deadline = s.clock.deadlineOf(at)
	}
	if s.lifecycle.err() == nil {
		s.health.awaitReady(ctx)
	}
	if err := s.enqueue(c); err != nil {
		return err
	}
	select {
	case err := <-c.done:
		return err
	case <-ctx.Done():
		return &nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown,
			Detail: "the cluster change was not confirmed in time"}
	case <-s.lifecycle.ended:
		return &nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown,
			Detail: "the node stopped before the cluster change was confirmed"}
	}
}

// begin passes c to the raft loop without waiting for its outcome.
func (s *changeSubmitter) begin(c *confChange, deadline time.Time) *PendingChange {
	if !deadline.IsZero() {
		c.deadline = s.clock.deadlineOf(deadline)
	}
	err := s.enqueue(c)
	return &PendingChange{change: c, done: err != nil, err: err}
}

// enqueue validates c and passes it to the raft loop. It returns a *nodeapi.ChangeError or a
// *nodeapi.Unavailable.
func (s *changeSubmitter) enqueue(c *confChange) error {
	if err := c.Validate(); err != nil {
		return err
	}
	if s.health.fault().Message != "" {
		return &nodeapi.Unavailable{Reason: nodeapi.NotReady,
			Detail: "this node cannot change the cluster: " + s.health.fault().Message}
	}
	c.Keyed = s.ledger.Access().Protected()
	if !s.inbox.addChange(c) {
		return &nodeapi.Unavailable{Reason: nodeapi.Overloaded, Detail: "too many cluster changes are pending"}
	}
	s.inbox.wake()
	return nil
}
