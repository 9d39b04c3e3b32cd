package ledger

import (
	"errors"
	"time"

	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// checkPreconditions evaluates a command's conditions, checks that each deleted key is live, and sets
// the value of each add to its sum. It examines the entries added since the command's lookups and
// relies on the lookups for older ones. outcome is the reason that the command appends nothing, if any.
// A failed condition or delete takes precedence over a rejected add, even that of an earlier op.
func (a *applier) checkPreconditions(w *Command, found Lookups) (outcome, err error) {
	if command.Dependent(w.Ops) == 0 {
		return nil, nil
	}
	a.l.mayWait.Store(true)
	v, err := a.l.acquire()
	if err != nil {
		return nil, err
	}
	defer v.release()
	var sums adder
	if command.CountBalances(w.Ops) > 0 {
		sums.earlier = make(map[string]*WriteOp)
	}
	dependent, balances := 0, 0
	for i := range w.Ops {
		op := &w.Ops[i]
		var newest typedVersion
		var balance command.Balance
		if op.DependsOnKey() {
			newest, err = a.l.replay.newestVersion(v, op.Key, found.Size, ^uint64(0))
			if err != nil {
				return nil, err
			}
			if op.ReadsBalance() {
				balance = newest.balance()
				if !newest.Exists && len(found.Newest) > 0 {
					balance = found.Balances[balances]
				}
				balances++
			}
			if !newest.Exists {
				newest.Lookup = lookupAt(found.Newest, dependent)
			}
			if outcome := evaluateOp(op, i, newest.Lookup); outcome != nil {
				return outcome, nil
			}
			dependent++
		}
		sums.resolve(op, i, newest.Lookup, balance)
	}
	return sums.rejected, nil
}

// evaluateOp returns the reason that op i fails, given the newest version of its key, or nil.
func evaluateOp(op *WriteOp, i int, newest Lookup) error {
	if op.IsOutdatedBy(newest) {
		return ErrStaleLookups
	}

	for _, c := range op.OwnConditions() {
		if !c.Holds(newest) {
			return &PreconditionError{OpIndex: i, Exists: newest.Exists, Seq: newest.Seq}
		}
	}
	if op.Op == tlog.OpDelete && !newest.Live {
		return &NotFoundError{OpIndex: i, Tombstone: newest.Exists, Seq: newest.Seq}
	}
	return nil
}

// checkPreconditionsWithRetry evaluates the checks and then calls checkPreconditions, retrying
// while the object store is unavailable.
//
// The store is needed in only two cases, and only the first time that this member applies the command
// (see replayLookups). First, a segment that was sealed after the lookups may already be evicted, as
// after a snapshot. Second, the command may come from an older version that does not include lookups.
func (a *applier) checkPreconditionsWithRetry(w *Command, found Lookups) (outcome, err error) {
	if found.Size > a.next {
		found = Lookups{} // lookups cannot cover entries that were never committed
	}
	ofChecks := found.Newest[max(0, len(found.Newest)-len(w.Checks)):]
	if outcome := a.evaluateChecks(w.Checks, found.Size, ofChecks); outcome != nil {
		return outcome, nil
	}
	err = a.retryColdReads(func() (err error) {
		outcome, err = a.checkPreconditions(w, found)
		return err
	})
	return outcome, err
}

// retryColdReads calls read until it returns something other than a *ColdError. The outcome of a
// command must not be guessed, so this replica retries indefinitely and falls behind without
// blocking others. With Options.Manual it returns the error, and the owner calls ApplyBatch again
// with the remaining commands.
func (a *applier) retryColdReads(read func() error) error {
	defer a.endWait()
	for pause := retryMin; ; pause = min(2*pause, retryMax) {
		err := read()
		if err == nil {
			return nil
		}
		a.setStuck(err)
		if _, isCold := errors.AsType[*ColdError](err); a.l.opts.Manual || !isCold {
			return err
		}
		if a.l.opts.Superseded != nil && a.l.opts.Superseded() {
			return err
		}
		if err := a.publish(); err != nil { // let clients receive the results of earlier commands
			return err
		}
		a.l.metrics.applyStalls.Inc()
		a.l.opts.Logger.Warn("apply is waiting for a segment in the object store", "error", err, "retry_in", pause)
		select {
		case <-a.l.closing.Done():
			return ErrClosed
		case <-a.l.opts.After(pause):
		}
	}
}

// ApplyMayWait reports whether ApplyBatch is evaluating preconditions or looking up a retained
// idempotency key or its receipt. These reads may block for as long as the object store is
// unavailable.
func (l *Ledger) ApplyMayWait() bool { return l.mayWait.Load() }

// endWait clears mayWait. It loads first, to spare unconditional writes an atomic store.
func (a *applier) endWait() {
	if a.l.mayWait.Load() {
		a.l.mayWait.Store(false)
	}
}

// stuckApply holds the results of ApplyStuck.
type stuckApply struct {
	since time.Time
	cause error
}

// setStuck records a precondition error that may be permanent, or clears the previous one.
func (a *applier) setStuck(err error) {
	was := a.l.stuck.Load()
	switch permanent := errors.As(err, new(*ColdError)) && isObjectFault(err); {
	case !permanent && was != nil:
		a.l.stuck.Store(nil)
	case permanent && was == nil:
		a.l.stuck.Store(&stuckApply{a.l.opts.Now(), err})
	}
}

// isObjectFault reports whether err means that the object itself is corrupt, missing or forbidden.
// An unavailable store, in contrast, is expected to recover.
func isObjectFault(err error) bool {
	var refused interface{ Refused() bool }
	return errors.As(err, new(*vfs.CorruptError)) || (errors.As(err, &refused) && refused.Refused())
}

// ApplyStuck reports whether ApplyBatch is waiting for a corrupt, missing or forbidden object. It
// returns the object's error and the time at which the wait began. The error is nil if there is no
// such wait. The wait may never end: if the segment is compacted later in the log, no member
// repairs its object. The remedy is a snapshot from a member that has applied the blocked entry.
func (l *Ledger) ApplyStuck() (since time.Time, cause error) {
	s := l.stuck.Load()
	if s == nil {
		return time.Time{}, nil
	}
	return s.since, s.cause
}
