package objstore

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/internal/base/timeline"
)

// ReadAheadBytes is the default memory limit for read-ahead.
const ReadAheadBytes = 64 << 20

// RangesOptions configures a Ranges. Zero values select the defaults.
type RangesOptions struct {
	// Deadline limits one read, including queueing and retries. The default is 10 s.
	Deadline time.Duration
	// InFlight limits concurrent requests. Read-ahead may use half of them. The default is 64.
	InFlight int
	// Attempts limits the attempts per read. The default is 3.
	Attempts int
	// HedgeShare is the fraction of reads that may send a second request when the first is
	// unusually slow. The default is 0.05. A negative value disables hedging.
	HedgeShare float64
	// AheadBytes limits the memory for prefetched ranges. The default is ReadAheadBytes. A negative
	// value disables read-ahead.
	AheadBytes int64
	// Cache is an optional disk cache. The caller retains ownership.
	Cache *RangeCache
	// Inline makes reads run without goroutines, for simulations. It disables hedging and
	// read-ahead, and a store that hangs blocks the caller past the deadline.
	Inline bool
	// Now, Sleep and Random override the real clock and random source. Random returns a value in
	// [0, 1) and must be safe for concurrent use.
	Now    func() time.Time
	Sleep  func(ctx context.Context, d time.Duration) error
	Random func() float64
	// Registerer, if set, receives the metrics.
	Registerer prometheus.Registerer
}

// Ranges reads ranges of the objects in one store. It deduplicates concurrent reads of a range,
// applies a deadline, limits the requests in flight, and fails fast while the store is known to be
// down. It is safe for concurrent use.
//
// Each request in flight has a goroutine. Close cancels them and waits for them.
type Ranges struct {
	store   Store
	opts    RangesOptions
	slots   chan struct{} // one token per request in flight
	circuit circuit
	recent  latencies
	hedges  *Budget
	retries *Budget
	ahead   *readAhead
	metrics *rangeMetrics

	ctx    context.Context // canceled by Close
	cancel context.CancelFunc
	wg     sync.WaitGroup // counts requests in flight

	mu      sync.Mutex
	closed  bool                 // guarded by mu; once set, nothing is added to wg
	flights map[rangeKey]*flight // guarded by mu
}

// rangeKey identifies a range of an object.
type rangeKey struct {
	object string
	off, n int64
}

// flight is a request shared by concurrent reads.
type flight struct {
	done chan struct{}
	data []byte // set before done is closed, then immutable
	err  error
}

// errClosed is returned by reads after Close.
var errClosed = errors.New("the object store reader is closed")

// NewRanges returns a Ranges that reads from store.
func NewRanges(store Store, opts RangesOptions) *Ranges {
	opts.Deadline = cmp.Or(opts.Deadline, 10*time.Second)
	opts.InFlight = max(2, cmp.Or(opts.InFlight, 64))
	opts.Attempts = cmp.Or(opts.Attempts, 3)
	opts.HedgeShare = cmp.Or(opts.HedgeShare, 0.05)
	opts.AheadBytes = cmp.Or(opts.AheadBytes, ReadAheadBytes)
	if opts.Now == nil {
		opts.Now = time.Now
	}
	if opts.Sleep == nil {
		opts.Sleep = sleep
	}
	if opts.Random == nil {
		opts.Random = rand.Float64
	}
	r := &Ranges{
		store: store, opts: opts, slots: make(chan struct{}, opts.InFlight), flights: make(map[rangeKey]*flight),
		hedges: NewBudget(maxHedges, opts.HedgeShare), retries: NewBudget(maxRetries, retryShare),
	}
	r.circuit = circuit{random: opts.Random, objects: make(map[string]*breaker)}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	r.ahead = newReadAhead(r)
	r.metrics = newRangeMetrics(r, opts.Registerer)
	return r
}

// Close fails all reads and waits for the requests in flight.
func (r *Ranges) Close() error {
	r.mu.Lock()
	r.closed = true
	r.mu.Unlock()
	r.cancel()
	r.wg.Wait()
	r.metrics.Unregister()
	return nil
}

// startGoroutine runs f in a goroutine that Close waits for. It returns false after Close.
func (r *Ranges) startGoroutine(f func()) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return false
	}
	r.wg.Go(f)
	return true
}

// cachePolicy selects the sources that may serve a read.
type cachePolicy uint8

const (
	allCaches cachePolicy = iota
	noCache               // read-ahead and shared requests, but not the disk cache
	fromStore             // only a new request
)

// readRange fills p with the bytes of o at off. The range must be within the object. If no cache has
// them, it first passes gate, which may be nil.
func (r *Ranges) readRange(o *SealedObject, p []byte, off int64, from cachePolicy, gate quota.Gate) error {
	deadline := time.Now().Add(r.opts.Deadline)
	if from != fromStore && r.ahead.read(o, p, off, deadline, gate) {
		return nil
	}
	if from == allCaches && r.opts.Cache.Get(o, p, off) {
		return nil
	}

	// The wait at the gate does not count, or a slow but healthy store would time out and open the breaker.
	remaining := time.Until(deadline)
	if err := quota.Pass(gate); err != nil {
		return err
	}
	defer timeline.Begin(quota.ContextOf(gate), timeline.ObjectStore).End()
	ctx, cancel := context.WithTimeout(r.ctx, remaining)
	defer cancel()

	if from == fromStore {
		r.opts.Cache.Drop(o, off, len(p))
		r.ahead.dropRange(o, off, int64(len(p)))
		data, err := r.fetchWithRetry(ctx, o, off, int64(len(p)))
		copy(p, data)
		return err
	}
	data, led, err := r.fetchShared(ctx, o, off, int64(len(p)))
	if err != nil {
		return err
	}
	copy(p, data)
	if led && from == allCaches {
		r.opts.Cache.Offer(o, data, off)
	}
	return nil
}

// fetchShared requests a range, or joins an identical request in flight. led reports whether this
// call made the request.
func (r *Ranges) fetchShared(ctx context.Context, o *SealedObject, off, n int64) (data []byte, led bool, err error) {
	key := rangeKey{o.Name, off, n}
	for waited := false; ; waited = true {
		r.mu.Lock()
		f := r.flights[key]
		if f == nil {
			f = &flight{done: make(chan struct{})}
			r.flights[key] = f
			r.mu.Unlock()
			f.data, f.err = r.fetchWithRetry(ctx, o, off, n)
			r.mu.Lock()
			delete(r.flights, key)
			r.mu.Unlock()
			close(f.done)
			return f.data, true, f.err
		}
		r.mu.Unlock()
		r.metrics.joined.Inc()
		select {
		case <-f.done:
		case <-ctx.Done():
			return nil, false, r.canceledError(ctx, o)
		}
		if late, ok := errors.AsType[*UnavailableError](f.err); ok && late.Timeout && ctx.Err() == nil && !waited {
			continue // the other read may have had an earlier deadline
		}
		return f.data, false, f.err
	}
}

// IsBusy reports whether the requests in flight have reached their limit.
func (r *Ranges) IsBusy() bool { return len(r.slots) == cap(r.slots) }

// Failing returns the error that opened the circuit breaker for the store or for any object, if it
// occurred in the last minute.
func (r *Ranges) Failing() error { return r.circuit.openCause(r.opts.Now()) }
