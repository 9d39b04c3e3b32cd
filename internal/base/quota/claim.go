package quota

import "context"

// Claim is what one request has of a budget. It must not be copied once it is used.
type Claim struct {
	budget *Budget
	unread bool

	// The budget's mutex guards the rest while the claim is not small, or waits.
	bytes     int64 // that were asked for
	held      charge
	interrupt func() // set while the claim is an upload
	evicted   bool
}

// Claim returns an empty claim, which is for one goroutine at a time.
func (b *Budget) Claim() Claim { return Claim{budget: b} }

// Unread returns an empty claim for bytes that stay until a client reads them. One goroutine may shrink it while another one grows it.
func (b *Budget) Unread() Claim { return Claim{budget: b, unread: true} }

// Grow adds n bytes, and waits for them if need be. False says that there is no room, and that the claim is as it was.
func (c *Claim) Grow(ctx context.Context, n int64) bool {
	return n <= 0 || c.growNow(n) || c.budget.await(ctx, c, n)
}

func (c *Claim) growNow(n int64) bool {
	if !c.small(n) {
		c.budget.mu.Lock()
		defer c.budget.mu.Unlock()
	}
	return !c.evicted && c.resize(n)
}

// GrowIfSpare is Grow for bytes that an answer can do without. It does not wait, and leaves a quarter of the share of unread answers.
func (c *Claim) GrowIfSpare(n int64) bool {
	b := c.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.unread+n <= b.limit.unread/4*3 && c.resize(n)
}

// Shrink gives back n of the claim's bytes.
func (c *Claim) Shrink(n int64) {
	if n <= 0 {
		return
	}
	b, small := c.budget, c.small(0)
	if small {
		if c.resize(-n); b.waiting.Load() == 0 {
			return
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if !small {
		c.resize(-n)
	}
	b.settle()
}

// Release gives back all of the claim, and ends its upload.
func (c *Claim) Release() {
	c.Shrink(c.bytes)
	c.EndUpload()
}

// small says whether the claim may use the reserve when it has n bytes more.
func (c *Claim) small(n int64) bool {
	return !c.unread && c.interrupt == nil && c.bytes+n <= SmallBytes
}

// chargeWith is what the claim holds when it has n bytes more.
func (c *Claim) chargeWith(n int64) charge {
	b, bytes := c.budget, c.bytes+n
	if c.small(n) {
		return charge{all: min(bytes, b.ceiling(bytes))}
	}
	large := min(bytes, b.limit.large)
	if c.unread {
		return charge{all: large, large: large, unread: min(bytes, b.limit.unread)}
	}
	return charge{all: large, large: large}
}

// resize changes the claim by n bytes if there is room. The caller holds the budget's mutex, unless the claim is small and stays so.
func (c *Claim) resize(n int64) bool {
	b, to := c.budget, c.chargeWith(n)
	if n <= 0 { // what is given back never needs room
		to.all, to.large = min(to.all, c.held.all), min(to.large, c.held.large)
	}
	large, unread := to.large-c.held.large, to.unread-c.held.unread
	if large > 0 && b.large+large > b.limit.large || unread > 0 && b.unread+unread > b.limit.unread ||
		!b.take(to.all-c.held.all, b.ceiling(c.bytes+n)) {
		return false
	}
	if large != 0 || unread != 0 {
		b.large, b.unread = b.large+large, b.unread+unread
	}
	c.bytes, c.held = c.bytes+n, to
	return true
}
