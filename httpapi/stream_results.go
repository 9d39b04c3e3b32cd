package httpapi

import (
	"context"
	"sync"

	"github.com/scribe-ledger/scribe/internal/base/quota"
)

const (
	// maxWaitingResults limits the size of a stream's unsent results. Each receipt is counted as
	// receiptBytes.
	maxWaitingResults = 16 << 20
	receiptBytes      = 16
	// resultBytes is the memory overhead of a result, including spare capacity in the queue.
	resultBytes = 96
	// maxReceipts is the number of receipts that are built at a time.
	maxReceipts = 128
)

// A streamResult is the outcome of one failed operation, or of a run of operations with consecutive
// seqs.
type streamResult struct {
	failure      []byte // encoded error line
	first, count uint64
	isReplayed   bool // the lines of the run get the mark of a replay
}

// isContinuedBy reports whether r and next are runs that can be combined.
func (r *streamResult) isContinuedBy(next *streamResult) bool {
	areRuns := r.count > 0 && next.count > 0
	return areRuns && r.first+r.count == next.first && r.isReplayed == next.isReplayed
}

func (r *streamResult) responseSize() int { return len(r.failure) + receiptBytes*int(r.count) }
func (r *streamResult) memorySize() int64 { return int64(cap(r.failure)) + resultBytes }

// resultQueue holds a stream's unsent results. The committer adds them and the handler removes
// them.
type resultQueue struct {
	claim *quota.Claim
	ready chan struct{} // capacity 1; signaled when next has something to return

	mu       sync.Mutex
	queue    []streamResult
	weight   int
	memory   int64
	held     int64 // bytes reserved in claim
	finished bool
	end      error // why the stream ended before its body, if it did
}

// add queues results. It returns an error if the queue cannot accept any more after these.
func (q *resultQueue) add(ctx context.Context, more []streamResult) error {
	q.mu.Lock()
	for _, r := range more {
		q.weight += r.responseSize()
		if n := len(q.queue); n > 0 && q.queue[n-1].isContinuedBy(&r) {
			q.queue[n-1].count += r.count
			continue
		}
		q.queue, q.memory = append(q.queue, r), q.memory+r.memorySize()
	}
	full, owed := q.weight > maxWaitingResults, max(0, q.memory-q.held-smallBytes)
	q.mu.Unlock()
	q.signalReady()
	granted := q.claim.Grow(ctx, owed)
	q.mu.Lock()
	defer q.mu.Unlock()
	if granted {
		q.held += owed
	}
	q.shrinkTo(q.memory) // the client may have read some in the meantime
	if full || (!granted && q.memory-q.held > smallBytes) {
		return overloaded("too many results are waiting to be read; read results while sending operations")
	}
	return nil
}

// shrinkTo releases reserved memory above n bytes. The caller must hold mu, unless the queue is no
// longer in use.
func (q *resultQueue) shrinkTo(n int64) {
	q.claim.Shrink(q.held - n)
	q.held = min(q.held, n)
}

// finish marks the end of the results.
func (q *resultQueue) finish(end error) {
	q.mu.Lock()
	q.finished, q.end = true, end
	q.mu.Unlock()
	q.signalReady()
}

func (q *resultQueue) signalReady() {
	select {
	case q.ready <- struct{}{}:
	default:
	}
}

// next removes and returns the oldest result. If the queue is empty, it returns the zero result;
// last then reports whether the stream has ended, and end gives the reason.
func (q *resultQueue) next() (r streamResult, last bool, end error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.queue) == 0 {
		return r, q.finished, q.end
	}
	if r = q.queue[0]; r.count > maxReceipts {
		q.queue[0].first += maxReceipts
		q.queue[0].count -= maxReceipts
		r.count = maxReceipts
	} else {
		q.queue[0] = streamResult{}
		q.queue, q.memory = q.queue[1:], q.memory-r.memorySize()
	}
	q.weight -= r.responseSize()
	q.shrinkTo(q.memory)
	if len(q.queue) == 0 {
		q.queue = nil // the backing array may be large and is no longer reserved
	}
	return r, false, nil
}
