package objstore

import (
	"cmp"
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/backoff"
)

// Backoff computes exponential retry delays, doubling from Base up to Max. The second half of each
// delay is random, so that clients that fail together do not retry together.
type Backoff struct {
	Base time.Duration // default 100 ms
	Max  time.Duration // default 30 s
}

// Delay returns the wait after the given number of failures. That number must be at least 1. The
// result is no shorter than the argument after, which is the delay requested by the store (see
// [Temporary]). random is in [0, 1).
func (b Backoff) Delay(failures int, after time.Duration, random float64) time.Duration {
	base, limit := cmp.Or(b.Base, 100*time.Millisecond), cmp.Or(b.Max, 30*time.Second)
	return max(backoff.Delay(base, limit, failures, random), after)
}

// StoreFails is the number of consecutive failures, each on a different object, after which the
// store itself is considered to be failing.
const StoreFails = 5

// Budget limits retries to a fraction of successful calls across all users of a store, since
// retries only add load when most calls fail. It starts full and is safe for concurrent use.
type Budget struct {
	capacity, refill float64

	mu   sync.Mutex
	left float64 // retries available, between 0 and capacity
}

// NewBudget returns a budget of capacity retries, to which each success adds refill.
func NewBudget(capacity, refill float64) *Budget {
	return &Budget{capacity: capacity, refill: refill, left: capacity}
}

// Take consumes one retry and reports whether one was available.
func (b *Budget) Take() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.left < 1 {
		return false
	}
	b.left--
	return true
}

// Succeeded credits the budget for a successful call.
func (b *Budget) Succeeded() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.left = min(b.left+b.refill, b.capacity)
}

// Retry retries calls that fail temporarily. Zero values select the defaults.
type Retry struct {
	Backoff Backoff
	Tries   int     // total attempts; default 3
	Budget  *Budget // optional
	// MaxDelay, if set, ends the retries when the next one would have to wait longer.
	MaxDelay time.Duration
	// Random returns a value in [0, 1). The default uses math/rand/v2.
	Random func() float64
	// Sleep waits for d, or returns the context's error if ctx is done first. The default uses real
	// time.
	Sleep func(ctx context.Context, d time.Duration) error
}

// Do runs call until it succeeds, fails permanently or runs out of attempts, and returns the last
// error. It stops if ctx is done while waiting to retry, and does not start a wait in real time that
// would outlast the deadline of ctx.
func (r Retry) Do(ctx context.Context, call func(ctx context.Context) error) error {
	random, wait := r.Random, r.Sleep
	if random == nil {
		random = rand.Float64
	}
	if wait == nil {
		wait = sleep
	}
	for failures := 1; ; failures++ {
		err := call(ctx)
		if err == nil && r.Budget != nil {
			r.Budget.Succeeded()
		}
		after, again := Temporary(err)
		if !again || failures >= cmp.Or(r.Tries, 3) || ctx.Err() != nil {
			return err
		}
		delay := r.Backoff.Delay(failures, after, random())
		if !r.canWait(ctx, delay) {
			return err
		}
		if r.Budget != nil && !r.Budget.Take() {
			return err
		}
		if werr := wait(ctx, delay); werr != nil {
			return err
		}
	}
}

// canWait reports whether an attempt after delay would still be in time.
func (r Retry) canWait(ctx context.Context, delay time.Duration) bool {
	if r.MaxDelay > 0 && delay > r.MaxDelay {
		return false
	}
	deadline, hasDeadline := ctx.Deadline()
	isRealTime := r.Sleep == nil
	return !hasDeadline || !isRealTime || delay < time.Until(deadline)
}

// sleep waits for d, or returns the context's error if ctx is done first.
func sleep(ctx context.Context, d time.Duration) error {
	if backoff.Sleep(ctx, d) != nil {
		return ctx.Err()
	}
	return nil
}

// Cleanup returns a context for cleaning up after a call whose own context may be done. Its timeout
// is 5 seconds, since it may delay process exit. Sweep removes whatever an upload leaves behind.
func Cleanup(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
}
