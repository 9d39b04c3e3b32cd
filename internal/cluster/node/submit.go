package node

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/timeline"
	"github.com/scribe-ledger/scribe/internal/cluster/writeplan"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// submitter is the caller's side of the write path. It encodes commands, passes them to the raft
// loop and waits for their outcomes. It is safe for concurrent use.
type submitter struct {
	ledger     *ledger.Ledger
	rebuilding *atomic.Bool
	level      *committedLevel
	lifecycle  *lifecycle
	clock      *clusterClock
	health     *health
	queue      *proposalQueue
	inbox      *inbox
	barrier    func(context.Context) error // see Node.Barrier

	planner *writeplan.Planner

	donePool sync.Pool // done channels of resolved proposals, which have no sender left
}

// submitFresh submits one of the node's own proposals, and prepares and submits it again as long
// as its lookups or its index rows turn out to be stale. A stale command
// appends nothing.
func (s *submitter) submitFresh(ctx context.Context, prepare func() (*proposal, error)) (ledger.Receipt, error) {
	for {
		p, err := prepare()
		if err != nil {
			return ledger.Receipt{}, err
		}
		result, err := s.submit(ctx, p)
		if err != nil {
			return ledger.Receipt{}, err
		}
		if !errors.Is(result.Err, ledger.ErrStaleLookups) {
			return result.Receipt, result.Err
		}
		// On a follower, the leader's response can arrive before the command is applied locally.
		if err := s.barrier(ctx); err != nil {
			return ledger.Receipt{}, err
		}
	}
}

// submit enqueues p and waits for its outcome.
func (s *submitter) submit(ctx context.Context, p *proposal) (ledger.Result, error) {
	s.awaitAdmission(ctx, p)
	if err := s.enqueue(p); err != nil {
		return ledger.Result{}, err
	}
	defer timeline.Begin(ctx, timeline.Commit).End()
	return s.awaitOutcome(ctx, p)
}

// setDeadline sets the deadline of p, unless that is zero.
func (s *submitter) setDeadline(p *proposal, deadline time.Time) {
	if !deadline.IsZero() {
		p.deadline = s.clock.deadlineOf(deadline)
	}
}

// begin enqueues p without waiting for its outcome. A zero deadline means no deadline.
func (s *submitter) begin(p *proposal, deadline time.Time) *Pending {
	s.setDeadline(p, deadline)
	err := s.enqueue(p)
	return &Pending{write: p, done: err != nil, err: err}
}

// awaitAdmission sets the deadline of the proposals and waits until the node is ready for them.
func (s *submitter) awaitAdmission(ctx context.Context, proposals ...*proposal) {
	if s.lifecycle.err() == nil {
		s.health.awaitReady(ctx)
	}
	deadline, _ := ctx.Deadline()
	size := 0
	for _, p := range proposals {
		s.setDeadline(p, deadline)
		size += len(p.data)
	}
	s.applyBackpressure(ctx, size)
}

// A write of at least largeWriteBytes waits up to maxFlushWait for the flusher.
const (
	largeWriteBytes = 1 << 20
	maxFlushWait    = 5 * time.Second
)

// applyBackpressure delays the caller while the ledger's flusher is behind. The caller has nothing
// queued yet, so the raft loop and other clients are not delayed.
//
// A few large writes can fill the memtables despite one delay each, and all writes would then be blocked.
// A large write therefore waits until the flusher has caught up.
func (s *submitter) applyBackpressure(ctx context.Context, bytes int) {
	d := s.ledger.WriteDelay(bytes)
	if d == 0 {
		return
	}
	defer timeline.Begin(ctx, timeline.Backpressure).End()
	timeout := maxFlushWait
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(deadline)/2)
	}
	for began := time.Now(); d > 0; d = s.ledger.WriteDelay(bytes) {
		select {
		case <-time.After(d):
		case <-ctx.Done(): // the caller checks ctx itself
			return
		case <-s.lifecycle.ended:
			return
		}
		if bytes < largeWriteBytes || !s.ledger.IsFlushing() || time.Since(began) >= timeout {
			return
		}
	}
}

// enqueue passes the proposals to the raft loop. If the queue is full, it rejects all of them. Any
// error is a *nodeapi.Unavailable.
func (s *submitter) enqueue(proposals ...*proposal) error {
	if obstacle := s.health.obstacle(); obstacle != "" {
		return &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "this node cannot accept writes: " + obstacle}
	}
	for i, p := range proposals {
		if rejection := s.queue.reserve(p); rejection != nil {
			s.queue.release(proposals[:i]...)
			return rejection
		}
	}
	s.inbox.addProposals(proposals...)
	s.inbox.wake()
	return nil
}

// awaitOutcome waits for the outcome of an enqueued proposal, and then recycles its channel.
func (s *submitter) awaitOutcome(ctx context.Context, p *proposal) (ledger.Result, error) {
	done := p.done // Reading p after the wait would miss the CPU's cache.
	select {
	case o := <-done:
		s.donePool.Put(done)
		return o.result, o.err
	case <-ctx.Done():
		return p.abandon("the write was not confirmed in time")
	case <-s.lifecycle.ended:
		return p.abandon("the node stopped before the write was confirmed")
	}
}

// abandon stops waiting for p. The outcome is "not applied" if p had not been proposed yet, and
// unknown otherwise.
func (p *proposal) abandon(reason string) (ledger.Result, error) {
	if p.state.CompareAndSwap(proposalQueued, proposalWithdrawn) {
		return ledger.Result{}, &nodeapi.Unavailable{Reason: nodeapi.Overloaded,
			Detail: reason + "; it was not proposed"}
	}
	select {
	case o := <-p.done: // resolved concurrently
		return o.result, o.err
	default:
		return ledger.Result{}, &nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown, Detail: reason}
	}
}
