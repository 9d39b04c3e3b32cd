package httpapi

import (
	"context"

	"github.com/scribe-ledger/scribe/internal/base/listwire"
	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/ledger"
)

// Nothing overtakes a write that has been proposed. Lists and large writes therefore wait before that,
// where other callers' writes can pass them.

const (
	// maxListedWrites limits the uncommitted writes of all lists to half of the node's proposal queue.
	// A few dozen lists would otherwise fill that queue, which then rejects every caller's writes.
	maxListedWrites = 16 * listwire.MaxWrites
	// listedWritesPerCaller is enough to keep the log busy. More would only lengthen other callers' wait.
	listedWritesPerCaller = 4 * listwire.MaxWrites
	// maxSingleWrites limits one caller's other uncommitted writes to seven eighths of that queue.
	maxSingleWrites = 7 << 10
	// largeWriteBytes is the size from which a write counts against maxLargeBytes.
	largeWriteBytes = 1 << 20
	// maxLargeBytes limits the uncommitted large writes of one caller. A single write may exceed it.
	maxLargeBytes = 32 << 20
)

// writeLimits holds the slots for uncommitted writes.
type writeLimits struct {
	listed *quota.Slots // one for each write of a list
	large  *quota.Slots // one for each byte
	single *quota.Open
}

func newWriteLimits() writeLimits {
	return writeLimits{
		listed: quota.NewSlotsWithShare(maxListedWrites, listedWritesPerCaller),
		large:  quota.NewSlotsPerCaller(maxLargeBytes),
		single: quota.NewOpen(maxSingleWrites),
	}
}

// writeSingle writes a command that is not part of a list or a stream.
func (h kvHandler) writeSingle(c *call, cmd *ledger.Command) (rc ledger.Receipt, err error) {
	who := c.req.origin.Caller
	if !h.writes.single.Enter(who) {
		return rc, overloaded("too many of your writes are waiting to commit; nothing was applied")
	}
	defer h.writes.single.Leave(who)
	if err := c.admitConditions(cmd); err != nil {
		return rc, err
	}
	write := func(ctx context.Context) { rc, err = h.backend.Write(ctx, cmd) }
	if err := c.writeInTurn(h.writes.large, largeSlotsOf(cmd), write); err != nil {
		return rc, err
	}
	return rc, c.explainRejection(cmd, err)
}

// largeSlotsOf returns how many of the slots for large writes cmd needs.
func largeSlotsOf(cmd *ledger.Command) int {
	size := 0
	for i := range cmd.Ops {
		size += len(cmd.Ops[i].Value)
	}
	if size < largeWriteBytes {
		return 0
	}
	return min(size, maxLargeBytes)
}

// writeInTurn calls write while it holds n slots. The wait for them counts against the write's deadline.
// If it returns an error, it has not called write.
func (c *call) writeInTurn(slots *quota.Slots, n int, write func(context.Context)) error {
	ctx := c.req.deadlineContext()
	if n == 0 {
		write(ctx)
		return nil
	}
	wait, cancel := context.WithDeadline(ctx, ctx.deadline)
	err := slots.Acquire(wait, c.req.origin, int64(n))
	cancel()
	if err != nil {
		return overloaded("too many earlier writes are waiting to commit; nothing was applied")
	}
	defer slots.Release(c.req.origin, int64(n))
	// The caller may have lost access during the wait.
	if err := c.auth.reauthorize(); err != nil {
		return err
	}
	write(ctx)
	return nil
}
