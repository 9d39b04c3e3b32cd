package node

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// waiters holds the proposals that are in the log and have no outcome yet. The core's
// MaxUncommittedBytes and MaxApplyingBytes bound their size. It is safe for concurrent use.
type waiters struct {
	mu    sync.Mutex
	queue []waiter // sorted by index
	// displaced holds the proposals whose log index this node has reused for another entry, as the
	// leader of a later term. Such a proposal may still commit under a leader that has it (Raft
	// paper, figure 8), so only the entry that is applied at that index decides its outcome.
	displaced []waiter

	rowMemory atomic.Int64 // of all of these proposals
}

type waiter struct {
	at raft.Position
	p  *proposal
}

// add registers a batch whose first entry is at position first.
func (w *waiters) add(first raft.Position, batch []*proposal) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for n := len(w.queue); n > 0 && w.queue[n-1].at.Index >= first.Index; n-- {
		w.displaced = append(w.displaced, w.queue[n-1])
		w.queue[n-1] = waiter{}
		w.queue = w.queue[:n-1]
	}
	var rowMemory int64
	for i, p := range batch {
		rowMemory += p.rowMemory()
		w.queue = append(w.queue, waiter{raft.Position{Index: first.Index + uint64(i), Term: first.Term}, p})
	}
	w.rowMemory.Add(rowMemory)
}

// pop removes and returns the proposal for the applied entry at the given position, or nil if no
// proposal is waiting for that entry. It also returns the lost proposals, which will never be
// applied because another entry was applied at their index.
func (w *waiters) pop(at raft.Position) (p *proposal, lost []*proposal) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for len(w.queue) > 0 && w.queue[0].at.Index <= at.Index {
		front := w.queue[0]
		w.queue[0] = waiter{}
		w.queue = w.queue[1:]
		w.rowMemory.Add(-front.p.rowMemory())
		if front.at == at {
			p = front.p
		} else {
			lost = append(lost, front.p)
		}
	}
	kept := w.displaced[:0]
	for _, x := range w.displaced {
		switch {
		case x.at.Index > at.Index:
			kept = append(kept, x)
			continue
		case x.at == at:
			p = x.p
		default:
			lost = append(lost, x.p)
		}
		w.rowMemory.Add(-x.p.rowMemory())
	}
	clear(w.displaced[len(kept):])
	w.displaced = kept
	return p, lost
}

// removeThrough removes and returns the proposals up to and including index. A snapshot covers
// their entries, so this node will not apply them.
func (w *waiters) removeThrough(index uint64) (unknown []*proposal) {
	w.mu.Lock()
	defer w.mu.Unlock()
	isCovered := func(x waiter) bool {
		if x.at.Index <= index {
			unknown = append(unknown, x.p)
			w.rowMemory.Add(-x.p.rowMemory())
		}
		return x.at.Index <= index
	}
	w.queue = slices.DeleteFunc(w.queue, isCovered)
	w.displaced = slices.DeleteFunc(w.displaced, isCovered)
	return unknown
}

// expire completes the local proposals whose deadline has passed. Their outcome is unknown. The
// sender of a forwarded proposal enforces that proposal's deadline.
func (w *waiters) expire(now instant) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, list := range [][]waiter{w.queue, w.displaced} {
		for _, x := range list {
			if x.p.isExpired(now) && x.p.remote == nil {
				x.p.resolve(outcome{err: &nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown,
					Detail: "the write was not confirmed in time"}})
			}
		}
	}
}

func (w *waiters) isEmpty() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.queue)+len(w.displaced) == 0
}

// rejectAll resolves and removes all proposals.
func (w *waiters) rejectAll(err *nodeapi.Unavailable) { w.rejectAfter(0, err) }

// rejectAfter resolves and removes the proposals after index.
func (w *waiters) rejectAfter(index uint64, err *nodeapi.Unavailable) {
	w.mu.Lock()
	defer w.mu.Unlock()
	isAfter := func(x waiter) bool {
		if x.at.Index > index {
			x.p.resolve(outcome{err: err})
			w.rowMemory.Add(-x.p.rowMemory())
		}
		return x.at.Index > index
	}
	w.queue = slices.DeleteFunc(w.queue, isAfter)
	w.displaced = slices.DeleteFunc(w.displaced, isAfter)
}
