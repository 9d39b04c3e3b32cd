package node

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/catchup"
	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// readyLag is the maximum number of committed but unapplied entries on a node that is ready.
const readyLag = 1024

// startGrace is how long a request waits for a newly started node to catch up.
const startGrace = 2 * time.Second

// health decides whether the node can serve requests. It is safe for concurrent use.
type health struct {
	opts       *Options
	status     *atomic.Pointer[raft.Status]
	applied    *appliedPosition
	rebuilding *atomic.Bool
	copier     *catchup.Copier
	failover   *failover.Agent
	lifecycle  *lifecycle
	clock      *clusterClock
	level      *committedLevel
	onReady    func() // called when the node first becomes ready

	removed    atomic.Bool            // this node is no longer a member
	rejection  atomic.Pointer[string] // why the cluster rejects this node; nil if it does not
	isBypassed atomic.Bool            // its disk has stalled, and a healthy majority serves without it
	// isOutOfMemory indicates that the apply loop has stopped, because the member cannot flush and
	// its memtables are at their limit.
	isOutOfMemory atomic.Bool
	// floorFault is why the cluster stays below identity.Floor, or nil. See floorMonitor.
	floorFault atomic.Pointer[condition.Report]

	localReadsMu sync.Mutex  // held while localReads is computed
	localReads   atomic.Bool // reads of the applied state are linearizable without ReadIndex
}

// fault returns the reason why this node cannot serve requests, or the zero Report if it can.
func (h *health) fault() condition.Report {
	if err := h.lifecycle.err(); err != nil {
		return condition.Report{Code: condition.Of(err, condition.Other), Message: err.Error()}
	}
	if fault := h.failover.Fault(); fault.Code != "" {
		return fault
	}
	if other, mustStop := h.failover.OtherLedger(); mustStop {
		return other
	}
	if h.removed.Load() {
		return condition.Report{Code: condition.Rejected, Message: "this node was removed from the cluster"}
	}
	if reason := h.rejection.Load(); reason != nil {
		return condition.Report{Code: condition.Rejected, Message: "the cluster refuses this node: " + *reason}
	}
	if h.rebuilding.Load() {
		return condition.Report{Code: condition.Corrupt, Message: "rebuilding from peers: " + h.copier.Progress()}
	}
	if fault := h.floorFault.Load(); fault != nil && h.level.isBelowFloor() {
		return *fault
	}
	return condition.Report{}
}

// obstacle returns the reason why this node rejects writes and linearizable reads, or "".
func (h *health) obstacle() string {
	switch fault := h.fault().Message; {
	case fault != "":
		return fault
	case h.isBypassed.Load():
		return bypassedReason
	case h.isOutOfMemory.Load():
		return outOfMemoryReason
	}
	return ""
}

// checkDaemonsAvailable returns a *nodeapi.Unavailable if the signer and the tier daemon are not
// running because the node is halted, is rebuilding, is bypassed, has failed or cannot reach the
// floor.
func (h *health) checkDaemonsAvailable() error {
	switch {
	case h.failover.Halted():
		return &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: h.failover.Fault().Message}
	case h.rebuilding.Load():
		return &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "this node is rebuilding its state"}
	case h.lifecycle.err() != nil:
		return &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "this node has failed"}
	case h.isBypassed.Load():
		return &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "this node is behind: " + bypassedReason}
	}
	if fault := h.floorFault.Load(); fault != nil && h.level.isBelowFloor() {
		return &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: fault.Message}
	}
	return nil
}

// setRejected records that the cluster does not accept this node as a member.
func (h *health) setRejected(reason string) {
	if was := h.rejection.Load(); was == nil || *was != reason {
		h.rejection.Store(&reason)
		h.opts.Logger.Error("the cluster refuses this node: " + reason)
	}
}

// setReady records that the node has caught up for the first time.
func (h *health) setReady() {
	if !h.lifecycle.caughtUp.Swap(true) {
		h.clock.inheritAges()
		close(h.lifecycle.ready)
		h.onReady()
	}
}

// isReady reports whether the node has caught up since it started and can still serve requests.
func (h *health) isReady() bool {
	if h.canReadLocally() {
		return !h.failover.Halted() && !h.isOutOfMemory.Load()
	}
	st := h.status.Load()
	applied := h.applied.index.Load()
	return h.lifecycle.caughtUp.Load() && st.Leader != 0 && st.Commit <= applied+readyLag && h.obstacle() == ""
}

// awaitReady gives a newly started node up to startGrace to find its leader. It does not report
// whether a leader was found. The caller learns that from its next operation.
func (h *health) awaitReady(ctx context.Context) {
	h.awaitReadyFor(ctx, startGrace)
}

// awaitReadyFor is like awaitReady, but waits for at most grace.
func (h *health) awaitReadyFor(ctx context.Context, grace time.Duration) {
	select {
	case <-h.lifecycle.ready:
		return
	default:
	}
	if h.failover.Halted() {
		return
	}
	timer := time.NewTimer(grace)
	defer timer.Stop()
	select {
	case <-h.lifecycle.ready:
	case <-ctx.Done():
	case <-h.lifecycle.ended:
	case <-timer.C:
	}
}

// updateLocalReads recomputes whether the applied state can be read without ReadIndex.
//
// Three conditions must hold. This node is the only member. It has applied the entry that made it
// the only member. It has applied an entry of its own term, and therefore all earlier entries.
// Every acknowledged write is then visible, because writes are acknowledged after they are applied.
// Local reads are not safe with a learner, because the learner may have applied and served a
// committed entry that this node has not applied yet.
func (h *health) updateLocalReads() {
	h.localReadsMu.Lock()
	defer h.localReadsMu.Unlock()
	st := h.status.Load()
	safe := st.Role == raft.Leader && len(st.Members.Members) == 1 && st.Members.SoleVoter(st.ID) &&
		h.applied.index.Load() >= st.MembersIndex && h.applied.term.Load() == st.Term && h.lifecycle.err() == nil
	h.localReads.Store(safe && !h.level.isBelowFloor())
	if h.canReadLocally() {
		h.setReady()
	}
}

// canReadLocally reports whether a linearizable read needs no ReadIndex. It asks for another ledger
// each time, so that reads stop at the moment when the node reports one.
func (h *health) canReadLocally() bool {
	_, mustStop := h.failover.OtherLedger()
	return h.localReads.Load() && !mustStop
}
