package node

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

const (
	// maxForwardWait is how long a forwarded write without a deadline waits for its response.
	maxForwardWait = 30 * time.Second

	// largeBatchBit is set in the incarnation of a large batch. A large batch can be overtaken by
	// more small batches than fit in a deduplication window, so large batches get a window of their
	// own.
	largeBatchBit = 1

	// localApplyTimeouts is how many election timeouts a confirmed write waits to be applied
	// locally. A node that lags by more than that acknowledges the write anyway if it has a leader,
	// because the other members have the write.
	localApplyTimeouts = 3
)

// forwarder sends a follower's writes to the leader. It runs on the raft loop.
//
// Each batch is addressed to the leader of one specific term. That leader proposes a batch only on
// its first arrival, and sends a response for each write. It never forwards a batch again, so
// batches cannot loop. Writes that the leader definitely did not propose are queued again for the
// next leader. Without a response the outcome is unknown, and the write is not resent.
//
// A follower acknowledges a confirmed write only after it has applied the write itself. A client
// can therefore read its own writes on the same node, even if that node loses contact with all
// other members at that moment.
type forwarder struct {
	opts     *Options
	ledger   *ledger.Ledger
	metrics  *metrics
	net      *peerNetwork
	raft     *raftState
	clock    *clusterClock
	failover *failover.Agent
	health   *health
	queue    *proposalQueue

	// The remaining fields are owned by the raft loop.
	lastID        uint64       // the ID of the last batch sent
	inFlight      []*sentBatch // sorted by ID; Options.MaxQueue bounds their writes
	awaitingApply []confirmedWrite
	deposed       raft.SoftState // a leader that has reported that it no longer leads in its term
	// sendFailedAt is the last tick at which the connection had no capacity for a large batch, and
	// buffer is the memory that the batch was encoded into. Encoding a large batch is slow,
	// especially into new memory.
	sendFailedAt uint64
	buffer       []byte
}

// A sentBatch is a forwarded batch with outstanding responses.
type sentBatch struct {
	id     uint64
	to     raft.SoftState // the leader and term that it was sent to
	batch  []*proposal    // an element is nil once it is resolved
	left   int            // the number of unresolved writes
	stale  int            // ticks since the leader or term changed, or the connection broke
	broken bool           // a connection to the leader broke; the batch or its response may be lost
}

// A confirmedWrite is a write that the leader has confirmed and this node has not applied yet.
type confirmedWrite struct {
	p       *proposal
	outcome outcome
	since   uint64 // the tick of the confirmation, or the last tick without a leader
	expired bool   // it no longer waits to be applied
}

// forwardPending sends the pending writes to the leader.
func (fw *forwarder) forwardPending(to raft.SoftState) {
	if to == fw.deposed {
		return
	}
	for len(fw.queue.pending) > 0 {
		count, _, _ := fw.queue.nextBatch(math.MaxInt64) // the leader admits the rows
		batch := claim(fw.queue.pending[:count])
		if len(batch) > 0 && !fw.sendBatch(to, batch) {
			unclaim(batch)
			return // the connection is full; the next turn retries
		}
		for _, p := range fw.queue.pending[:count] {
			if p.state.Load() == proposalWithdrawn {
				fw.queue.release(p)
			}
		}
		fw.queue.removeFirst(count)
	}
}

// sendBatch sends batch to the leader, with the time that remains for each write. It reports
// whether the batch was sent.
func (fw *forwarder) sendBatch(to raft.SoftState, batch []*proposal) bool {
	now := fw.clock.now()
	f := forwardBatch{term: to.Term, incarnation: fw.raft.incarnation, id: fw.lastID + 1}
	for _, p := range batch {
		if p.deadline == 0 {
			p.deadline = now + instant(maxForwardWait)
		}
		left := (p.deadline - now + instant(time.Millisecond) - 1) / instant(time.Millisecond)
		f.commands = append(f.commands, forwardCommand{
			remainingMillis: uint32(min(max(left, 1), math.MaxUint32)),
			isProven:        p.isProven,
			data:            p.data,
		})
	}
	large := f.size() >= raft.LargeBytes
	if large {
		if fw.sendFailedAt == fw.raft.ticks && fw.buffer != nil {
			return false
		}
		f.incarnation |= largeBatchBit
	}
	payload := f.append(fw.buffer[:0])
	fw.buffer = nil
	if !fw.net.SendRequest(to.Leader, payload) {
		if large {
			fw.sendFailedAt, fw.buffer = fw.raft.ticks, payload
		}
		return false
	}
	fw.lastID++
	fw.inFlight = append(fw.inFlight, &sentBatch{id: f.id, to: to, batch: batch, left: len(batch)})
	fw.metrics.forwarded.Add(float64(len(batch)))
	return true
}

// handleResponses resolves the forwarded writes that the leader's responses refer to.
func (fw *forwarder) handleResponses(from uint64, payload []byte) error {
	incarnation, responses, err := parseForwardResponses(payload)
	if err != nil {
		return err
	}
	if incarnation&^largeBatchBit != fw.raft.incarnation {
		return nil
	}
	var returned []*proposal
	for i := range responses {
		r := &responses[i]
		p, to := fw.removeWrite(from, r.id, r.ordinal)
		switch {
		case p == nil: // timed out or already resolved
		case r.err == errNotLeader && p.chained:
			fw.confirmWrite(p, brokenChain())
			fw.deposed = to
		case r.err == errNotLeader:
			returned = append(returned, p)
			fw.deposed = to
		default:
			fw.confirmWrite(p, outcome{r.result, r.err})
		}
	}
	unclaim(returned)
	fw.queue.pending = append(returned, fw.queue.pending...)
	fw.dropCompleted()
	return nil
}

