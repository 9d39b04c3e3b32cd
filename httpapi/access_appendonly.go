package httpapi

import (
	"errors"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
)

// Each put of an append-only access key gets a last condition: that its key was never written. The
// ledger evaluates it atomically, and only after it has recognized a retry. The same holds
// for the restrictions on the adds and deletes of an access key that allows adds. A deleted key
// counts as written, so deleting a balance does not make room for a put.

// An appendOnlyError is the 403 problem of the op at index.
type appendOnlyError struct {
	*problem
	index int
}

func (e *appendOnlyError) Unwrap() error { return e.problem }

func notAppended(index int, reason string) error {
	return &appendOnlyError{forbidden("your access key is append-only, and " + reason), index}
}

func (az *authorization) isAppendOnly() bool { return az.principal != nil && az.principal.AppendOnly }

// isBalanceOp reports whether op is an add or a delete that an append-only caller may apply to a
// balance.
func (az *authorization) isBalanceOp(op *ledger.WriteOp) bool {
	return az.principal.AllowAdds && (op.Add != nil || !op.IsPut())
}

// restrictOps calls restrictOp for the ops of one command. Their conditions do not see each other, so
// it also rejects a repeated key, except in an op on a balance, which does see the earlier ops.
func (az *authorization) restrictOps(ops []ledger.WriteOp) error {
	if !az.isAppendOnly() {
		return nil
	}
	seen := make(map[string]bool)
	for i := range ops {
		if err := az.restrictOp(&ops[i], i); err != nil {
			return err
		}
		if seen[string(ops[i].Key)] && !az.isBalanceOp(&ops[i]) {
			return notAppended(i, "the batch writes this key twice")
		}
		seen[string(ops[i].Key)] = true
	}
	return nil
}

// restrictOp ensures that an op of an append-only caller can only create its key, add to a balance,
// or delete a balance of 0.
func (az *authorization) restrictOp(op *ledger.WriteOp, index int) error {
	switch {
	case !az.isAppendOnly():
		return nil
	case az.isBalanceOp(op) && op.Add != nil:
		op.Add.OnlyBalance = true
		return nil
	case az.isBalanceOp(op):
		op.OnlyZeroBalance = true
		return nil
	case !op.IsPut():
		return notAppended(index, "cannot delete")
	case slices.ContainsFunc(op.Conditions, func(c ledger.Condition) bool { return c.Kind == ledger.IfMatch }):
		return notAppended(index, "cannot replace a version")
	}
	op.Conditions = append(slices.Clip(op.Conditions), ledger.Condition{Kind: ledger.IfUnchanged, Seqs: []uint64{0}})
	return nil
}

// explainAppendOnly converts err, the result of cmd, if only the restriction of restrictOp has failed.
// A verifying client would take a rejection that its own request does not justify for tampering.
func (c *call) explainAppendOnly(cmd *ledger.Command, err error) error {
	if err == nil || !c.auth.isAppendOnly() {
		return err
	}
	if e, ok := errors.AsType[*ledger.AddError](err); ok {
		isDelete := cmd.Ops[e.OpIndex].OnlyZeroBalance
		switch {
		case e.Balance.Failure == command.NotZero:
			return notAppended(e.OpIndex, fmt.Sprintf("cannot delete a balance of %v; bring it to 0 with an add first", e.Balance.Value))
		case isDelete:
			return notAppended(e.OpIndex, "cannot delete a value that is not a balance of 0")
		case e.Balance.Failure == command.NotInteger:
			return notAppended(e.OpIndex, "the value is not a balance; create a balance with an add")
		}
	}
	failed, ok := errors.AsType[*ledger.PreconditionError](err)
	if !ok || failed.IsCheck || c.auth.isBalanceOp(&cmd.Ops[failed.OpIndex]) {
		return err
	}
	op := &cmd.Ops[failed.OpIndex]
	own := op.Conditions[:len(op.Conditions)-1]
	return c.blameRestriction(op.Key, own, failed, notAppended(failed.OpIndex, "the key was written before"))
}
