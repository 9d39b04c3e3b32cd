package ledger

import (
	"errors"

	"github.com/scribe-ledger/scribe/internal/payments/terms"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
	"github.com/scribe-ledger/scribe/ledger/command"
)

// applyTransfer is applyWrite for a write with a command.Decision.
func (a *applier) applyTransfer(c *command.Command, now int64, commandBytes int, res *Result) error {
	if c.Write.Decision.Follows && a.lacksOutcome {
		res.Err = ErrStaleLookups
		return nil
	}
	if a.contradictsAssumptions(c.Write.Decision) {
		res.Err, a.lacksOutcome = ErrStaleLookups, true
		return nil
	}

	if err := a.applyWrite(c, now, commandBytes, res); err != nil {
		return err
	}

	// An early void has no adds. If its key is taken, it must become the void of that reservation.
	isRedelivery := IsRecordTaken(res.Err) && command.HasAdd(c.Write.Ops)
	a.lacksOutcome = res.Err != nil && !isRedelivery
	return nil
}

// contradictsAssumptions reports whether a key that x assumes may have changed. Like evaluateChecks, it examines
// only the active memtable, so it performs no I/O, and all replicas agree.
func (a *applier) contradictsAssumptions(x *command.Decision) bool {
	for _, key := range x.Assumed {
		newest := newestIn(a.active, key, ^uint64(0))
		if x.AssumedSince < a.active.First() || (newest.Exists && newest.Seq >= x.AssumedSince) {
			return true
		}
	}
	return false
}

// IsRecordTaken reports whether err rejects a transfer because the key of its record has been written.
func IsRecordTaken(err error) bool {
	failed, ok := errors.AsType[*PreconditionError](err)
	return ok && !failed.IsCheck && failed.OpIndex == 0
}

// declineTransfer turns a transfer into its decline, if its rejection is the reason for one. It returns the
// rejection that remains.
func (a *applier) declineTransfer(c *command.Command, rejection error) (outcome, err error) {
	i, isOfAdd := FindFailedAdd(&c.Write, rejection)
	if !isOfAdd || !c.Write.Decision.Declines(i) {
		return rejection, nil
	}
	return nil, c.Decline(a.indexes.table, DeclineReason(&c.Write, rejection))
}

// FindFailedAdd returns the add of w for which err can decline a transfer, if there is one. A value that is no
// integer declines nothing.
func FindFailedAdd(w *Command, err error) (opIndex int, isFound bool) {
	if failed, ok := errors.AsType[*PreconditionError](err); ok && !failed.IsCheck {
		return failed.OpIndex, w.Ops[failed.OpIndex].Add != nil
	}
	if failed, ok := errors.AsType[*AddError](err); ok {
		return failed.OpIndex, !failed.Balance.Failure.DescribesValue()
	}
	return 0, false
}

// DeclineReason returns the reason for an error in which FindFailedAdd has found an add. If that add has an
// InBook, the error must come from this member's applier, because a forwarded result lacks the terms.
func DeclineReason(w *Command, err error) transfer.Reason {
	i, _ := FindFailedAdd(w, err)
	op := &w.Ops[i]
	failed, ok := errors.AsType[*AddError](err)
	if !ok {
		return transfer.Reason{Code: terms.KeyNotFound, Key: string(op.Key)}
	}

	_, refusal := op.DecideAdd(failed.Balance)
	return transfer.NewReason(string(op.Key), failed.Balance.Value, refusal)
}
