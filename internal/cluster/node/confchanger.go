package node

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/datadir"
	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/internal/cluster/keystore"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/cluster/regions"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// confChanger carries out cluster changes. On a follower it forwards them to the leader. On the
// leader it also makes automatic changes. It runs on the raft loop.
type confChanger struct {
	opts        *Options
	ledger      *ledger.Ledger
	metrics     *metrics
	status      *atomic.Pointer[raft.Status]
	applied     *appliedPosition
	failover    *failover.Agent
	regions     *regions.Monitor
	net         *peerNetwork
	raft        *raftState
	clock       *clusterClock
	identity    *datadir.Dir
	peers       *peerTracker
	appends     *appendChecker
	memberDisks *memberDisks
	keyHolders  *keyHolders
	keyStore    *keystore.Maintainer
	introducer  *introducer
	reads       *readIndexer
	cleaner     *logCleaner
	publisher   *statusPublisher

	// Owned by the raft loop.
	waiting    []*confChange // in arrival order
	lastNumber uint64        // the number of the last local change
	// finished holds the latest forwarded changes that this node has completed as the leader. A
	// late duplicate must not be executed again, because another node may have the ID by then.
	finished  []finishedChange
	joinGuard joinGuard
	probe     appendProbe // for the next automatic change
	promoteAt uint64      // the tick at which the leader next looks for members that have caught up
}

// A finishedChange is the outcome of a change that another node requested.
type finishedChange struct {
	from, incarnation, number uint64
	err                       error
}

func (e *finishedChange) matches(c *confChange) bool {
	return e.from == c.from && e.incarnation == c.Incarnation && e.number == c.Number
}

// addLocal numbers and queues the changes that local callers have requested.
func (cc *confChanger) addLocal(changes []*confChange) {
	for _, c := range changes {
		cc.lastNumber++
		c.Incarnation, c.Number = cc.raft.incarnation, cc.lastNumber
		cc.addChange(c)
	}
}

// addChange queues c, or rejects it if too many changes are waiting.
func (cc *confChanger) addChange(c *confChange) {
	if len(cc.waiting) >= maxChanges {
		cc.finishChange(c, &nodeapi.Unavailable{Reason: nodeapi.Overloaded,
			Detail: "too many cluster changes are pending"})
		return
	}
	if c.deadline == 0 {
		c.deadline = cc.clock.now() + instant(maxChangeWait)
	}
	c.queuedAt = cc.raft.ticks
	cc.waiting = append(cc.waiting, c)
}

// handleRequest queues a change that another node has forwarded, unless it is a duplicate.
func (cc *confChanger) handleRequest(from uint64, payload []byte) error {
	requested, err := membership.ParseChange(payload)
	if err != nil {
		return err
	}
	c := &confChange{Change: requested, from: from}
	if cc.raft.core.SoftState().Role != raft.Leader {
		cc.finishChange(c, errNotLeader)
		return nil
	}
	if i := slices.IndexFunc(cc.finished, func(e finishedChange) bool { return e.matches(c) }); i >= 0 {
		cc.sendResponse(c, cc.finished[i].err)
	} else if !slices.ContainsFunc(cc.waiting, func(x *confChange) bool {
		return x.from == from && x.Incarnation == c.Incarnation && x.Number == c.Number
	}) {
		cc.addChange(c)
	}
	return nil
}

// handleResponse processes the leader's response to a forwarded change.
func (cc *confChanger) handleResponse(_ uint64, payload []byte) error {
	response, err := parseChangeResponse(payload)
	if err != nil {
		return err
	}
	if response.incarnation != cc.raft.incarnation {
		return nil
	}
	if response.number == cc.introducer.reclaimNumber {
		// The leader would repeat this outcome for the same number, so a retry needs a new one.
		cc.lastNumber++
		cc.introducer.reclaimNumber = cc.lastNumber
		return nil
	}
	i := slices.IndexFunc(cc.waiting, func(c *confChange) bool { return c.from == 0 && c.Number == response.number })
	if i < 0 {
		return nil
	}
	c := cc.waiting[i]
	if errors.Is(response.err, errNotLeader) {
		c.resendAt = cc.raft.ticks + 1
		return nil
	}
	c.members = response.members
	cc.waiting = slices.Delete(cc.waiting, i, i+1)
	cc.finishChange(c, response.err)
	return nil
}

// finishChange delivers the outcome of c to the local caller or to the requesting node.
func (cc *confChanger) finishChange(c *confChange, err error) {
	if c.from != 0 {
		if !errors.Is(err, errNotLeader) {
			old := cc.finished
			cc.finished = append(old[max(0, len(old)-maxChanges+1):], finishedChange{c.from, c.Incarnation, c.Number, err})
		}
		cc.sendResponse(c, err)
		return
	}
	if err == nil && len(c.members.Members) == 0 {
		c.members = cc.status.Load().Members
	}
	c.done <- err
}

