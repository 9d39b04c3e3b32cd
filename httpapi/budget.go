package httpapi

import "cmp"

// midResponseWaits is how long a response that has already started may wait for memory, as a
// multiple of Options.BudgetWait. Such a response can only be aborted, not rejected.
const midResponseWaits = 10

func budgetExhausted() *problem {
	return overloaded("not enough memory for this request: other requests are using the budget (limits.max_inflight_bytes); try again")
}

// reserveMemory reserves n more bytes of the budget until the call ends.
func (u *usage) reserveMemory(n int) error {
	if !u.claim.Grow(u.req.Request.Context(), int64(n)) {
		return budgetExhausted()
	}
	return nil
}

// releaseMemory returns the memory that was reserved for processing the request.
func (u *usage) releaseMemory() {
	u.claim.Release()
	u.expansion.release()
}

// reserveUnsent reserves n bytes of the budget for data that stays in memory until the client reads
// it.
func (rw *responseWriter) reserveUnsent(n int) error {
	ctx := rw.req.Context()
	for waits := 1; !rw.unsent.Grow(ctx, int64(n)); waits++ {
		if rw.status == 0 || waits == midResponseWaits || cmp.Or(ctx.Err(), rw.closing.Err()) != nil {
			return budgetExhausted()
		}
	}
	return nil
}

// reserveOut reserves memory for the response in rw.out, and releases the memory that was reserved
// to build it.
func (rw *responseWriter) reserveOut() error {
	defer rw.usage.releaseMemory()
	if len(rw.out) <= smallBytes || rw.unsent.GrowIfSpare(int64(cap(rw.out))) {
		return nil
	}
	rw.usage.releaseMemory() // the claim may hold the entire budget
	return rw.reserveUnsent(cap(rw.out))
}
