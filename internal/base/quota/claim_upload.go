package quota

import "slices"

// BeginUpload says that the claim is of a large body that is still arriving, unless that was said before. When the upload is evicted,
// another goroutine calls interrupt, which ends the wait for the client and must not block. The owner then releases the claim.
func (c *Claim) BeginUpload(interrupt func()) {
	if c.interrupt != nil {
		return
	}
	b := c.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	c.interrupt, b.uploads = interrupt, append(b.uploads, c)
}

// Evicted says whether the upload has to make room for an older one.
func (c *Claim) Evicted() bool {
	if c.interrupt == nil {
		return false
	}
	c.budget.mu.Lock()
	defer c.budget.mu.Unlock()
	return c.evicted
}

// EndUpload says that no more of the body is awaited: interrupt is not called from now on. False says that it was.
func (c *Claim) EndUpload() bool {
	if c.interrupt == nil {
		return true
	}
	b := c.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	evicted := c.evicted
	c.interrupt, c.evicted = nil, false
	c.resize(0) // it may be small now
	b.uploads = slices.DeleteFunc(b.uploads, func(u *Claim) bool { return u == c })
	return !evicted
}

// evictFor evicts uploads that are newer than a waiting one, the newest first, until it fits beside all that depends on the pace of
// clients. Other claims end by themselves, and are waited for. The caller holds mu.
func (b *Budget) evictFor(w *waiter) {
	excess := b.unread + w.claim.chargeWith(w.n).large - b.limit.large
	for _, u := range b.uploads {
		if u != w.claim && !u.evicted {
			excess += u.held.large
		}
	}
	for _, u := range slices.Backward(b.uploads) {
		if excess <= 0 || u == w.claim {
			return
		}
		if !u.evicted { // also one that has nothing yet: it would take the room that is made
			u.evicted, excess = true, excess-u.held.large
			b.refused.Add(1)
			u.interrupt()
		}
	}
}
