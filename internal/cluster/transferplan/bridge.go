package transferplan

import (
	"errors"
	"slices"

	"github.com/scribe-ledger/scribe/internal/payments/transfer"
	"github.com/scribe-ledger/scribe/ledger"
)

// Below terms.Level, applying a command cannot decline a transfer. A run then has one transfer, and a second
// command appends its decline if the account is still as the first has found it. This file can go once
// identity.Floor has reached that level.

func isFailedCheck(err error) bool {
	failed, ok := errors.AsType[*ledger.PreconditionError](err)
	return ok && failed.IsCheck
}

// newDecline returns the step that declines s, unless the account has changed since the rejection.
func newDecline(s step, rejection error) *step {
	reason := ledger.DeclineReason(s.cmd, rejection)
	unchanged := ledger.Condition{Kind: ledger.IfNoneMatch, Any: true}
	if failed, ok := errors.AsType[*ledger.AddError](rejection); ok && failed.Exists {
		unchanged = ledger.Condition{Kind: ledger.IfUnchanged, Seqs: []uint64{failed.Seq + 1}}
	}

	cmd := *s.cmd
	cmd.Ops = slices.Clone(cmd.Ops[:cmd.FirstAdd()])
	cmd.Ops[0].Value = transfer.Decline(cmd.Ops[0].Value, reason)
	cmd.Checks = []ledger.Check{{Key: []byte(reason.Key), Condition: unchanged}}

	record := *s.record
	record.Outcome, record.Reason = transfer.Declined, &reason
	return &step{index: s.index, record: &record, cmd: &cmd}
}
