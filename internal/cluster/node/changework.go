package node

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/internal/cluster/forward"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// workChange does the next thing for a change. When it has ended err is its outcome, else an error is one of the core.
func (n *Node) workChange(c *change, st *raft.Status) (ended bool, err error) {
	if st.Role == raft.Leader {
		if wait, refusal := n.judgeChange(c, st); wait || refusal != nil {
			return refusal != nil, refusal
		}
	}
	switch {
	case st.Role == raft.Leader && c.Op == membership.Transfer:
		return n.workTransfer(c, st)
	case st.Role == raft.Leader && c.Op == membership.Confirm:
		return n.workConfirm(c, st)
	case st.Role == raft.Leader:
		return n.workMembers(c, st)
	case c.Op == membership.Transfer && c.started:
		// It was this node that handed leadership over.
		if st.Leader != 0 && st.Term > c.led {
			return true, nil
		}
		return false, nil
	case c.Op == membership.Leave && c.NodeID == n.opts.NodeID && st.Removed:
		return true, nil
	case c.from != 0:
		return true, forward.ErrElsewhere
	case c.Op == membership.Transfer && c.NodeID != 0 && st.Leader == c.NodeID:
		return true, nil
	case st.Leader != 0 && n.ticks >= c.asked:
		refusal := n.askLeader(c, st)
		return refusal != nil, refusal
	}
	return false, nil
}

// askLeader sends a change to the leader, or refuses one that the leader's program does not know.
func (n *Node) askLeader(c *change, st *raft.Status) (refusal error) {
	_, heard := n.peerLevel(st.Leader)
	level, asked := n.levelOf(st.Leader, st.Members), c.Change
	if refusal := c.KnownTo(st.Leader, level); refusal != nil {
		if heard && !c.tried {
			return refusal
		}
		return nil
	}
	if c.plain && c.NodeID != 0 && level < membership.Level { // the first versions drop a request that names an instance
		asked.Instance = 0
	}
	if n.net().SendRequest(st.Leader, asked.Encode(level)) {
		c.asked, c.tried, c.plain = n.ticks+uint64(2*n.opts.ElectionTicks), true, !c.plain
	}
	return nil
}

// judgeChange refuses, on the leader, what somebody without a key has asked of a node that took the ledger for an open one. It has to
// wait until the leader knows that itself: when all is applied that was committed before its term.
func (n *Node) judgeChange(c *change, st *raft.Status) (wait bool, refusal error) {
	switch {
	case c.Keyed || c.judged || !n.marks.keys.Load():
		return false, nil
	case n.applier.term.Load() != st.Term:
		return true, nil
	case n.ledger.Access().Protected():
		return false, &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "the node that was asked did not know yet that the ledger is protected; ask again, with a key"}
	}
	c.judged = true
	return false, nil
}

// workTransfer is workChange for a transfer, on the leader.
func (n *Node) workTransfer(c *change, st *raft.Status) (ended bool, err error) {
	m, ok := st.Members.Get(c.NodeID)
	switch {
	case c.NodeID == n.opts.NodeID:
		return true, nil
	case c.NodeID == 0 && c.tried && !c.started:
		// Another node led when this one asked it to hand over, and it has chosen this one.
		return true, nil
	case c.started && st.Transferee != 0:
		return false, nil
	case c.started:
		return true, &nodeapi.ChangeError{Problem: nodeapi.Conflict, Reason: "the transfer was given up: the other node did not take over in time"}
	case c.NodeID == 0 && st.Members.SoleVoter(n.opts.NodeID):
		return true, &nodeapi.ChangeError{Problem: nodeapi.Conflict, Reason: "there is no other voter to lead"}
	case c.NodeID != 0 && !ok:
		return true, membership.Unknown(c.NodeID)
	case c.NodeID != 0 && !st.Members.IsVoter(c.NodeID):
		return true, &nodeapi.ChangeError{Problem: nodeapi.Conflict, Reason: fmt.Sprintf("node %d is a %s and cannot lead", c.NodeID, m.Role)}
	}
	switch err := n.core.Transfer(cmp.Or(c.NodeID, n.regions.Successor(st))); {
	case err == nil:
		n.regions.Asked(st.Term)
		c.started, c.tried, c.led = true, true, st.Term
	case errors.Is(err, raft.ErrOverloaded), errors.Is(err, raft.ErrNotLeader): // it is tried again
	default:
		return true, &nodeapi.ChangeError{Problem: nodeapi.Conflict, Reason: err.Error()}
	}
	return false, nil
}

// workMembers is workChange for a change of members, on the leader.
func (n *Node) workMembers(c *change, st *raft.Status) (ended bool, err error) {
	target, err := c.Target(st)
	vacated, gone := n.opts.Roster.Vacated(st, n.evidence(), c.Change)
	switch {
	case c.started && st.MembersPending:
		return false, nil
	case gone != 0:
		target, c.started = vacated, true
	case err != nil:
		return true, n.opts.Roster.Postponed(st, c.Change, err)
	case st.MembersPending: // also when it is this change
		return false, nil
	case target.Equal(st.Members):
		return true, nil
	}
	switch _, err := n.core.ProposeMembers(target); {
	case err == nil:
		c.tried = true
		n.noteReplaced(gone)
		*st = n.core.Status()
		n.publishStatus()
	case errors.Is(err, raft.ErrMembershipPending), errors.Is(err, raft.ErrOverloaded), errors.Is(err, raft.ErrNotLeader):
	default:
		return true, &nodeapi.ChangeError{Problem: nodeapi.Conflict, Reason: err.Error()}
	}
	return false, nil
}