// sendResponse sends the outcome of c to the requesting node.
func (cc *confChanger) sendResponse(c *confChange, err error) {
	out := changeResponse{incarnation: c.Incarnation, number: c.Number, members: cc.status.Load().Members, err: err}
	cc.net.SendRequest(c.from, out.encode())
}

// expire fails the changes whose deadline has passed or that have waited too long for a leader.
func (cc *confChanger) expire() {
	now := cc.clock.now()
	cc.waiting = slices.DeleteFunc(cc.waiting, func(c *confChange) bool {
		noLeader := !c.tried && cc.raft.leaderWaitExpired(c.queuedAt)
		if now <= c.deadline && !noLeader {
			return false
		}
		rejection := &nodeapi.Unavailable{Reason: nodeapi.NoLeader,
			Detail: "no leader was found in time to change the cluster"}
		if c.tried {
			rejection = &nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown,
				Detail: "the cluster change was not confirmed in time"}
		}
		cc.finishChange(c, rejection)
		return true
	})
}

// step advances the requested changes and, on the leader, proposes automatic ones.
func (cc *confChanger) step() error {
	known := cc.raft.core.SoftState()
	if len(cc.waiting) == 0 &&
		(known.Role != raft.Leader || (len(cc.introducer.received) == 0 && cc.promoteAt > cc.raft.ticks)) {
		return nil
	}
	st := cc.raft.core.Status()
	now := cc.clock.now()
	var failure error
	cc.waiting = slices.DeleteFunc(cc.waiting, func(c *confChange) bool {
		if failure != nil {
			return false
		}
		if !c.tried && now > c.deadline {
			// A process that was paused for a long time may find an outdated request. For example,
			// the node to remove may have joined again.
			cc.finishChange(c, &nodeapi.Unavailable{Reason: nodeapi.NotReady,
				Detail: "the cluster change was not started before its deadline"})
			return true
		}
		finished, err := cc.advanceChange(c, &st)
		switch {
		case !finished:
			failure = err
			return false
		default:
			cc.finishChange(c, err)
			return true
		}
	})
	if failure != nil || known.Role != raft.Leader {
		return failure
	}
	return cc.proposeAutomatic()
}

// advanceChange takes the next step for c. If finished is true, err is the outcome of c. Otherwise
// a non-nil err is an error from the core.
func (cc *confChanger) advanceChange(c *confChange, st *raft.Status) (finished bool, err error) {
	if st.Role == raft.Leader {
		// The node that received the request may not have known that the ledger is protected, so
		// the leader checks again.
		if wait, rejection := cc.authorizeChange(c, st); wait || rejection != nil {
			return rejection != nil, rejection
		}
	}

	switch {
	case st.Role == raft.Leader && c.Op == membership.Transfer:
		return cc.advanceTransfer(c, st)
	case st.Role == raft.Leader && c.Op == membership.Confirm:
		return cc.advanceUpgrade(c, st)
	case st.Role == raft.Leader:
		return cc.advanceMembership(c, st)
	case c.Op == membership.Transfer && c.started:
		// This node started the transfer while it was the leader. The transfer is over once a later
		// term has a leader, even if that is not the requested node.
		if st.Leader != 0 && st.Term > c.startTerm {
			return true, nil
		}
		return false, nil
	case c.Op.IsLeave() && c.NodeID == cc.opts.NodeID && st.Removed:
		// This node has seen its own removal, so it need not wait for a response.
		return true, nil
	case c.from != 0:
		// This node no longer leads. The requester sends the change to the new leader itself.
		return true, errNotLeader
	case c.Op == membership.Transfer && c.NodeID != 0 && st.Leader == c.NodeID:
		// The requested node already leads, so there is nothing to forward.
		return true, nil
	case st.Leader != 0 && cc.raft.ticks >= c.resendAt:
		// Forward the change, and repeat that in case the request or its response is lost. The
		// leader recognizes a duplicate, and does not start the change again.
		if cc.net.SendRequest(st.Leader, c.Encode()) {
			c.resendAt = cc.raft.ticks + uint64(2*cc.opts.ElectionTicks)
			c.tried = true
		}
	}
	return false, nil
}

// authorizeChange rejects a change to a protected ledger if the request had no access key. That
// happens when the receiving node believed the ledger to be unprotected. The change must wait until
// the leader knows whether the ledger is protected. The leader knows once it has applied all
// entries of earlier terms.
func (cc *confChanger) authorizeChange(c *confChange, st *raft.Status) (wait bool, rejection error) {
	switch {
	case c.Keyed || c.authorized || !cc.identity.MayHoldKeys():
		return false, nil
	case cc.applied.term.Load() != st.Term:
		return true, nil
	case cc.ledger.Access().Protected():
		return false, &nodeapi.Unavailable{Reason: nodeapi.NotReady,
			Detail: "the node that received the request did not know yet that the ledger is protected; retry with an access key"}
	}
	c.authorized = true
	return false, nil
}

