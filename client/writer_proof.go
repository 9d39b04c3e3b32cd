package client

import (
	"context"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
)

// checkOutcomes checks every receipt and proves every rejection, if the client had verifier keys when the
// operations were added. With prove, it also proves the receipts. An operation whose proof is missing then
// gets an unknown outcome, because keeping it would block the Writer for as long as no member can sign.
func (b *writeBuffer) checkOutcomes(ctx context.Context, outcomes []Written, prove bool) error {
	if len(b.requested) != len(b.keys) {
		return nil
	}

	unproven := proofRequestError("proving the operations", b.proveEntries(ctx, outcomes, prove))
	if unproven != nil && !(prove && isProofMissing(unproven)) {
		return unproven
	}

	var unprovenRejection error // The other rejections would fail in the same way, each after its own retries.
	for i := range outcomes {
		o := &outcomes[i]
		switch {
		case o.Err == nil && unproven != nil:
			*o = b.unknownOutcome(i, markUnproven(unproven))
		case o.Err == nil:
			if err := b.checkReceipt(ctx, i, &o.Receipt); err != nil {
				return err
			}
		case unprovenRejection != nil && isAboutKey(o.Err):
			*o = b.unknownOutcome(i, unprovenRejection)
		default:
			err := b.c.writes.checkRejection(ctx, o.Err, b.requested[i:i+1], b.c.own.sizeBefore(b.known[i]))
			if err == o.Err {
				continue
			}
			if !prove || !isProofMissing(err) {
				return err
			}
			unprovenRejection = withoutIdempotencyKey(err)
			*o = b.unknownOutcome(i, unprovenRejection)
		}
	}
	return nil
}

// unknownOutcome returns the outcome of pending operation i, whose result line could not be proven.
func (b *writeBuffer) unknownOutcome(i int, cause error) Written {
	err := &OutcomeUnknownError{IdempotencyKey: b.idempotencyKey(i), RepeatUntil: b.first.repeatUntil, Err: cause}
	return Written{Key: b.keys[i], Err: err}
}

// checkReceipt checks and remembers the receipt of pending operation i.
func (b *writeBuffer) checkReceipt(ctx context.Context, i int, r *Receipt) error {
	pending := b.known[i]
	pending.idempotencyKey = b.idempotencyKey(i)
	if err := b.c.writes.checkReceipt(ctx, pending, &b.requested[i], r); err != nil {
		return err
	}
	b.c.own.recordWrite(b.requested[i:i+1], r.Seq, r.Time)
	return nil
}

// proveEntries proves the entries of the puts with a subject. With all, it proves the entry and the
// condition of each operation that has a receipt, and sets the receipt's Proven.
func (b *writeBuffer) proveEntries(ctx context.Context, outcomes []Written, all bool) error {
	wc := &b.c.writes
	var appended []appendedOp
	var receipts []*Receipt
	for i := range outcomes {
		op, r := &b.requested[i], &outcomes[i].Receipt
		if outcomes[i].Err == nil {
			op.isInherited = op.canInherit && r.Encrypted
			appended = append(appended, appendedOp{op, r.Seq})
			receipts = append(receipts, r)
		}
	}

	under, err := wc.proveStored(ctx, new(writeProofs), slices.Clone(appended), all)
	if err != nil || !all {
		return err
	}

	for i, op := range appended {
		r := receipts[i]
		if r.Principal != op.stored.Principal {
			return invalidProof("record", "receipt does not match the record of entry %d", op.seq)
		}
		if err := op.checkStored(r.Time); err != nil {
			return err
		}
		r.Proven = using(inclusionProof).proven(0, under)
	}
	return wc.proveSeparateConditions(ctx, appended, receipts)
}

// proveSeparateConditions is proveConditions for operations that were applied one by one, each with its
// receipt. They share their requests.
func (wc *writeChecker) proveSeparateConditions(ctx context.Context, ops []appendedOp, receipts []*Receipt) error {
	isConditional := func(op appendedOp) bool { return op.dependsOnKey() }
	if !slices.ContainsFunc(ops, isConditional) || wc.planConditions().settlesForInclusion() {
		return nil
	}

	var places []stateproof.KeyAt
	for _, op := range ops {
		// No version precedes entry 0, and that place would select the current state.
		if isConditional(op) && op.seq > 0 {
			places = append(places, op.place())
		}
	}
	preceding, isSigned, err := wc.provePlaces(ctx, wc.via, places)
	if err != nil {
		return err
	}

	for i, op := range ops {
		if !isConditional(op) {
			continue
		}
		if !op.condition.holds(preceding[op.place()]) {
			return invalidProof("record", "entry %d was appended although its condition did not hold", op.seq)
		}
		proven := &receipts[i].Proven
		proven.Guarantee, proven.AsOf, proven.Signed = Current, op.seq, isSigned
	}
	return nil
}

// place returns the key of op among the entries that precede it.
func (op appendedOp) place() stateproof.KeyAt {
	return stateproof.KeyAt{Key: string(op.record.Key), Before: op.seq}
}
