package quota

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// SmallBytes is the size up to which a claim may use the reserve.
	SmallBytes = 64 << 10
	// tinyBytes is the size up to which it may use all of it.
	tinyBytes = 4 << 10
)

// Budget is the bytes that claims share.
type Budget struct {
	limit charge
	wait  time.Duration

	held    atomic.Int64 // by all claims
	waiting atomic.Int64 // counted before a waiter looks for room, so that no release misses it
	refused atomic.Uint64

	mu            sync.Mutex
	large, unread int64
	waiters       []*waiter // oldest first
	uploads       []*Claim  // oldest first
}

// charge is bytes of the whole budget, of the share of large claims, and of the share of unread answers.
type charge struct{ all, large, unread int64 }

// waiter is a claim that waits to grow by n bytes.
type waiter struct {
	claim   *Claim
	n       int64
	granted chan bool // capacity 1
}

// NewBudget returns a budget of size bytes, for which a claim waits at most so long.
func NewBudget(size int64, wait time.Duration) *Budget {
	return &Budget{limit: charge{all: size, large: size - size/16, unread: size/2 - size/16}, wait: wait}
}

// Held is the bytes that all claims have.
func (b *Budget) Held() int64 { return b.held.Load() }

// Refused counts the waits that have ended without room, and the uploads that were evicted.
func (b *Budget) Refused() uint64 { return b.refused.Load() }

// ceiling is how far a claim of so many bytes may fill the budget.
func (b *Budget) ceiling(bytes int64) int64 {
	if bytes <= tinyBytes {
		return b.limit.all
	}
	return b.limit.all - b.limit.all/64
}

// take adds n to what is held, unless that would pass the ceiling.
func (b *Budget) take(n, ceiling int64) bool {
	for {
		held := b.held.Load()
		if n > 0 && held+n > ceiling {
			return false
		}
		if b.held.CompareAndSwap(held, held+n) {
			return true
		}
	}
}

// await grows a claim as soon as there is room.
func (b *Budget) await(ctx context.Context, c *Claim, n int64) bool {
	b.waiting.Add(1)
	defer b.waiting.Add(-1)
	w := &waiter{claim: c, n: n, granted: make(chan bool, 1)}
	b.mu.Lock()
	b.waiters = append(b.waiters, w)
	b.settle()
	b.mu.Unlock()
	select {
	case ok := <-w.granted:
		return ok
	case <-time.After(b.wait):
	case <-ctx.Done():
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	i := slices.Index(b.waiters, w)
	if i < 0 {
		return <-w.granted
	}
	b.waiters = slices.Delete(b.waiters, i, i+1)
	b.refused.Add(1)
	return false
}

// settle answers the waiters that can be answered. The caller holds mu.
func (b *Budget) settle() {
	for _, w := range b.waiters {
		if w.claim.interrupt != nil && !w.claim.evicted {
			b.evictFor(w)
		}
	}
	b.waiters = slices.DeleteFunc(b.waiters, func(w *waiter) bool {
		if !w.claim.evicted && !w.claim.resize(w.n) {
			return false
		}
		w.granted <- !w.claim.evicted
		return true
	})
}