// advanceTransfer is advanceChange for a leadership transfer, on the leader.
func (cc *confChanger) advanceTransfer(c *confChange, st *raft.Status) (finished bool, err error) {
	m, ok := st.Members.Get(c.NodeID)
	switch {
	case c.NodeID == cc.opts.NodeID:
		// A deposed leader must not report that it leads.
		return cc.confirmOutcome(c, st, nil)
	case c.NodeID == 0 && c.tried && !c.started:
		// The request names no target, and this node has become the leader since it forwarded the
		// request. The leadership has therefore moved, and must not be moved a second time.
		return true, nil
	case c.started && st.Transferee != 0:
		// The transfer is in progress. If it succeeds, advanceChange finishes c on this node as a
		// follower.
		return false, nil
	case c.started:
		// The core has given the transfer up, and this node still leads.
		return true, &nodeapi.ChangeError{Problem: nodeapi.Conflict,
			Reason: "the leadership transfer was aborted: the other node did not take over in time"}
	case c.NodeID == 0 && st.Members.SoleVoter(cc.opts.NodeID):
		return true, &nodeapi.ChangeError{Problem: nodeapi.Conflict,
			Reason: "there is no other voter to transfer leadership to"}
	case c.NodeID != 0 && !ok:
		// A deposed leader's membership may be outdated, so this rejection and the next are
		// confirmed first.
		return cc.confirmOutcome(c, st, membership.Unknown(c.NodeID))
	case c.NodeID != 0 && !st.Members.IsVoter(c.NodeID):
		return cc.confirmOutcome(c, st, &nodeapi.ChangeError{Problem: nodeapi.Conflict,
			Reason: fmt.Sprintf("node %d is a %s and cannot be the leader", c.NodeID, m.Role)})
	case cc.appends.reportedFaults(st)[c.NodeID].Cause == causeStalled:
		// The core cannot tell a stalled disk from a slow one. It would pause writes for seconds
		// before it gives the transfer up.
		return cc.confirmOutcome(c, st, &nodeapi.ChangeError{Problem: nodeapi.Conflict,
			Reason: fmt.Sprintf("node %d cannot append: %s; transfer leadership to another voter", c.NodeID, causeStalled)})
	}

	switch err := cc.raft.core.Transfer(cmp.Or(c.NodeID, cc.chooseSuccessor(st))); {
	case err == nil:
		cc.regions.NoteRequestedTransfer(st.Term)
		c.started, c.tried, c.startTerm = true, true, st.Term
	case errors.Is(err, raft.ErrOverloaded), errors.Is(err, raft.ErrNotLeader): // retried later
	default:
		return true, &nodeapi.ChangeError{Problem: nodeapi.Conflict, Reason: err.Error()}
	}
	return false, nil
}

// chooseSuccessor returns the voter that a stopping or removed leader hands over to, or 0 if there is
// none. A voter in a preferred region comes first, if it can lead.
func (cc *confChanger) chooseSuccessor(st *raft.Status) uint64 {
	preferred := cc.regions.Successor(st)
	isPreferred := func(s successor) bool { return s.id == preferred && s.fitness.canLead() }
	return cmp.Or(cc.memberDisks.pickSuccessor(st, isPreferred).id, cc.memberDisks.bestSuccessor(st).id)
}

// advanceUpgrade is advanceChange for the confirmation of an upgrade, on the leader. It only asks
// the log cleaner to mark the directory. nextLevel then raises the level.
func (cc *confChanger) advanceUpgrade(c *confChange, st *raft.Status) (finished bool, err error) {
	level, wait, err := cc.net.levels().Confirmed(st)
	switch {
	case err != nil && !c.started:
		return true, err
	case err != nil || wait:
		return false, nil
	case level == st.Members.Level:
		return !st.MembersPending, nil
	}
	c.started, c.tried = true, true
	cc.prepareLevel(st.Members, level)
	return false, nil
}

// confirmOutcome is advanceChange for an outcome that follows from the leader's state and needs no
// log entry. A deposed leader may have an outdated state, so c first waits for a linearizable read,
// unless this leader has itself proposed c. The caller derives the outcome again at every step.
func (cc *confChanger) confirmOutcome(c *confChange, st *raft.Status, outcome error) (finished bool, err error) {
	if c.proposedTerm == st.Term {
		return true, outcome
	}
	if c.read == nil {
		c.read = cc.reads.begin(time.Time{}, cc.reads.inbox.wake)
	}
	_, failure, done := c.read.Outcome()
	switch {
	case !done:
		return false, nil
	case failure != nil: // an earlier leader may have carried out c
		return true, &nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown, Detail: "the cluster change could not be confirmed"}
	}
	return true, outcome
}
