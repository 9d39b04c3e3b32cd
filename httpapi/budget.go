package httpapi

import "cmp"

// midAnswerWaits is how many times Options.BudgetWait an answer waits that is under way: it cannot be refused any more, only cut off.
const midAnswerWaits = 10

func noRoom() *problem {
	return overloaded("other requests hold the memory that this one needs (limits.max_inflight_bytes); try again")
}

// hold takes n more bytes of the budget, to be given back when the call ends.
func (u *usage) reserveMemory(n int) error {
	if !u.claim.Grow(u.req.Context(), int64(n)) {
		return noRoom()
	}
	return nil
}

// holdUnsent is hold for bytes that stay until the client reads them.
func (rw *responseWriter) reserveUnsent(n int) error {
	ctx := rw.req.Context()
	for waits := 1; !rw.unsent.Grow(ctx, int64(n)); waits++ {
		if rw.status == 0 || waits == midAnswerWaits || cmp.Or(ctx.Err(), rw.closing.Err()) != nil {
			return noRoom()
		}
	}
	return nil
}

// holdOut holds the answer in c.out, in the place of what was held to make it.
func (rw *responseWriter) reserveOut() error {
	defer rw.usage.claim.Release()
	if len(rw.out) <= smallBytes || rw.unsent.GrowIfSpare(int64(cap(rw.out))) {
		return nil
	}
	rw.usage.claim.Release() // it may be all of the budget
	return rw.reserveUnsent(cap(rw.out))
}