// removeWrite removes and returns the write that a response refers to, and the leader that it was
// sent to. The write is nil if it is no longer awaited.
func (fw *forwarder) removeWrite(from, id uint64, ordinal uint32) (*proposal, raft.SoftState) {
	i, ok := slices.BinarySearchFunc(fw.inFlight, id,
		func(s *sentBatch, id uint64) int { return cmp.Compare(s.id, id) })
	if !ok || fw.inFlight[i].to.Leader != from || uint64(ordinal) >= uint64(len(fw.inFlight[i].batch)) {
		return nil, raft.SoftState{}
	}
	s := fw.inFlight[i]
	p := s.batch[ordinal]
	if p != nil {
		s.batch[ordinal] = nil
		s.left--
	}
	return p, s.to
}

// dropCompleted removes the batches whose writes are all resolved.
func (fw *forwarder) dropCompleted() {
	fw.inFlight = slices.DeleteFunc(fw.inFlight, func(s *sentBatch) bool { return s.left == 0 })
}

// markBroken marks the batches sent to peers whose connection broke. A response may still arrive on
// the connection in the other direction.
func (fw *forwarder) markBroken(peers []uint64) {
	for _, s := range fw.inFlight {
		s.broken = s.broken || slices.Contains(peers, s.to.Leader)
	}
}

// expireInFlight completes overdue forwarded writes with an unknown outcome. A write is overdue if
// its deadline has passed. It is also overdue if no response arrives soon after a leader change or
// a broken connection.
func (fw *forwarder) expireInFlight(now instant) {
	known := fw.raft.core.SoftState()
	for _, s := range fw.inFlight {
		replaced := fw.health.removed.Load() ||
			(known.Leader != 0 && (s.to.Leader != known.Leader || s.to.Term != known.Term))
		if replaced || s.broken {
			s.stale++
		}
		for i, p := range s.batch {
			var reason string
			switch {
			case p == nil:
				continue
			case p.isExpired(now):
				reason = "the write was not confirmed in time"
			case s.stale > fw.opts.ElectionTicks && !replaced:
				reason = "the connection to the leader broke before it responded"
			case s.stale > fw.opts.ElectionTicks:
				reason = "the leader that received the write was replaced before it responded"
			default:
				continue
			}
			s.batch[i] = nil
			s.left--
			fw.queue.release(p)
			p.resolve(outcome{err: &nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown, Detail: reason}})
		}
	}
	fw.dropCompleted()
}

// isAppliedLocally reports whether this node has applied the write that o describes. It also
// returns true on a node with a fault, such as a removed node. Such a node may receive no more
// entries, but it serves no reads either, so it cannot contradict the acknowledgement.
func (fw *forwarder) isAppliedLocally(o outcome) bool {
	r := &o.result.Receipt
	return o.err != nil || o.result.Err != nil || r.FirstSeq+r.Count <= fw.ledger.NextSeq() || fw.health.fault().Message != ""
}

// confirmWrite completes p with the leader's outcome. If this node has not applied the write yet,
// completion is delayed until it has.
func (fw *forwarder) confirmWrite(p *proposal, o outcome) {
	if fw.isAppliedLocally(o) {
		fw.completeWrite(p, o)
		return
	}
	fw.awaitingApply = append(fw.awaitingApply, confirmedWrite{p: p, outcome: o, since: fw.raft.ticks})
}

// completeWrite gives the client of p the leader's outcome, unless this node has heard of a recovery.
func (fw *forwarder) completeWrite(p *proposal, o outcome) {
	if o.err == nil {
		o.err = fw.failover.WithheldByRecovery()
	}
	fw.queue.release(p)
	p.resolve(o)
}

// resolveApplied resolves the confirmed writes that have been applied locally or have expired.
func (fw *forwarder) resolveApplied() {
	all := fw.awaitingApply
	kept := all[:0]
	for _, w := range all {
		if w.expired || fw.isAppliedLocally(w.outcome) {
			fw.completeWrite(w.p, w.outcome)
		} else {
			kept = append(kept, w)
		}
	}
	clear(all[len(kept):])
	fw.awaitingApply = kept
}

// expireAwaitingApply completes writes that the leader confirmed but this node did not apply before
// their deadline. Without a leader, it is unknown whether any member still has those writes.
func (fw *forwarder) expireAwaitingApply(now instant) {
	hasLeader := fw.raft.core.SoftState().Leader != 0
	for i := range fw.awaitingApply {
		w := &fw.awaitingApply[i]
		switch {
		case hasLeader && fw.raft.ticks-w.since > uint64(localApplyTimeouts*fw.opts.ElectionTicks):
			w.expired = true
		case w.p.isExpired(now):
			w.expired = true
			w.outcome = outcome{err: &nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown,
				Detail: "the leader confirmed the write but was lost before it replicated the write to this node"}}
		case !hasLeader:
			w.since = fw.raft.ticks
		}
	}
	fw.resolveApplied()
}
