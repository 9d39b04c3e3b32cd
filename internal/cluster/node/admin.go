package node

import (
	"context"

	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// Join makes a node a member: as one that becomes a voter once it has caught up, or as a learner. It answers when that is
// committed, on any node. A member that is there already with the same addresses is no error. A request with an instance and
// without an id gets a free one. Errors: *MemberError and *Unavailable.
func (n *Node) Join(ctx context.Context, r nodeapi.JoinRequest) (nodeapi.JoinResult, error) {
	c := newJoin(r)
	if err := n.change(ctx, c); err != nil {
		return nodeapi.JoinResult{}, err
	}
	out := nodeapi.JoinResult{NodeID: c.IDIn(c.members), ClusterID: n.identity.ClusterID, LedgerID: n.identity.LedgerID()}
	if out.NodeID == 0 {
		return out, &nodeapi.ChangeError{Problem: nodeapi.Conflict, Reason: "the node has joined, and was removed again since"}
	}
	for _, m := range c.members.Members {
		out.Members = append(out.Members, memberOf(m))
	}
	return out, nil
}

// Leave removes a member, the leader too. It answers when that is committed, on any node. Removing one that is no member
// is no error. Errors: *MemberError and *Unavailable.
func (n *Node) Leave(ctx context.Context, id uint64) error {
	return n.change(ctx, newChange(membership.Leave, id))
}

// Promote makes a learner a voter, if it has caught up. It answers when that is committed, on any node. Promoting a voter
// is no error. Errors: *MemberError and *Unavailable.
func (n *Node) Promote(ctx context.Context, id uint64) error {
	return n.change(ctx, newChange(membership.Promote, id))
}

// Demote makes a member other than the leader a learner. It answers, and fails, like Promote.
func (n *Node) Demote(ctx context.Context, id uint64) error {
	return n.change(ctx, newChange(membership.Demote, id))
}

// Transfer makes a voter the leader; 0 picks the one that has caught up most. It answers when it leads, on any node.
// Errors: *MemberError and *Unavailable.
func (n *Node) Transfer(ctx context.Context, id uint64) error {
	return n.change(ctx, newChange(membership.Transfer, id))
}

// ConfirmUpgrade raises the cluster to the level of its members' programs, after which none can go back to an older one. It answers
// when that is committed, on any node. Errors: *MemberError and *Unavailable.
func (n *Node) ConfirmUpgrade(ctx context.Context) error {
	return n.change(ctx, newChange(membership.Confirm, 0))
}

// change hands a change to the raft loop and waits for its outcome.
func (n *Node) change(ctx context.Context, c *change) error {
	if at, ok := ctx.Deadline(); ok {
		c.deadline = n.deadlineOf(at)
	}
	if n.Err() == nil {
		n.awaitReady(ctx)
	}
	if err := n.beginChange(c); err != nil {
		return err
	}
	select {
	case err := <-c.done:
		return err
	case <-ctx.Done():
		return &nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown, Detail: "the change of the cluster was not confirmed in time"}
	case <-n.ended:
		return &nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown, Detail: "the node ended before the change of the cluster was confirmed"}
	}
}

// beginChange hands a change to the raft loop, if it makes sense and there is room. Errors: *MemberError, *Unavailable.
func (n *Node) beginChange(c *change) error {
	if err := c.Validate(); err != nil {
		return err
	}
	if n.fault() != "" {
		return &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "this node cannot change the cluster: " + n.fault()}
	}
	c.Keyed = n.ledger.Access().Protected()
	if !n.inbox.addChange(c) {
		return &nodeapi.Unavailable{Reason: nodeapi.Overloaded, Detail: "too many changes of the cluster wait already"}
	}
	wake(n.wake)
	return nil
}
