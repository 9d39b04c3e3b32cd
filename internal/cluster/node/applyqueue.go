package node

import (
	"slices"
	"sync"

	"github.com/scribe-ledger/scribe/raft"
)

// applyQueue holds the apply loop's input. The core's MaxApplyingBytes bounds its size. It is safe
// for concurrent use.
type applyQueue struct {
	mu      sync.Mutex
	batches []applyBatch // guarded by mu
}

// An applyBatch is a unit of work for the apply loop: an optional snapshot to install, followed by
// entries to apply.
type applyBatch struct {
	install *raft.Snapshot
	entries []raft.Entry
}

func (q *applyQueue) push(b applyBatch) {
	q.mu.Lock()
	q.batches = append(q.batches, b)
	q.mu.Unlock()
}

// pop removes the first batch. If its commands exceed maxBytes, it removes only the entries that
// fit, but at least one.
func (q *applyQueue) pop(maxBytes int64) (b applyBatch, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.batches) == 0 {
		return b, false
	}
	b = q.batches[0]
	for i := range b.entries {
		maxBytes -= commandBytes(b.entries[i : i+1])
		if maxBytes < 0 && i > 0 {
			q.batches[0] = applyBatch{entries: b.entries[i:]}
			b.entries = b.entries[:i]
			return b, true
		}
	}

	q.batches[0] = applyBatch{}
	q.batches = q.batches[1:]
	return b, true
}

// coalesce moves the entries of the queued batches, up to the next snapshot, into b, as long as
// the commands of b fit in maxBytes. One large batch is cheaper to apply than many small ones.
func (q *applyQueue) coalesce(b *applyBatch, maxBytes int64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if b.install != nil || len(q.batches) == 0 {
		return
	}
	parts := [][]raft.Entry{b.entries}
	size := commandBytes(b.entries)
	for len(q.batches) > 0 && q.batches[0].install == nil {
		size += commandBytes(q.batches[0].entries)
		if size > maxBytes {
			break
		}
		parts = append(parts, q.batches[0].entries)
		q.batches[0] = applyBatch{}
		q.batches = q.batches[1:]
	}
	b.entries = slices.Concat(parts...)
}

// pushFront returns a batch to the front of the queue.
func (q *applyQueue) pushFront(b applyBatch) {
	q.mu.Lock()
	q.batches = slices.Insert(q.batches, 0, b)
	q.mu.Unlock()
}

// hasSnapshot reports whether a snapshot is queued. A snapshot supersedes the entries being
// applied.
func (q *applyQueue) hasSnapshot() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.nextSnapshot() >= 0
}

// skipToSnapshot discards the batches before the next snapshot, because the snapshot covers their
// entries. It reports whether there is such a snapshot.
func (q *applyQueue) skipToSnapshot() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	i := q.nextSnapshot()
	if i > 0 {
		q.batches = slices.Delete(q.batches, 0, i)
	}
	return i >= 0
}

// nextSnapshot returns the position of the first snapshot in the queue, or -1. The caller must hold
// mu.
func (q *applyQueue) nextSnapshot() int {
	return slices.IndexFunc(q.batches, func(b applyBatch) bool { return b.install != nil })
}
