package client

import (
	"context"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/tlog"
)

// proveConditions proves that the conditions of ops held when their entries were appended at seq
// first. A record does not contain its condition, so a proxy could otherwise remove it unnoticed.
// The same holds for the amount of an add. proofs must be verified.
func (wc *writeChecker) proveConditions(
	ctx context.Context, ops []requestedOp, first uint64, under tlog.Checkpoint, proofs *writeProofs,
) (_ Proven, err error) {
	proven := using(inclusionProof).proven(0, under)
	if wc.planConditions().settlesForInclusion() {
		return proven, nil
	}
	if proven.Signed, err = wc.proveRangeChecks(ctx, ops, first); err != nil {
		return proven, err
	}
	before := proofs.selectBefore(dependentKeys(ops), first)
	if before == nil {
		if before, err = wc.proveDependentKeys(ctx, ops, first); err != nil {
			return proven, err
		}
	}
	for i := range ops {
		op := &ops[i]
		if op.condition == (Condition{}) && op.add == nil {
			continue
		}
		// Range checks are proven above, and an add to the batch's own write was checked with the receipt.
		if op.dependsOnKey() {
			preceding := &selection{} // An empty ledger has no version.
			if len(before) > 0 {
				preceding, before = &before[0], before[1:]
			} else if first > 0 {
				key := string(op.record.Key)
				preceding, err = wc.versions.proveSelected(ctx, wc.via, key, AsOfSeq(first-1), Consistency{})
				if err != nil {
					return Proven{}, err
				}
			}
			if err := wc.checkPreceding(ctx, ops, i, first, preceding.record); err != nil {
				return Proven{}, err
			}
			proven.Signed = proven.Signed || preceding.proven.Signed
		}
		proven.Guarantee, proven.AsOf = Current, first
	}
	return proven, nil
}

// provePreceding proves the newest version of key below seq first. proofs must be verified.
func (wc *writeChecker) provePreceding(ctx context.Context, key string, first uint64, proofs *writeProofs) (*selection, error) {
	if first == 0 {
		return &selection{}, nil // An empty ledger has no version.
	}
	if attached := proofs.selectBefore([]string{key}, first); attached != nil {
		return &attached[0], nil
	}
	return wc.versions.proveSelected(ctx, wc.via, key, AsOfSeq(first-1), Consistency{})
}

// checkPreceding checks operation i of a write that was appended at seq first, against the proven version
// that its key had before. That is nil if the key had none.
func (wc *writeChecker) checkPreceding(
	ctx context.Context, ops []requestedOp, i int, first uint64, preceding *tlog.Record,
) error {
	op := &ops[i]
	if !op.condition.holds(preceding) {
		if op.isCheck {
			return invalidProof("record", "the batch was accepted although check %d did not hold", i)
		}
		seq := first + uint64(len(withoutChecks(ops[:i])))
		return invalidProof("record", "entry %d was appended although its condition did not hold", seq)
	}
	if op.add.readsLedger() {
		return wc.proveSum(ctx, op.add, preceding)
	}
	return nil
}

// dependsOnKey reports whether the outcome of op depends on its key's newest version before the batch.
func (op *requestedOp) dependsOnKey() bool {
	return (op.condition != (Condition{}) && !op.isRangeCheck()) || op.add.readsLedger()
}

// dependentKeys returns the key of each operation that depends on it.
func dependentKeys(ops []requestedOp) (keys []string) {
	for i := range ops {
		if ops[i].dependsOnKey() {
			keys = append(keys, string(ops[i].record.Key))
		}
	}
	return keys
}

// proveDependentKeys proves the dependentKeys of ops among the first size entries, in one request.
// It returns nothing if each key needs a proof of its own.
func (wc *writeChecker) proveDependentKeys(ctx context.Context, ops []requestedOp, size uint64) ([]selection, error) {
	keys := dependentKeys(ops)
	if len(keys) < 2 || size == 0 {
		return nil, nil
	}
	var found keySelection
	err := wc.planConditions().run(ctx, func(choice proofChoice) (err error) {
		if choice.isBinary() {
			found, err = wc.binary.selectKeys(ctx, wc.via, choice, keys, stateproof.Request{AsOf: size}, Consistency{})
		}
		return err
	})
	return found.selections, err
}
