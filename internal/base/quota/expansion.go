package quota

import "time"

// Expansion returns an empty claim for memory that a request needs on top of its body, such as its
// index rows. The claim waits for at most the given duration, instead of the budget's. It is for use
// by one goroutine at a time, which must not wait for any other claim while it holds this one.
//
// Requests that hold their bodies could otherwise wait for each other, so one expansion at a time
// may overdraw the budget. The caller must limit the size of an expansion, and
// return its bytes with Shrink.
func (b *Budget) Expansion(wait time.Duration) Claim {
	return Claim{budget: b, wait: wait, isExpansion: true}
}

// tryExpand is tryResize for an expansion. An overdraft is not part of c.bytes, and is returned
// first. The caller must hold the budget's mutex.
func (c *Claim) tryExpand(n int64) bool {
	b := c.budget
	if b.overdrawn == c {
		if n += b.overdraft.Load(); n > 0 {
			b.overdraft.Store(n)
			return true
		}
		b.overdrawn = nil
		b.overdraft.Store(0)
	}
	if b.expanded+n <= b.limit.large/2 && c.tryRecharge(n) {
		b.expanded += n
		return true
	}
	if b.overdrawn != nil {
		return false
	}
	b.overdrawn = c
	b.overdraft.Store(n)
	return true
}
