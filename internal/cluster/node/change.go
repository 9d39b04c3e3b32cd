package node

import (
	"errors"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/forward"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

const (
	// maxChanges bounds the changes of the cluster that wait on one node.
	maxChanges = 64
	// maxChangeWait is how long a change that came without a deadline, or from another node, is worked at.
	maxChangeWait = 30 * time.Second
)

// change is one change of the cluster that somebody waits for: a state that the cluster is to have.
type change struct {
	membership.Change
	deadline instant // 0 until the raft loop has set one

	done    chan error      // capacity 1; nil when another node waits
	members raft.Membership // the outcome of a join, before done
	from    uint64          // who waits; 0: somebody here

	since   uint64 // tick in which it came
	asked   uint64 // tick in which the leader is asked again, when that is another node
	plain   bool   // it is asked without the instance the next time
	judged  bool   // this node has found, as the leader, that it took no key
	tried   bool   // it may have been proposed, or be under way elsewhere
	started bool   // a transfer, a confirmation, or the removal that makes room for a join is under way
	led     uint64 // of a transfer: the term in which it was started
}

func newChange(op membership.Op, id uint64) *change {
	return &change{Change: membership.Change{Op: op, JoinRequest: nodeapi.JoinRequest{NodeID: id}}, done: make(chan error, 1)}
}

func newJoin(r nodeapi.JoinRequest) *change {
	return &change{Change: membership.Change{Op: membership.Join, JoinRequest: r}, done: make(chan error, 1)}
}

// changes is state of the raft loop.
type changes struct {
	waiting []*change // in order of arrival
	last    uint64    // number of the last one asked for here
	// ended are the latest of other nodes that this one, as the leader, has ended: what arrives late of the same asking must not
	// be done again, to whoever has the id by then.
	ended []endedChange
}

// endedChange is what became of a change that another node had asked for.
type endedChange struct {
	from, life, number uint64
	err                error
}

func (e *endedChange) is(c *change) bool {
	return e.from == c.from && e.life == c.Life && e.number == c.Number
}

// takeChanges takes in what was asked for here.
func (n *Node) takeChanges(asked []*change) {
	for _, c := range asked {
		n.changes.last++
		c.Life, c.Number = n.forwards.life, n.changes.last
		n.addChange(c)
	}
}

func (n *Node) addChange(c *change) {
	if len(n.changes.waiting) >= maxChanges {
		n.endChange(c, &nodeapi.Unavailable{Reason: nodeapi.Overloaded, Detail: "too many changes of the cluster wait already"})
		return
	}
	if c.deadline == 0 {
		c.deadline = n.now() + instant(maxChangeWait)
	}
	c.since = n.ticks
	n.changes.waiting = append(n.changes.waiting, c)
}

// takeChange takes in what another node was asked for. One that is asked for again is under way already.
func (n *Node) takeChange(from uint64, payload []byte) error {
	asked, err := membership.ParseChange(payload)
	if err != nil {
		return err
	}
	c := &change{Change: asked, from: from}
	if n.core.SoftState().Role != raft.Leader {
		n.endChange(c, forward.ErrElsewhere)
		return nil
	}
	if i := slices.IndexFunc(n.changes.ended, func(e endedChange) bool { return e.is(c) }); i >= 0 {
		n.answerChange(c, n.changes.ended[i].err)
	} else if !slices.ContainsFunc(n.changes.waiting, func(x *change) bool {
		return x.from == from && x.Life == c.Life && x.Number == c.Number
	}) {
		n.addChange(c)
	}
	return nil
}

// takeChanged learns what became of a change at the leader.
func (n *Node) takeChanged(_ uint64, payload []byte) error {
	outcome, err := forward.ParseChanged(payload)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(n.changes.waiting, func(c *change) bool { return c.from == 0 && c.Number == outcome.Number })
	if outcome.Life != n.forwards.life || i < 0 {
		return nil
	}
	c := n.changes.waiting[i]
	if errors.Is(outcome.Err, forward.ErrElsewhere) {
		c.asked = n.ticks + 1
		return nil
	}
	c.members = outcome.Members
	n.changes.waiting = slices.Delete(n.changes.waiting, i, i+1)
	n.endChange(c, outcome.Err)
	return nil
}

// endChange tells whoever waits.
func (n *Node) endChange(c *change, err error) {
	if c.from != 0 {
		if !errors.Is(err, forward.ErrElsewhere) {
			old := n.changes.ended
			n.changes.ended = append(old[max(0, len(old)-maxChanges+1):], endedChange{c.from, c.Life, c.Number, err})
		}
		n.answerChange(c, err)
		return
	}
	if err == nil && len(c.members.Members) == 0 {
		c.members = n.status.Load().Members
	}
	c.done <- err
}

// answerChange tells another node what became of what it had asked for.
func (n *Node) answerChange(c *change, err error) {
	out := forward.Changed{Life: c.Life, Number: c.Number, Members: n.status.Load().Members, Err: err}
	n.net().SendRequest(c.from, out.Encode())
}

// tickChanges gives up on changes whose deadline has passed, and earlier on those for which there is no leader.
func (n *Node) tickChanges() {
	now := n.now()
	n.changes.waiting = slices.DeleteFunc(n.changes.waiting, func(c *change) bool {
		noLeader := !c.tried && n.leaderless(c.since)
		if now <= c.deadline && !noLeader {
			return false
		}
		refusal := &nodeapi.Unavailable{Reason: nodeapi.NoLeader, Detail: "no leader was found in time to change the cluster"}
		if c.tried {
			refusal = &nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown, Detail: "the change of the cluster was not confirmed in time"}
		}
		n.endChange(c, refusal)
		return true
	})
}

