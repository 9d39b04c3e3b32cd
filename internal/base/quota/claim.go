package quota

import (
	"context"
	"time"
)

// Claim is one request's share of a budget. It must not be copied after first use.
type Claim struct {
	budget      *Budget
	wait        time.Duration // limit for each wait
	unread      bool
	isExpansion bool
	caller      Caller // 0 if the claim is not limited to a caller's share

	// The budget's mutex guards the remaining fields while the claim is waiting, and whenever it is
	// not small (see isSmall).
	bytes     int64 // bytes requested
	held      charge
	interrupt func() // set while the claim is an upload
	evicted   bool
}

// Claim returns an empty claim, for use by one goroutine at a time.
func (b *Budget) Claim() Claim { return Claim{budget: b, wait: b.wait} }

// Unread returns an empty claim for bytes that are held until a client reads them. One goroutine
// may shrink it while another grows it.
func (b *Budget) Unread() Claim { return Claim{budget: b, wait: b.wait, unread: true} }

// SetCaller limits an empty claim to the shares of one request and one caller. It must precede
// BeginUpload, after which other goroutines read the claim.
func (c *Claim) SetCaller(who Caller) { c.caller = who }

// Grow adds n bytes to the claim, waiting if necessary. If there is no capacity, it returns false
// and leaves the claim unchanged.
func (c *Claim) Grow(ctx context.Context, n int64) bool {
	return n <= 0 || c.TryGrow(n) || c.budget.awaitGrowth(ctx, c, n)
}

// TryGrow is like Grow for a positive n, but returns false instead of waiting.
func (c *Claim) TryGrow(n int64) bool {
	if !c.isSmall(n) {
		c.budget.mu.Lock()
		defer c.budget.mu.Unlock()
	}
	return !c.evicted && c.tryResize(n)
}

// GrowIfSpare is like Grow for optional bytes of a response. It does not wait, and leaves a quarter
// of the share for unread responses free.
func (c *Claim) GrowIfSpare(n int64) bool {
	b := c.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.unread+n <= b.limit.unread/4*3 && c.tryResize(n)
}

// Shrink returns n of the claim's bytes to the budget.
func (c *Claim) Shrink(n int64) {
	if n <= 0 {
		return
	}
	b, small := c.budget, c.isSmall(0)
	if small {
		c.tryResize(-n)
		if b.waiting.Load() == 0 {
			return
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if !small {
		c.tryResize(-n)
	}
	b.wakeWaiters()
}

// Release returns all of the claim's bytes and ends its upload.
func (c *Claim) Release() {
	c.Shrink(c.bytes)
	c.EndUpload()
}

// isSmall reports whether the claim could still use the reserve after growing by n bytes.
func (c *Claim) isSmall(n int64) bool {
	return !c.unread && !c.isExpansion && c.interrupt == nil && c.bytes+n <= SmallBytes
}

// chargeWith returns the claim's charge after growing by n bytes.
func (c *Claim) chargeWith(n int64) charge {
	b, bytes := c.budget, c.bytes+n
	if c.isSmall(n) {
		return charge{all: min(bytes, b.ceilingFor(bytes))}
	}
	if c.unread {
		// A response that exceeds its share is in memory already, so it need not exclude all others.
		large := min(bytes, c.shareOf(b.limit.large))
		return charge{all: large, large: large, unread: min(bytes, c.shareOf(b.limit.unread))}
	}
	large := min(bytes, b.limit.large)
	return charge{all: large, large: large}
}

// shareOf returns how much of a share of the budget the claim may hold.
func (c *Claim) shareOf(limit int64) int64 {
	if c.caller == 0 {
		return limit
	}
	return requestShare(limit)
}

// exceedsCallerShare reports whether the claim's caller would hold too much with these additional bytes.
// A caller's only claim never does, so that every request within the size limits can be served.
func (c *Claim) exceedsCallerShare(large, unread int64) bool {
	if c.caller == 0 || (large <= 0 && unread <= 0) {
		return false
	}
	b := c.budget
	h := b.callers[c.caller]
	if h.large == c.held.large {
		return false
	}
	return h.large+large > b.largePerCaller() || (unread > 0 && h.unread+unread > callerShare(b.limit.unread))
}

// fitsUnreadShare reports whether n more bytes fit the share for unread responses. Whatever one other
// caller holds, a quarter of the budget remains. That is enough to decrypt the largest value.
func (c *Claim) fitsUnreadShare(n int64) bool {
	b := c.budget
	if b.unread+n <= b.limit.unread {
		return true
	}
	if c.caller == 0 {
		return false
	}
	for who, h := range b.callers {
		if who != c.caller && b.unread-h.unread+n <= b.limit.all/4 {
			return true
		}
	}
	return false
}

// tryResize changes the claim by n bytes if capacity allows. The caller must hold the budget's
// mutex unless the claim is and remains small.
func (c *Claim) tryResize(n int64) bool {
	if c.isExpansion {
		return c.tryExpand(n)
	}
	b, to := c.budget, c.chargeWith(n)
	if n <= 0 { // shrinking never needs capacity
		to.all, to.large = min(to.all, c.held.all), min(to.large, c.held.large)
	}
	large, unread := to.large-c.held.large, to.unread-c.held.unread
	exceedsShare := (large > 0 && b.large+large > b.limit.large) || (unread > 0 && !c.fitsUnreadShare(unread))
	if exceedsShare || c.exceedsCallerShare(large, unread) {
		return false
	}
	if !b.tryAcquire(to.all-c.held.all, b.ceilingFor(c.bytes+n)) {
		return false
	}
	if large != 0 || unread != 0 {
		b.large, b.unread = b.large+large, b.unread+unread
		b.addHolding(c.caller, holding{large: large, unread: unread})
	}
	c.bytes, c.held = c.bytes+n, to
	return true
}
