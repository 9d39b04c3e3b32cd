package quota

import "slices"

// BeginUpload marks the claim as a large body that is still arriving; repeated calls have no
// effect. If the upload is evicted, another goroutine calls interrupt, which must abort the read
// from the client without blocking. The owner then releases the claim.
func (c *Claim) BeginUpload(interrupt func()) {
	if c.interrupt != nil {
		return
	}
	b := c.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	c.interrupt, b.uploads = interrupt, append(b.uploads, c)
}

// Evicted reports whether the upload has been evicted in favor of an older one.
func (c *Claim) Evicted() bool {
	if c.interrupt == nil {
		return false
	}
	c.budget.mu.Lock()
	defer c.budget.mu.Unlock()
	return c.evicted
}

// EndUpload marks the body as no longer arriving, after which interrupt is not called. It returns
// false if the upload was evicted.
func (c *Claim) EndUpload() bool {
	if c.interrupt == nil {
		return true
	}
	b := c.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	evicted := c.evicted
	c.interrupt, c.evicted = nil, false
	c.tryResize(0) // it may be small now
	b.uploads = slices.DeleteFunc(b.uploads, func(u *Claim) bool { return u == c })
	return !evicted
}

// evictFor frees capacity for w by evicting newer uploads. The caller must hold mu.
func (b *Budget) evictFor(w *waiter) {
	if who := w.claim.caller; who != 0 {
		capacity := b.largePerCaller() - b.callers[who].unread
		b.evictAmong(w, capacity, func(u *Claim) bool { return u.caller == who })
	}
	b.evictAmong(w, b.limit.large-b.unread, func(*Claim) bool { return true })
}

// evictAmong evicts the competing uploads that are newer than w, newest first, until the rest and w fit
// in capacity. That excludes only unread responses, whose duration depends on a client. All other claims
// end on their own, so w simply waits for them.
func (b *Budget) evictAmong(w *waiter, capacity int64, competes func(*Claim) bool) {
	excess := w.claim.chargeWith(w.n).large - capacity
	for _, u := range b.uploads {
		if u != w.claim && !u.evicted && competes(u) {
			excess += u.held.large
		}
	}
	for _, u := range slices.Backward(b.uploads) {
		if excess <= 0 || u == w.claim {
			return
		}
		if !u.evicted && competes(u) { // evict even an empty upload: it would take the freed capacity
			u.evicted, excess = true, excess-u.held.large
			b.rejected.Add(1)
			u.interrupt()
		}
	}
}
