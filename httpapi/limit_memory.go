package httpapi

import (
	"cmp"
	"context"
	"fmt"
	"unsafe"

	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
)

// midResponseWaits is how long a response that has already started may wait for memory, as a
// multiple of Options.BudgetWait. Such a response can only be aborted, not rejected.
const midResponseWaits = 10

func budgetExhausted() *problem {
	return overloaded("not enough memory for this request: other requests are using the budget (limits.max_inflight_bytes); try again")
}

// reserveMemory reserves n more bytes of the budget until the call ends.
func (u *usage) reserveMemory(n int) error {
	if !u.claim.Grow(u.req.clientContext(), int64(n)) {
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

const (
	// expansionStep is the increment in which an expansion is reserved. A remainder below it is part
	// of the memory of a connection, so a small write does not touch the budget.
	expansionStep = quota.SmallBytes
	// rowCopies is how often the encoded rows of a write are in memory: as derived, and in the command.
	rowCopies = 2
	// batchOpBytes is the memory of an operation or check of a batch, besides its key and value: once
	// decoded from the request, once decoded from the command, and as an entry.
	batchOpBytes = 2*int(unsafe.Sizeof(ledger.WriteOp{})) + ledger.EntryOverheadBytes
)

// expansion charges the budget for the memory that a request builds up piece by piece: the
// operations and index rows of a write, or an evidence document. It implements command.RowMeter.
// Release it before sending anything, because other requests may be waiting for it.
type expansion struct {
	ctx            context.Context
	claim          quota.Claim
	gate           *coldGate // of the same request
	maxMemory      int64     // see Options.MaxRequestMemory
	used, reserved int
}

// charge adds n bytes, which may be negative. It waits for the budget if necessary.
func (e *expansion) charge(n int) error {
	need := (e.used + n) / expansionStep * expansionStep
	if !e.grow(int64(need - e.reserved)) {
		return budgetExhausted()
	}
	e.claim.Shrink(int64(e.reserved - need))
	e.used, e.reserved = e.used+n, need
	return nil
}

// grow is like quota.Claim.Grow, but gives up the share of cold reads during a wait. The memory may
// belong to reads that are waiting for that share, and both sides would then wait until their timeouts.
func (e *expansion) grow(n int64) bool {
	if n <= 0 || e.claim.TryGrow(n) {
		return true
	}

	resume := e.gate.suspend()
	defer resume()
	return e.claim.Grow(e.ctx, n)
}

// release returns all charged bytes.
func (e *expansion) release() {
	e.claim.Shrink(int64(e.reserved))
	e.used, e.reserved = 0, 0
}

// ChargeRows implements command.RowMeter.
func (e *expansion) ChargeRows(total command.Rows, addedBytes int) error {
	if e.maxMemory > 0 && ledger.RowMemory(&total)+rowCopies*int64(total.EncodedBytes()) > e.maxMemory {
		return rowMemoryError(e.maxMemory)
	}
	return e.charge(rowCopies * addedBytes)
}

// rowMemoryError is a command.ErrTooManyRows for a write that exceeds this Options.MaxRequestMemory.
type rowMemoryError int64

func (e rowMemoryError) Error() string {
	return fmt.Sprintf("the index rows of the write need more than %d MiB, which this node's memory limit does not allow: "+
		"split it into smaller batches, or give the node more memory", e>>20)
}

func (rowMemoryError) Unwrap() error { return command.ErrTooManyRows }
