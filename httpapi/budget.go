package httpapi

import (
	"cmp"
	"net/http"
	"time"
)

// midAnswerWaits is how many times Options.BudgetWait an answer waits that is under way: it cannot be refused any more, only cut off.
const midAnswerWaits = 10

func noRoom() *problem {
	return overloaded("other requests hold the memory that this one needs (limits.max_inflight_bytes); try again")
}

// hold takes n more bytes of the budget, to be given back when the call ends.
func (c *call) hold(n int) error {
	if !c.held.Grow(c.r.Context(), int64(n)) {
		return noRoom()
	}
	return nil
}

// holdUnsent is hold for bytes that stay until the client reads them.
func (c *call) holdUnsent(n int) error {
	ctx := c.r.Context()
	for waits := 1; !c.unsent.Grow(ctx, int64(n)); waits++ {
		if c.status == 0 || waits == midAnswerWaits || cmp.Or(ctx.Err(), c.api.closing.Err()) != nil {
			return noRoom()
		}
	}
	return nil
}

// holdOut holds the answer in c.out, in the place of what was held to make it.
func (c *call) holdOut() error {
	defer c.held.Release()
	if len(c.out) <= smallBytes || c.unsent.GrowIfSpare(int64(cap(c.out))) {
		return nil
	}
	c.held.Release() // it may be all of the budget
	return c.holdUnsent(cap(c.out))
}

// interruptRead ends a read of the body, from any goroutine.
func (c *call) interruptRead() {
	_ = http.NewResponseController(c.w).SetReadDeadline(time.Unix(1, 0))
}
