package node

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/timeline"
	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// Barrier returns once the local state reflects every write that was acknowledged before the call.
// It uses ReadIndex (Raft paper §8), or returns immediately if this node is the only member. Any
// error is a *nodeapi.Unavailable.
func (n *Node) Barrier(ctx context.Context) error { return n.reads.barrier(ctx) }

// A readRequest is a linearizable read that is waiting for its read index.
type readRequest struct {
	done     chan error // capacity 1
	deadline instant    // when the raft loop times it out; 0 means never
	queuedAt uint64     // the tick at which the raft loop received it
	notify   func()     // called after the send to done; may be nil
	asOf     *readTime  // nil unless the read needs a time closed; see readtime.go
}

func newReadRequest() *readRequest { return &readRequest{done: make(chan error, 1)} }

// A readRound holds the reads that share one ReadIndex request.
type readRound struct {
	context uint64
	reads   []*readRequest
}

// readIndexer implements linearizable reads. Callers enqueue reads through the inbox, the raft loop
// obtains a read index for them, and the apply loop releases them once that index is applied.
type readIndexer struct {
	opts      *Options
	applied   *appliedPosition
	failover  *failover.Agent
	lifecycle *lifecycle
	raft      *raftState
	clock     *clusterClock
	health    *health
	inbox     *inbox
	times     *timeCloser
	level     *committedLevel

	// Shared by all goroutines.
	count    atomic.Int64 // unresolved reads; bounded by Options.MaxQueue
	waiting  readWaiters
	donePool sync.Pool // done channels of resolved reads, which have no sender left
	// isRoundInFlight indicates that this node leads and waits for a heartbeat round. The end of that
	// round wakes the raft loop, and the next one cannot start earlier, so a new read need not wake it.
	isRoundInFlight atomic.Bool

	// Owned by the raft loop.
	pending     []*readRequest // not requested yet, for lack of a leader, capacity or a closed time
	inFlight    []readRound    // sorted by context
	lastContext uint64
	lostUnder   raft.SoftState // the leader and term when a read index was last lost
	lostAt      uint64         // the tick at which that happened
	firstRead   *readRequest   // the node's own read, which makes it ready
}

// barrier implements [Node.Barrier].
func (ri *readIndexer) barrier(ctx context.Context) error {
	if ri.health.canReadLocally() {
		return nil
	}
	return ri.await(ctx, new(readRequest))
}

// await passes r to the raft loop and waits until it is resolved.
func (ri *readIndexer) await(ctx context.Context, r *readRequest) error {
	defer timeline.Begin(ctx, timeline.ReadBarrier).End()
	if ri.lifecycle.err() == nil {
		ri.health.awaitReady(ctx)
	}
	if r.done, _ = ri.donePool.Get().(chan error); r.done == nil {
		r.done = make(chan error, 1)
	}
	if at, ok := ctx.Deadline(); ok {
		r.deadline = ri.clock.deadlineOf(at)
	}
	if err := ri.enqueue(r); err != nil {
		return err
	}
	select {
	case err := <-r.done:
		ri.donePool.Put(r.done)
		return err
	case <-ctx.Done():
		return &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "the read could not be confirmed in time"}
	case <-ri.lifecycle.ended:
		return &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "the node has stopped"}
	}
}

// begin starts a read without waiting for it. If notify is not nil, it is called when an enqueued
// read is resolved.
func (ri *readIndexer) begin(deadline time.Time, notify func()) *Pending {
	if ri.health.canReadLocally() {
		return &Pending{done: true}
	}
	r := newReadRequest()
	r.notify = notify
	return ri.beginRequest(r, deadline)
}

// beginRequest passes r to the raft loop without waiting for it.
func (ri *readIndexer) beginRequest(r *readRequest, deadline time.Time) *Pending {
	out := &Pending{read: r}
	if !deadline.IsZero() {
		out.read.deadline = ri.clock.deadlineOf(deadline)
	}
	out.err = ri.enqueue(out.read)
	out.done = out.err != nil
	return out
}

