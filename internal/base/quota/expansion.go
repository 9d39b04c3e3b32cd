package quota

import "time"

// Expansion returns an empty claim for memory that a request builds up piece by piece, such as its
// index rows. The claim waits for at most the given duration, instead of the budget's. It is for use
// by one goroutine at a time.
//
// Expansions have a share in addition to the budget, so they wait only for each other. Because each
// keeps its bytes while it waits, one at a time may overdraw that share. The caller must limit the
// size of an expansion.
func (b *Budget) Expansion(wait time.Duration) Claim {
	return Claim{budget: b, wait: wait, isExpansion: true}
}

// tryExpand is tryResize for an expansion. The caller must hold the budget's mutex.
func (c *Claim) tryExpand(n int64) bool {
	b, before := c.budget, c.held.all
	switch {
	case c.fitsExpansionShare(c.bytes + n):
		c.held.all = c.bytes + n
		if b.overdrawn == c {
			b.overdrawn = nil
		}
	case b.overdrawn == nil || b.overdrawn == c:
		b.overdrawn, c.held.all = c, min(c.held.all, c.bytes+n)
	default:
		return false
	}
	c.bytes += n
	b.expanded.Add(n)
	b.addHolding(c.caller, holding{expanded: c.held.all - before})
	return true
}

// fitsExpansionShare reports whether the expansion can have this size without an overdraft.
func (c *Claim) fitsExpansionShare(bytes int64) bool {
	b := c.budget
	if bytes <= c.held.all {
		return true
	}
	share := b.limit.all / 2
	others := b.expanded.Load() - c.bytes
	if b.overdrawn != nil && b.overdrawn != c {
		others -= b.overdrawn.bytes - b.overdrawn.held.all
	}
	ofCaller := b.callers[c.caller].expanded - c.held.all + bytes
	isWithinCallerShare := c.caller == 0 || ofCaller <= callerShare(share)
	return others+bytes <= share && bytes <= c.shareOf(share) && isWithinCallerShare
}
