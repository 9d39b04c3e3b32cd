package node

import (
	"fmt"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

const (
	// maxBatchProposals and maxBatchBytes limit a batch that is proposed or forwarded.
	maxBatchProposals = 1024
	maxBatchBytes     = 8 << 20
)

// proposalQueue holds the proposals that the raft loop has taken from the inbox but cannot propose
// yet. They are waiting for capacity in the core, for a leader, or for the connection to the
// leader.
//
// It also enforces Options.MaxQueue and Options.MaxQueueBytes. These limits cover the pending
// proposals, those in the inbox, and those that were forwarded and have no response yet.
type proposalQueue struct {
	opts *Options
	raft *raftState

	// The number and size of the proposals that count toward the limits. Any goroutine may update
	// them, through reserve and release.
	count atomic.Int64
	bytes atomic.Int64

	pending []*proposal // in arrival order; owned by the raft loop
}

// reserve counts p toward the queue limits, or returns an error if the queue is full.
func (q *proposalQueue) reserve(p *proposal) *nodeapi.Unavailable {
	size := int64(len(p.data))
	count, bytes := q.count.Add(1), q.bytes.Add(size)
	if count <= int64(q.opts.MaxQueue) && (bytes <= q.opts.MaxQueueBytes || bytes == size) {
		return nil
	}
	q.release(p)
	return &nodeapi.Unavailable{Reason: nodeapi.Overloaded,
		Detail: fmt.Sprintf("the write queue is full, with %d writes of %d bytes", count-1, bytes-size)}
}

// release reverts reserve.
func (q *proposalQueue) release(proposals ...*proposal) {
	size := 0
	for _, p := range proposals {
		size += len(p.data)
	}
	q.count.Add(-int64(len(proposals)))
	q.bytes.Add(-int64(size))
}

// push appends proposals from the inbox.
func (q *proposalQueue) push(proposals []*proposal) {
	for _, p := range proposals {
		p.queuedAt = q.raft.ticks
	}
	q.pending = append(q.pending, proposals...)
}

// nextBatch returns the number, total size and row memory of the pending proposals that form the
// next batch. Only its first chain can exceed rowCapacity.
func (q *proposalQueue) nextBatch(rowCapacity int64) (count, size int, rows int64) {
	for count < len(q.pending) {
		more, bytes, moreRows := firstChain(q.pending[count:])
		if count > 0 && (count+more > maxBatchProposals || size+bytes > maxBatchBytes || (moreRows > 0 && rows+moreRows > rowCapacity)) {
			break
		}
		count, size, rows = count+more, size+bytes, rows+moreRows
	}
	return count, size, rows
}

// releaseFirst removes and releases the first count pending proposals after they have been
// proposed.
func (q *proposalQueue) releaseFirst(count int) {
	q.release(q.pending[:count]...)
	q.removeFirst(count)
}

// removeFirst removes the first count pending proposals without releasing them.
func (q *proposalQueue) removeFirst(count int) {
	left := copy(q.pending, q.pending[count:])
	clear(q.pending[left:])
	q.pending = q.pending[:left]
}

// filter removes and releases the pending proposals for which keep returns false. keep must resolve
// each proposal that it rejects.
func (q *proposalQueue) filter(keep func(*proposal) bool) {
	kept := q.pending[:0]
	for _, p := range q.pending {
		if keep(p) {
			kept = append(kept, p)
		} else {
			q.release(p)
		}
	}
	clear(q.pending[len(kept):])
	q.pending = kept
}

// rejectAll rejects all pending proposals.
func (q *proposalQueue) rejectAll(rejection *nodeapi.Unavailable) {
	q.filter(func(p *proposal) bool {
		p.resolve(outcome{err: rejection})
		return false
	})
}

// returnForwarded sends forwarded proposals back to their senders when this node is no longer the
// leader.
func (q *proposalQueue) returnForwarded() {
	q.filter(func(p *proposal) bool {
		if p.remote == nil {
			return true
		}
		p.resolve(outcome{err: errNotLeader})
		return false
	})
}

// expire rejects the pending proposals whose deadline has passed or that have waited too long for a
// leader.
func (q *proposalQueue) expire(now instant) {
	q.filter(func(p *proposal) bool {
		var rejection *nodeapi.Unavailable
		switch {
		case p.state.Load() == proposalWithdrawn:
			return false
		case p.isExpired(now) && q.raft.soft.Leader == 0:
			rejection = &nodeapi.Unavailable{Reason: nodeapi.NoLeader,
				Detail: "no leader is known; the write was not proposed"}
		case p.isExpired(now):
			rejection = &nodeapi.Unavailable{Reason: nodeapi.Overloaded,
				Detail: "the write timed out in the queue and was not proposed"}
		case q.raft.leaderWaitExpired(p.queuedAt):
			rejection = &nodeapi.Unavailable{Reason: nodeapi.NoLeader,
				Detail: "no leader was found in time; the write was not proposed"}
		default:
			return true
		}
		if p.state.CompareAndSwap(proposalQueued, proposalWithdrawn) {
			p.resolve(outcome{err: rejection})
		}
		return false
	})
}