// changeMembers works at the changes that are asked for, and at those that the leader makes by itself.
func (n *Node) changeMembers() error {
	known := n.core.SoftState()
	if len(n.changes.waiting) == 0 && (known.Role != raft.Leader || (len(n.intro.heard) == 0 && n.promoteAt > n.ticks)) {
		return nil
	}
	st := n.core.Status()
	now := n.now()
	var failure error
	n.changes.waiting = slices.DeleteFunc(n.changes.waiting, func(c *change) bool {
		if failure != nil {
			return false
		}
		if !c.tried && now > c.deadline {
			// A process that was stopped for long finds what was asked for long ago. By now it may be wrong: the node that was to
			// leave may have joined anew.
			n.endChange(c, &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "the change of the cluster was not begun before its deadline"})
			return true
		}
		ended, err := n.workChange(c, &st)
		switch {
		case !ended:
			failure = err
			return false
		default:
			n.endChange(c, err)
			return true
		}
	})
	if failure != nil || known.Role != raft.Leader {
		return failure
	}
	return n.changeUnasked()
}

// changeUnasked proposes what the leader does by itself: those who were to become voters do once they have caught up, the
// dead are replaced, and what members say of themselves is recorded.
func (n *Node) changeUnasked() error {
	st := n.core.Status()
	if st.MembersPending || st.Role != raft.Leader {
		return nil
	}
	target := n.introduced(st.Members)
	target.Level = n.nextLevel(&st)
	if target.Equal(st.Members) {
		target = n.withoutLost(&st)
	}
	if target.Equal(st.Members) {
		target = n.failover.NextMembers(&st)
	}
	var gone uint64
	if target.Equal(st.Members) && n.promoteAt <= n.ticks {
		n.promoteAt = n.ticks + 1
		if target = n.opts.Roster.Promoted(&st); target.Equal(st.Members) {
			target, gone = n.opts.Roster.Replaced(&st, n.evidence())
		}
	}
	if target.Equal(st.Members) {
		return nil
	}
	_, err := n.core.ProposeMembers(target)
	switch {
	case err == nil:
		n.noteReplaced(gone)
		n.publishStatus()
		return nil
	case errors.Is(err, raft.ErrMembershipPending), errors.Is(err, raft.ErrOverloaded), errors.Is(err, raft.ErrNotLeader),
		errors.Is(err, raft.ErrUnsupported):
		return nil
	}
	return err
}
