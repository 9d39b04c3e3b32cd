package objstore

import (
	"context"
	"slices"
	"sync"
	"time"
)

// readHedged reads a range. If the request is slower than most recent requests, it sends a second
// one. The first success wins and the other request is canceled. An error is returned only when no
// request is left in flight. The caller must hold a slot for the first request.
func (r *Ranges) readHedged(ctx context.Context, o *SealedObject, off, n int64) ([]byte, error) {
	if r.opts.Inline {
		return r.attemptRead(ctx, o, off, n, nil)
	}

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type result struct {
		data   []byte
		err    error
		second bool
	}
	results := make(chan result, 2) // buffered so that the losing goroutine never blocks
	send := func(second bool) bool {
		return r.startGoroutine(func() {
			var a result
			a.second = second
			if second {
				a.err = r.acquireSlot(ctx, o)
			}
			if a.err == nil {
				a.data, a.err = r.attemptRead(ctx, o, off, n, nil)
			}
			results <- a
		})
	}

	if !send(false) {
		// No request will release the caller's slot.
		<-r.slots
		return nil, errClosed
	}

	// Only reads of the sampled sizes have a latency to compare with. For the others, late stays
	// nil and never fires.
	var late <-chan time.Time
	if d, ok := r.recent.p95(); ok && n <= sampledBytes && r.opts.HedgeShare > 0 {
		t := time.NewTimer(max(d+d/8, minHedgeDelay)) // add a margin in case the store's latency is constant
		defer t.Stop()
		late = t.C
	}

	var failed error
	for pending := 1; ; {
		select {
		case a := <-results:
			pending--
			if a.err == nil {
				if a.second {
					r.metrics.hedgesWon.Inc()
				}
				return a.data, nil
			}
			if failed == nil {
				failed = a.err
			}
			if pending == 0 {
				return nil, failed
			}
		case <-late:
			late = nil
			// The budget keeps a store that is slow for all requests from getting twice the load.
			if r.hedges.Take() && send(true) {
				pending++
				r.metrics.hedged.Inc()
			}
		case <-ctx.Done():
			return nil, ContextError("get", o.Name, ctx.Err())
		}
	}
}

const (
	sampledBytes      = 512 << 10 // larger requests are not representative
	latencyWindow     = 128
	minLatencySamples = 32                    // minimum sample count for a 95th percentile
	minHedgeDelay     = 20 * time.Millisecond // faster stores do not need hedging
)

// latencies tracks recent request latencies. It is safe for concurrent use.
type latencies struct {
	mu    sync.Mutex
	last  [latencyWindow]time.Duration // mu guards this and the fields below
	count int                          // total samples added
	at95  time.Duration                // 95th percentile of last, updated every 16 samples
}

func (l *latencies) add(d time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.last[l.count%latencyWindow] = d
	l.count++
	if l.count >= minLatencySamples && l.count%16 == 0 {
		kept := slices.Clone(l.last[:min(l.count, latencyWindow)])
		slices.Sort(kept)
		l.at95 = kept[len(kept)*95/100]
	}
}

// p95 returns the 95th percentile of recent latencies. It returns false if there are too few
// samples.
func (l *latencies) p95() (time.Duration, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.at95, l.count >= minLatencySamples
}
