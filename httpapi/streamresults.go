package httpapi

import (
	"context"
	"sync"

	"github.com/scribe-ledger/scribe/internal/base/quota"
)

const (
	// maxWaitingResults bounds the results of a stream that wait for its client. A receipt counts for receiptBytes.
	maxWaitingResults = 16 << 20
	receiptBytes      = 16
	// resultBytes is the memory of a result, with the room that its queue has to spare.
	resultBytes = 80
	// maxReceipts is how many receipts are made at a time.
	maxReceipts = 128
)

// result is the answer to one operation that has failed, or to some that are neighbours in the ledger.
type result struct {
	failure      []byte // its line
	first, count uint64
}

func (r *result) weight() int   { return len(r.failure) + receiptBytes*int(r.count) }
func (r *result) memory() int64 { return int64(cap(r.failure)) + resultBytes }

// results are those of a stream that are not sent yet. The committer adds them, and the handler takes them.
type results struct {
	claim *quota.Claim
	ready chan struct{} // capacity 1; gets a value when there is something to take

	mu       sync.Mutex
	queue    []result
	weight   int
	memory   int64
	held     int64 // of the claim
	finished bool
	end      error // why the stream ends before its body; nil when it does not
}

// add queues results. The error says that no further ones fit.
func (q *results) add(ctx context.Context, more []result) error {
	q.mu.Lock()
	for _, r := range more {
		q.weight += r.weight()
		if n := len(q.queue); n > 0 && r.count > 0 && q.queue[n-1].count > 0 && q.queue[n-1].first+q.queue[n-1].count == r.first {
			q.queue[n-1].count += r.count
			continue
		}
		q.queue, q.memory = append(q.queue, r), q.memory+r.memory()
	}
	full, owed := q.weight > maxWaitingResults, max(0, q.memory-q.held-smallBytes)
	q.mu.Unlock()
	q.wake()
	granted := q.claim.Grow(ctx, owed)
	q.mu.Lock()
	defer q.mu.Unlock()
	if granted {
		q.held += owed
	}
	q.keep(q.memory) // the client may have read meanwhile
	if full || !granted && q.memory-q.held > smallBytes {
		return overloaded("there is no room for more results that wait to be read; read them while you send")
	}
	return nil
}

// keep gives back what is held beyond n bytes. The caller holds mu, or nobody adds or takes any more.
func (q *results) keep(n int64) {
	q.claim.Shrink(q.held - n)
	q.held = min(q.held, n)
}

// finish says that no result follows.
func (q *results) finish(end error) {
	q.mu.Lock()
	q.finished, q.end = true, end
	q.mu.Unlock()
	q.wake()
}

func (q *results) wake() {
	select {
	case q.ready <- struct{}{}:
	default:
	}
}

// next takes the oldest result. It is the zero one when none waits; then last says that none will come, and end why.
func (q *results) next() (r result, last bool, end error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.queue) == 0 {
		return r, q.finished, q.end
	}
	if r = q.queue[0]; r.count > maxReceipts {
		q.queue[0] = result{first: r.first + maxReceipts, count: r.count - maxReceipts}
		r.count = maxReceipts
	} else {
		q.queue[0] = result{}
		q.queue, q.memory = q.queue[1:], q.memory-r.memory()
	}
	q.weight -= r.weight()
	q.keep(q.memory)
	if len(q.queue) == 0 {
		q.queue = nil // its array may be large, and is not charged any more
	}
	return r, false, nil
}