// beginPolled is like begin, but returns a function that polls the outcome. It implements
// signer.Host.Confirm.
func (ri *readIndexer) beginPolled(deadline time.Time, notify func()) func() (error, bool) {
	p := ri.begin(deadline, notify)
	return func() (error, bool) {
		_, err, done := p.Outcome()
		return err, done
	}
}

// enqueue passes r to the raft loop, unless too many reads are waiting. Any error is a
// *nodeapi.Unavailable.
func (ri *readIndexer) enqueue(r *readRequest) error {
	if obstacle := ri.health.obstacle(); obstacle != "" {
		return &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "this node cannot serve reads: " + obstacle}
	}
	if ri.count.Add(1) > int64(ri.opts.MaxQueue) {
		ri.count.Add(-1)
		return &nodeapi.Unavailable{Reason: nodeapi.Overloaded, Detail: "too many reads are pending"}
	}
	ri.inbox.addRead(r)
	if !ri.isRoundInFlight.Load() {
		ri.inbox.wake()
	}
	return nil
}

// push appends reads from the inbox.
func (ri *readIndexer) push(reads []*readRequest) {
	for _, r := range reads {
		r.queuedAt = ri.raft.ticks
	}
	ri.pending = append(ri.pending, reads...)
}

// checkCaughtUp issues a read on the node's own behalf. When that read completes, the node has
// caught up with a leader and becomes ready.
func (ri *readIndexer) checkCaughtUp() {
	switch {
	case ri.lifecycle.caughtUp.Load() || ri.raft.soft.Leader == 0:
		return
	case ri.firstRead == nil:
		ri.firstRead = newReadRequest()
		ri.count.Add(1)
		ri.push([]*readRequest{ri.firstRead})
		return
	}
	select {
	case err := <-ri.firstRead.done:
		ri.firstRead = nil // after an error, the next turn retries
		if err == nil {
			ri.health.setReady()
		}
	default:
	}
}

// requestReadIndex requests one read index for all pending reads. They stay pending if there is no
// leader, if the core is full, while their time is open, or while the cluster is below the floor.
func (ri *readIndexer) requestReadIndex() error {
	if ri.level.isBelowFloor() {
		return nil
	}
	if len(ri.pending) == 0 || (ri.lostAt == ri.raft.ticks && ri.lostUnder == ri.raft.core.SoftState()) {
		return nil // a leader that just failed to confirm a read would fail again
	}
	if ri.failover.Unleased() {
		if _, rejection := ri.failover.Admit(); rejection != nil {
			ri.rejectPending(rejection)
		}
		return nil
	}
	ready, held := ri.times.splitReads(ri.pending)
	if len(ready) == 0 {
		return nil
	}
	err := ri.raft.core.ReadIndex(ri.lastContext + 1)
	switch {
	case err == nil:
		ri.lastContext++
		ri.inFlight = append(ri.inFlight, readRound{ri.lastContext, ready})
		ri.pending = held
		ri.isRoundInFlight.Store(ri.raft.core.SoftState().Role == raft.Leader)
		return nil
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrOverloaded):
		return nil
	}
	return err
}

// handleCloseTime handles a closeTimeMessage.
func (ri *readIndexer) handleCloseTime(from uint64, payload []byte) error {
	return ri.times.handleMessage(from, payload, ri.pending)
}

// handleReadState handles a read index from the core. The reads that requested s now wait until
// that index is applied. If the confirmation was lost, the reads are queued again.
func (ri *readIndexer) handleReadState(s raft.ReadState) {
	i, ok := slices.BinarySearchFunc(ri.inFlight, s.Context, func(a readRound, context uint64) int {
		return cmp.Compare(a.context, context)
	})
	if !ok {
		return
	}
	group := ri.inFlight[i].reads
	ri.inFlight = slices.Delete(ri.inFlight, i, i+1)
	if len(ri.inFlight) == 0 && ri.isRoundInFlight.Swap(false) {
		ri.inbox.wake() // for reads that have arrived since this turn took the inbox
	}

	switch {
	case s.Lost:
		ri.pending = append(ri.pending, group...)
		ri.lostUnder, ri.lostAt = ri.raft.core.SoftState(), ri.raft.ticks
	case ri.waiting.add(s.Index, group, ri.applied):
		ri.resolve(group, nil)
	}
}

