package objstore

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// ReadAheadBytes is the most memory that a Ranges holds of what is read ahead, unless it is told otherwise.
const ReadAheadBytes = 64 << 20

// RangesOptions are the settings of a Ranges. Zero values mean the defaults given.
type RangesOptions struct {
	// Deadline of one read, waiting and retries included. Default 10 s.
	Deadline time.Duration
	// InFlight bounds the requests under way at one time; those that read ahead have half of it. Default 64.
	InFlight int
	// Attempts bounds how often one read is tried when the store fails. Default 3.
	Attempts int
	// HedgeShare is the share of reads for which a second request may be sent because the first one takes longer than
	// most have of late. Default 0.05; negative: none.
	HedgeShare float64
	// AheadBytes bounds what is held of ranges that were announced and not read yet. Default ReadAheadBytes; negative: none
	// are.
	AheadBytes int64
	// Cache keeps ranges on disk. It stays the caller's. nil: none.
	Cache *RangeCache
	// Inline makes reads use no goroutine, for simulations: no hedging, nothing read ahead, and a store that
	// does not return holds its caller beyond the deadline.
	Inline bool
	// Now and Sleep are the clock, Random draws from [0, 1) and is safe for concurrent use. nil: the real ones.
	Now    func() time.Time
	Sleep  func(ctx context.Context, d time.Duration) error
	Random func() float64
	// Registerer gets the metrics. nil: none.
	Registerer prometheus.Registerer
}

// Ranges reads ranges of the objects of one store: each range once for all who ask for it at a time, within a deadline,
// with a bound on the requests under way, and at once with an error while the store is known to be down. It is
// safe for concurrent use.
//
// It owns a goroutine for every request under way; Close ends and joins them.
type Ranges struct {
	store   Store
	opts    RangesOptions
	slots   chan struct{} // one for every request under way
	circuit circuit
	recent  latencies
	hedges  *Budget
	retries *Budget
	ahead   *ahead
	metrics *rangeMetrics

	ctx    context.Context // ended by Close
	cancel context.CancelFunc
	wg     sync.WaitGroup // of requests under way

	mu      sync.Mutex
	closed  bool                 // guarded by mu: wg grows no more
	flights map[rangeKey]*flight // guarded by mu
}

// rangeKey names a range of an object.
type rangeKey struct {
	object string
	off, n int64
}

// flight is a request that several reads wait for.
type flight struct {
	done chan struct{}
	data []byte // set before done is closed, and not changed any more
	err  error
}

// errClosed is the cause of reads after Close.
var errClosed = errors.New("reading of the object store has ended")

// NewRanges returns a reader of the store's objects.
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
	r.ahead = newAhead(r)
	r.metrics = newRangeMetrics(r, opts.Registerer)
	return r
}

// Close ends all reads, which fail, and waits for the requests under way.
func (r *Ranges) Close() error {
	r.mu.Lock()
	r.closed = true
	r.mu.Unlock()
	r.cancel()
	r.wg.Wait()
	r.metrics.Unregister()
	return nil
}

// start runs f in a goroutine that Close joins; false after Close.
func (r *Ranges) start(f func()) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return false
	}
	r.wg.Go(f)
	return true
}

// copies says what a read may be answered from.
type copies uint8

const (
	allCaches copies = iota
	noCache          // what was read ahead, and what another read is reading, but not the disk
	fromStore        // a request of its own alone
)

// read fills p with the bytes of o from off on, which lie within it.
func (r *Ranges) read(o *SealedObject, p []byte, off int64, from copies) error {
	deadline := time.Now().Add(r.opts.Deadline)
	if from != fromStore && r.ahead.read(o, p, off, deadline) {
		return nil
	}
	ctx, cancel := context.WithDeadline(r.ctx, deadline)
	defer cancel()
	if from == fromStore {
		r.opts.Cache.Drop(o, off, len(p))
		r.ahead.drop(o, off, int64(len(p)))
		data, err := r.request(ctx, o, off, int64(len(p)))
		copy(p, data)
		return err
	}
	if from == allCaches && r.opts.Cache.Get(o, p, off) {
		return nil
	}
	data, led, err := r.shared(ctx, o, off, int64(len(p)))
	if err != nil {
		return err
	}
	copy(p, data)
	if led && from == allCaches {
		r.opts.Cache.Offer(o, data, off)
	}
	return nil
}

// shared requests a range, or waits for the same request of another read. led says that it was this read's own.
func (r *Ranges) shared(ctx context.Context, o *SealedObject, off, n int64) (data []byte, led bool, err error) {
	key := rangeKey{o.Name, off, n}
	for waited := false; ; waited = true {
		r.mu.Lock()
		f := r.flights[key]
		if f == nil {
			f = &flight{done: make(chan struct{})}
			r.flights[key] = f
			r.mu.Unlock()
			f.data, f.err = r.request(ctx, o, off, n)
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
			return nil, false, r.ended(ctx, o)
		}
		var late *UnavailableError
		if errors.As(f.err, &late) && late.Timeout && ctx.Err() == nil && !waited {
			continue // its deadline may have been earlier than this one's
		}
		return f.data, false, f.err
	}
}

// Failing is why reads fail at once, of all objects or of some, as far as the last minute has shown; nil when none do.
func (r *Ranges) Failing() error { return r.circuit.why(r.opts.Now()) }
