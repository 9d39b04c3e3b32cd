package client

import (
	"context"
	"crypto/sha256"
	"math/big"

	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/security/verify"
	"github.com/scribe-ledger/scribe/tlog"
)

// The record of an add has the new balance and a commitment to its request. A client with verifier keys
// checks the commitment, and repeats the arithmetic on the key's proven preceding version.

const commitHeader = "X-Scribe-Commit"

// addCommitHeader adds the header that asks for commitments, if the client wants them.
func (c *Client) addCommitHeader(header map[string]string) map[string]string {
	if c.opts.CommitAdds || c.verifiesReads() {
		header[commitHeader] = "1"
	}
	return header
}

// acceptCommitments checks the commitment in the stored record of each add, and completes the requested
// record with it. ops must be all entries of the batch. It reports whether no add lacks a commitment.
func acceptCommitments(ops []appendedOp, idempotencyKey string) (isCommitted bool, _ error) {
	isCommitted = true
	for i, op := range ops {
		if op.add == nil {
			continue
		}
		if !integer.IsCommitted(op.stored.ContentType) {
			isCommitted = false
			continue
		}
		if !op.add.isCommittedBy(op.stored.ContentType, idempotencyKey, i, len(ops)) {
			return false, invalidProof("record", "entry %d is the result of another request", op.seq)
		}
		op.record.ContentType = op.stored.ContentType
	}
	return isCommitted, nil
}

// A requestedAdd is an add with the earlier operations of its batch on the same key.
type requestedAdd struct {
	steps   []*BatchOp // the add is the last
	balance *big.Int   // from the receipt
}

// newRequestedBatch returns the operations that the ledger must record for ops. It retains ops.
func newRequestedBatch(ops []BatchOp) []requestedOp {
	requested, steps := make([]requestedOp, len(ops)), map[string][]*BatchOp{}
	hasAdds := countOps(ops, OpAdd) > 0
	for i := range ops {
		op := &ops[i]
		requested[i] = newRequestedOp(op)
		if hasAdds && op.Op != OpCheck {
			steps[op.Key] = append(steps[op.Key], op)
		}
		if op.Op == OpAdd {
			requested[i].add = &requestedAdd{steps: steps[op.Key]}
		}
	}
	return requested
}

// isCommittedBy reports whether contentType commits to the add, as entry index of a batch of count entries.
func (a *requestedAdd) isCommittedBy(contentType, idempotencyKey string, index, count int) bool {
	add := a.steps[len(a.steps)-1]
	r := integer.Request{IdempotencyKey: idempotencyKey, Index: index, Count: count,
		Amount: add.Amount.String(), Min: decimalOrEmpty(add.Min), Max: decimalOrEmpty(add.Max)}
	return r.IsCommittedBy(contentType)
}

// readsLedger reports whether a, which may be nil, is its batch's first write of the key.
func (a *requestedAdd) readsLedger() bool { return a != nil && len(a.steps) == 1 }

// acceptBalances completes the record of each add with its balance from the receipt. It checks all
// that needs no proof: the bounds, and each sum whose operand the batch itself has written.
func acceptBalances(ops []requestedOp, receipt Balances) error {
	balances, last := receipt.Ints(), map[*BatchOp]operand{}
	for i := range ops {
		a, r := ops[i].add, &ops[i].record
		if a == nil {
			continue
		}
		a.balance, balances = balances[0], balances[1:]
		op := a.steps[len(a.steps)-1]
		if !op.isWithinBounds(a.balance) {
			return invalidProof("value", "balance %v of %q violates a bound of its add", a.balance, op.Key)
		}
		if !a.readsLedger() {
			previous := a.steps[len(a.steps)-2]
			before := last[previous]
			if previous.Op != OpAdd {
				before = before.apply(previous)
			}
			if err := a.checkSum(before); err != nil {
				return err
			}
		}
		last[op] = operand{balance: a.balance}
		value := a.balance.Append(nil, 10)
		r.Op, r.ContentType, r.ValueSize, r.ValueHash = tlog.OpPut, integer.ContentType, uint64(len(value)), sha256.Sum256(value)
	}
	return nil
}

// checkSum checks that the add turns before into the balance of the receipt.
func (a *requestedAdd) checkSum(before operand) error {
	op := a.steps[len(a.steps)-1]
	if after := before.apply(op); after.rejection != "" || after.balance.Cmp(a.balance) != 0 {
		return invalidProof("value", "balance %v of %q is not the preceding version plus %v", a.balance, op.Key, op.Amount)
	}
	return nil
}

// proveSum is checkSum for an add that follows the proven version r, which may be nil.
func (wc *writeChecker) proveSum(ctx context.Context, a *requestedAdd, r *tlog.Record) error {
	before, err := wc.proveOperand(ctx, r, new(big.Int).Sub(a.balance, a.steps[0].Amount))
	if err != nil {
		return err
	}
	return a.checkSum(before)
}

// proveOperand returns the operand of the proven version r. It reads the value unless that is the
// canonical form of guess. Both may be nil.
func (wc *writeChecker) proveOperand(ctx context.Context, r *tlog.Record, guess *big.Int) (operand, error) {
	switch value := []byte(decimalOrEmpty(guess)); {
	case !isLive(r):
		return zeroOperand(), nil
	case verify.IsEncrypted(r) || r.ValueSize > integer.MaxValueBytes:
		return parseOperand(nil, verify.IsEncrypted(r)), nil
	case sha256.Sum256(value) == r.ValueHash:
		return parseOperand(value, false), nil
	}
	v, err := wc.values.fetchValue(ctx, wc.via, r, valueOptions{})
	if err != nil {
		return operand{}, err
	}
	return parseOperand(v.Data, false), nil
}

// isAboutBalance reports whether err rejects an add because of the value of its key.
func isAboutBalance(err error) bool {
	return IsCode(err, CodeBoundViolated, CodeIntegerOverflow, CodeNotAnInteger)
}

// justifyAddRejection reports whether the ledger rejects the add with the code of e if the key's
// newest version before the batch is r. If so, it replaces the claims of e with the proven ones.
func (wc *writeChecker) justifyAddRejection(
	ctx context.Context, e *Error, a *requestedAdd, r *tlog.Record,
) (bool, error) {
	x, err := wc.proveOperand(ctx, r, e.Balance)
	if err != nil {
		return false, err
	}
	for i, op := range a.steps {
		if x = x.apply(op); x.rejection != "" && op.Op == OpAdd && i < len(a.steps)-1 {
			return false, nil // An earlier add fails first.
		}
	}
	if x.rejection != e.Code {
		return false, nil
	}
	e.Key, e.Balance = a.steps[0].Key, x.balance
	return true, nil
}
