package admission

import (
	"context"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/quota"
)

const (
	// Slice is how long a scan should work before it goes to the back of the queue.
	Slice = 500 * time.Microsecond
	// unqueuedWork is how long scans may work in total before one has to wait. The wait reveals
	// whether more scans are runnable, and is rare enough to cost a lightly loaded node little.
	unqueuedWork = time.Millisecond
	// A round is the time until a processor runs out of work. Scans get 1/busyShare of it.
	busyShare = 4
	// minRound lets short scans share the cost of a round. maxRound is the interval at which the
	// runtime polls the network on its own; anything longer is a pause or a blocked scan.
	minRound, maxRound = Slice, 10 * time.Millisecond
)

// A Queue orders the scans that wait for a processor. It is safe for concurrent use.
type Queue struct {
	awaitIdle func() // called only by the dispatcher
	release   func() // frees what awaitIdle holds; called under mu while there is no dispatcher

	length   atomic.Int64 // of waiters
	unqueued atomic.Int64 // nanoseconds charged since the last round
	typical  atomic.Int64 // moving average of the charges, in nanoseconds

	mu          sync.Mutex
	waiters     quota.Queue[chan struct{}]
	dispatching bool
	closed      bool
}

// NewQueue returns an empty queue.
func NewQueue() *Queue {
	idle := new(idleWaiter)
	q := newQueue(idle.wait)
	q.release = idle.close
	return q
}

func newQueue(awaitIdle func()) *Queue {
	q := &Queue{awaitIdle: awaitIdle, release: func() {}}
	q.typical.Store(int64(Slice))
	return q
}

// Close makes the queue hold file descriptors only while scans are waiting. It remains usable.
func (q *Queue) Close() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.closed = true
	if !q.dispatching {
		q.release()
	}
}

// Len returns the number of waiting scans.
func (q *Queue) Len() int { return int(q.length.Load()) }

// LenOf returns the number of waiting scans of one caller.
func (q *Queue) LenOf(who quota.Caller) int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.waiters.LenOf(who)
}

// IsOpen reports whether a scan may work without calling Wait.
func (q *Queue) IsOpen() bool { return q.Len() == 0 && q.unqueued.Load() < int64(unqueuedWork) }

// Charge records that a scan has worked for d.
func (q *Queue) Charge(d time.Duration) {
	cost := int64(min(d, maxRound))
	q.unqueued.Add(cost)
	old := q.typical.Load()
	q.typical.Store(old + (cost-old)/8) // an average can afford to lose a concurrent update
}

// Wait blocks until it is the turn of a scan of who. It returns ctx.Err() if ctx ends first.
func (q *Queue) Wait(ctx context.Context, who quota.Caller) error {
	started := make(chan struct{})
	q.mu.Lock()
	place := q.waiters.Push(quota.Origin{Caller: who}, started)
	q.length.Add(1)
	if !q.dispatching {
		q.dispatching = true
		go q.dispatch()
	}
	q.mu.Unlock()
	select {
	case <-started:
		return nil
	case <-ctx.Done():
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waiters.Remove(place) // does nothing if the turn has come meanwhile
	q.length.Store(int64(q.waiters.Len()))
	return ctx.Err()
}

// dispatch starts a few scans in each round, until none is waiting.
func (q *Queue) dispatch() {
	procs := runtime.GOMAXPROCS(0)
	for more := true; more; {
		began := time.Now()
		q.awaitIdle()
		more = q.startScans(scansPerRound(time.Since(began), time.Duration(q.typical.Load()), procs))
	}
}

// scansPerRound returns how many scans of the typical length fit in their share of a round. If
// scans are the only work, rounds shrink until they hold about one scan.
func scansPerRound(round, typical time.Duration, procs int) int {
	share := min(max(round, minRound), maxRound) * time.Duration(procs) / busyShare
	return max(1, int(share/max(typical, time.Microsecond)))
}

// startScans starts the next n scans and reports whether more are waiting. If none is, the
// dispatcher must exit.
func (q *Queue) startScans(n int) (more bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for range min(n, q.waiters.Len()) {
		close(q.waiters.Pop())
	}
	q.unqueued.Store(0)
	q.length.Store(int64(q.waiters.Len()))
	q.dispatching = q.waiters.Len() > 0
	if q.closed && !q.dispatching {
		q.release()
	}
	return q.dispatching
}
