package quota

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/timeline"
)

const (
	// SmallBytes is the largest claim that may use the reserve.
	SmallBytes = 64 << 10
	// tinyBytes is the largest claim that may use the whole reserve.
	tinyBytes = 4 << 10
)

// Budget is a pool of bytes shared by claims.
type Budget struct {
	limit charge
	wait  time.Duration

	held     atomic.Int64 // by all claims
	waiting  atomic.Int64 // incremented before a waiter checks for capacity, so that no release misses it
	rejected atomic.Uint64
	expanded atomic.Int64 // by expansions, which are not in held; changed under mu

	mu            sync.Mutex
	large, unread int64
	callers       map[Caller]holding // those that hold anything
	waiters       []*waiter          // oldest first
	uploads       []*Claim           // oldest first
	overdrawn     *Claim             // the expansion, if any, whose bytes exceed its held.all
}

// charge is the number of bytes that a claim counts against each of three limits: the whole budget,
// the share for large claims, and the share for unread responses.
type charge struct{ all, large, unread int64 }

// A holding is what the claims of one caller count against the shares for large claims, unread
// responses and expansions.
type holding struct{ large, unread, expanded int64 }

// largePerCaller returns how much the large claims of one caller may hold. The rest is what that caller
// leaves of the share for unread responses, so its own responses leave it half of the budget.
func (b *Budget) largePerCaller() int64 {
	return b.limit.large - (b.limit.unread - callerShare(b.limit.unread))
}

// addHolding changes the holding of a caller. The caller of the method must hold mu.
func (b *Budget) addHolding(who Caller, change holding) {
	h := b.callers[who]
	h = holding{h.large + change.large, h.unread + change.unread, h.expanded + change.expanded}
	if h == (holding{}) {
		delete(b.callers, who)
	} else {
		b.callers[who] = h
	}
}

// waiter is a claim waiting to grow by n bytes.
type waiter struct {
	claim   *Claim
	n       int64
	granted chan bool // capacity 1
}

// NewBudget returns a budget of size bytes whose claims wait for at most the given duration.
func NewBudget(size int64, wait time.Duration) *Budget {
	return &Budget{limit: charge{all: size, large: size - size/16, unread: size/2 - size/16}, wait: wait,
		callers: make(map[Caller]holding)}
}

// Held returns the total bytes held by all claims, including expansions.
func (b *Budget) Held() int64 { return b.held.Load() + b.expanded.Load() }

// Rejected returns the number of failed waits and evicted uploads.
func (b *Budget) Rejected() uint64 { return b.rejected.Load() }

// ceilingFor returns the level up to which a claim of the given size may fill the budget.
func (b *Budget) ceilingFor(bytes int64) int64 {
	if bytes <= tinyBytes {
		return b.limit.all
	}
	return b.limit.all - b.limit.all/64
}

// tryAcquire adds n to the held bytes unless that would exceed ceiling.
func (b *Budget) tryAcquire(n, ceiling int64) bool {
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

// awaitGrowth waits until c can grow by n bytes, and reports whether it did.
func (b *Budget) awaitGrowth(ctx context.Context, c *Claim, n int64) bool {
	defer timeline.Begin(ctx, timeline.Queue).End()
	b.waiting.Add(1)
	defer b.waiting.Add(-1)
	w := &waiter{claim: c, n: n, granted: make(chan bool, 1)}
	b.mu.Lock()
	b.waiters = append(b.waiters, w)
	b.wakeWaiters()
	b.mu.Unlock()
	select {
	case ok := <-w.granted:
		return ok
	case <-time.After(c.wait):
	case <-ctx.Done():
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	i := slices.Index(b.waiters, w)
	if i < 0 {
		return <-w.granted
	}
	b.waiters = slices.Delete(b.waiters, i, i+1)
	b.rejected.Add(1)
	return false
}

// wakeWaiters completes the waiters that can now grow or were evicted. The caller must hold mu.
func (b *Budget) wakeWaiters() {
	for _, w := range b.waiters {
		if w.claim.interrupt != nil && !w.claim.evicted {
			b.evictFor(w)
		}
	}
	b.waiters = slices.DeleteFunc(b.waiters, func(w *waiter) bool {
		if !w.claim.evicted && !w.claim.tryResize(w.n) {
			return false
		}
		w.granted <- !w.claim.evicted
		return true
	})
}
