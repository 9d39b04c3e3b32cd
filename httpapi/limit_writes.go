package httpapi

import (
	"context"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/internal/cluster/transferplan"
	"github.com/scribe-ledger/scribe/internal/server/listwire"
	"github.com/scribe-ledger/scribe/ledger"
)

// Nothing overtakes a write that has been proposed. Lists and large writes therefore wait before that,
// where other callers' writes can pass them.

const (
	// maxListedWrites limits the uncommitted writes of all lists to half of the node's proposal queue.
	// A few dozen lists would otherwise fill that queue, which then rejects every caller's writes.
	maxListedWrites = 16 * listwire.MaxWrites
	// contendedListedWrites limits the listed writes of a caller while others write too, because their
	// writes wait behind them. A lone caller gets seven eighths of maxListedWrites, and needs that
	// many to keep distant voters busy.
	contendedListedWrites = 4 * listwire.MaxWrites
	// loneAfter is the time without another caller's write after which a caller is alone.
	loneAfter = 2 * time.Second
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

	contended *quota.Slots // like listed, and needed as well unless the caller is alone
	writers   *recentWriters
}

// recentWriters tracks whether several callers write. It is safe for concurrent use.
type recentWriters struct {
	mu      sync.Mutex
	last    quota.Caller
	lastAt  time.Time // of the last write
	otherAt time.Time // of the last write of any caller but last
}

// note records a write, and reports whether its caller is the only one that has written recently.
func (w *recentWriters) note(who quota.Caller, now time.Time) (isAlone bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if who != w.last {
		w.last, w.otherAt = who, w.lastAt
	}
	w.lastAt = now
	return w.otherAt.IsZero() || now.Sub(w.otherAt) >= loneAfter
}

func newWriteLimits() writeLimits {
	return writeLimits{
		listed: quota.NewSlots(maxListedWrites),
		large:  quota.NewSlotsPerCaller(maxLargeBytes),
		single: quota.NewOpen(maxSingleWrites),

		contended: quota.NewSlotsPerCaller(contendedListedWrites),
		writers:   new(recentWriters),
	}
}

// writeSingle writes a command that is not part of a list or a stream.
func (h kvHandler) writeSingle(c *call, cmd *ledger.Command) (rc ledger.Receipt, err error) {
	if err := h.enterSingle(c); err != nil {
		return rc, err
	}
	defer h.writes.single.Leave(c.req.origin.Caller)
	if err := c.admitConditions(cmd); err != nil {
		return rc, err
	}
	write := func(ctx context.Context) { rc, err = h.backend.Member.Writes.Write(ctx, cmd) }
	if err := c.writeInTurn(largeSlotsOf(cmd), write, h.writes.large); err != nil {
		return rc, err
	}
	return rc, c.explainRejection(cmd, err)
}

// enterSingle counts a single write as uncommitted. Unless it fails, the caller must leave h.writes.single.
func (h kvHandler) enterSingle(c *call) error {
	who := c.req.origin.Caller
	if !h.writes.single.Enter(who) {
		return overloaded("too many of your writes are waiting to commit; nothing was applied")
	}
	h.writes.writers.note(who, time.Now())
	return nil
}

// writeListed writes the commands of a list.
func (h kvHandler) writeListed(c *call, commands []*ledger.Command) (results []ledger.Result, err error) {
	write := func(ctx context.Context) { results = h.backend.Member.Writes.WriteAll(ctx, commands) }
	err = c.writeInTurn(len(commands), write, h.poolsOfList(c)...)
	return results, err
}

// poolsOfList returns the pools from which each write of a list needs a slot.
func (h kvHandler) poolsOfList(c *call) []*quota.Slots {
	if isAlone := h.writes.writers.note(c.req.origin.Caller, time.Now()); isAlone {
		return []*quota.Slots{h.writes.listed}
	}
	return []*quota.Slots{h.writes.contended, h.writes.listed}
}

// writeTransfers decides the transfers of a plan, whose request has bodyBytes.
func (h kvHandler) writeTransfers(c *call, plan *transferplan.Plan, bodyBytes int) error {
	slots, pools := largeSlotsFor(bodyBytes), []*quota.Slots{h.writes.large}
	if len(plan.Results) > 1 {
		slots, pools = len(plan.Results), h.poolsOfList(c)
	} else {
		if err := h.enterSingle(c); err != nil {
			return err
		}
		defer h.writes.single.Leave(c.req.origin.Caller)
	}

	var failure error
	newContext := func() context.Context { return c.req.deadlineContext() }
	write := func(context.Context) { failure = h.backend.Member.Books.DecideTransfers(newContext, plan) }
	if err := c.writeInTurn(slots, write, pools...); err != nil {
		return err
	}
	return failure
}

// largeSlotsOf returns how many of the slots for large writes cmd needs.
func largeSlotsOf(cmd *ledger.Command) int {
	size := 0
	for i := range cmd.Ops {
		size += len(cmd.Ops[i].Value)
	}
	return largeSlotsFor(size)
}

func largeSlotsFor(size int) int {
	if size < largeWriteBytes {
		return 0
	}
	return min(size, maxLargeBytes)
}

// writeInTurn calls write while it holds n slots of each pool. The wait for them counts against the
// write's deadline. If it returns an error, it has not called write.
func (c *call) writeInTurn(n int, write func(context.Context), pools ...*quota.Slots) error {
	ctx := c.req.deadlineContext()
	if n == 0 {
		write(ctx)
		return nil
	}
	wait, cancel := context.WithDeadline(ctx, ctx.deadline)
	defer cancel()
	for _, slots := range pools {
		if slots.Acquire(wait, c.req.origin, int64(n)) != nil {
			return overloaded("too many earlier writes are waiting to commit; nothing was applied")
		}
		defer slots.Release(c.req.origin, int64(n))
	}
	// The caller may have lost access during the wait.
	if err := c.auth.reauthorize(); err != nil {
		return err
	}
	write(ctx)
	return nil
}