// releaseThrough resolves the confirmed reads whose index is at most applied. The apply loop calls
// it.
func (ri *readIndexer) releaseThrough(applied uint64) { ri.resolve(ri.waiting.release(applied), nil) }

// rejectPending rejects the reads that have not requested a read index yet.
func (ri *readIndexer) rejectPending(rejection *nodeapi.Unavailable) {
	ri.resolve(ri.pending, rejection)
	ri.pending = nil
}

// rejectConfirmed rejects the reads that wait for the apply loop.
func (ri *readIndexer) rejectConfirmed(rejection *nodeapi.Unavailable) {
	ri.resolve(ri.waiting.release(math.MaxUint64), rejection)
}

// resolve completes a group of reads with err.
func (ri *readIndexer) resolve(group []*readRequest, err error) {
	ri.count.Add(-int64(len(group)))
	for _, r := range group {
		r.done <- err
		if r.notify != nil {
			r.notify()
		}
	}
}

// expire rejects the reads whose deadline has passed or that have waited too long for a leader.
func (ri *readIndexer) expire(now instant) {
	expired := func(r *readRequest) bool {
		if r.deadline == 0 || now <= r.deadline {
			return false
		}
		ri.resolve([]*readRequest{r},
			&nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "the read could not be confirmed in time"})
		return true
	}
	// A leader without a failover lease does not confirm reads, so fail a read that has waited
	// longer than the lease.
	unconfirmed := func(r *readRequest) bool {
		if lease := ri.opts.Failover.FenceAfter; lease == 0 ||
			time.Duration(ri.raft.ticks-r.queuedAt)*ri.opts.Heartbeat <= lease {
			return expired(r)
		}
		ri.resolve([]*readRequest{r}, &nodeapi.Unavailable{Reason: nodeapi.NotReady,
			Detail: "the read was not confirmed within regions.fence_after"})
		return true
	}
	for i := range ri.inFlight {
		ri.inFlight[i].reads = slices.DeleteFunc(ri.inFlight[i].reads, unconfirmed)
	}
	ri.waiting.filter(expired)
	ri.pending = slices.DeleteFunc(ri.pending, func(r *readRequest) bool {
		if expired(r) {
			return true
		}
		if !ri.raft.leaderWaitExpired(r.queuedAt) {
			return false
		}
		ri.resolve([]*readRequest{r}, &nodeapi.Unavailable{Reason: nodeapi.NoLeader,
			Detail: "no leader was found in time to confirm the read"})
		return true
	})
}

// readWaiters holds confirmed reads until their index is applied. It is safe for concurrent use.
type readWaiters struct {
	mu     sync.Mutex
	groups []readGroup
}

type readGroup struct {
	index uint64
	reads []*readRequest
}

// add registers reads to wait for index. If index is already applied, it returns true instead.
func (w *readWaiters) add(index uint64, reads []*readRequest, applied *appliedPosition) (isApplied bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	// Checking under the lock ensures that release sees the group for any entry that is applied
	// later.
	if applied.index.Load() >= index {
		return true
	}
	w.groups = append(w.groups, readGroup{index, reads})
	return false
}

// release removes and returns the reads whose index is at most applied.
func (w *readWaiters) release(applied uint64) (released []*readRequest) {
	w.mu.Lock()
	defer w.mu.Unlock()
	kept := w.groups[:0]
	for _, g := range w.groups {
		if g.index <= applied {
			released = append(released, g.reads...)
		} else {
			kept = append(kept, g)
		}
	}
	clear(w.groups[len(kept):])
	w.groups = kept
	return released
}

// filter removes the reads for which drop returns true. drop must resolve them.
func (w *readWaiters) filter(drop func(*readRequest) bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for i := range w.groups {
		w.groups[i].reads = slices.DeleteFunc(w.groups[i].reads, drop)
	}
}
