package client

import (
	"context"
	"errors"
	"math/big"
	"slices"

	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/tlog"
)

// A transaction that commits a batch is proven like any batch. This file has the proofs for
// TxOptions.Prove where the call sends no batch: it has only read, or an earlier call has committed.

// maxTxEntries is the number of entries that a transaction can append.
const maxTxEntries = 10_000

// proveReads returns the receipt of a transaction that has written nothing. It is that of a batch
// with only checks, which held at the transaction's snapshot.
func (t *transaction) proveReads(ctx context.Context, tx *Tx) (BatchReceipt, error) {
	if tx.snapshot.state == nil {
		return BatchReceipt{}, nil
	}
	receipt := BatchReceipt{FirstSeq: tx.snapshot.state.AsOf}
	checks := newRequestedBatch(tx.buildChecks(tx.reads))
	return receipt, t.c.writes.proveChecks(ctx, checks, &receipt)
}

// proveEarlierCommit proves the entries that the server attributes to the idempotency key, and
// replaces the claims in r with what is proven.
func (t *transaction) proveEarlierCommit(ctx context.Context, r *BatchReceipt) error {
	wc := t.c.writes
	if r.Count > maxTxEntries || r.LastSeq < r.FirstSeq {
		return invalidProof("record", "a transaction cannot have %d entries from seq %d", r.Count, r.FirstSeq)
	}
	entries := appendedFrom(r.FirstSeq, make([]requestedOp, r.Count))
	under, err := wc.proveStored(ctx, new(writeProofs), entries, true)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if e.stored.Time != r.Time.UnixMicro() {
			// No hash covers the extent of a batch, but all its entries have one time and one writer.
			return invalidProof("record", "entry %d does not belong to the transaction", e.seq)
		}
		if err := wc.own.checkPrincipal(e.stored.Principal, false); err != nil {
			return err
		}
	}
	balances, err := wc.proveBalances(ctx, entries, r.Balances.Ints())
	if err != nil {
		return err
	}
	r.Balances = formatBalances(balances)
	r.Proven = using(inclusionProof).proven(0, under)

	hasCommitment := slices.ContainsFunc(entries, func(e appendedOp) bool { return integer.IsCommitted(e.stored.ContentType) })
	if !hasCommitment {
		return nil
	}
	return t.proveEarlierAdds(ctx, r, entries, balances, under)
}

// proveBalances returns the balance of each entry, or nil for an entry that has none. It reads only
// the values that the server's claims do not predict.
func (wc *writeChecker) proveBalances(ctx context.Context, entries []appendedOp, claims []*big.Int) ([]*big.Int, error) {
	balances := make([]*big.Int, len(entries))
	for i, e := range entries {
		if !integer.IsBalance(e.stored.ContentType) {
			continue
		}
		var guess *big.Int
		if len(claims) > 0 {
			guess, claims = claims[0], claims[1:]
		}
		x, err := wc.proveOperand(ctx, e.stored, guess)
		if err != nil {
			return nil, err
		}
		balances[i] = x.balance
	}
	return balances, nil
}

// formatBalances returns the balances that are not nil.
func formatBalances(balances []*big.Int) Balances {
	var text []byte
	for _, n := range balances {
		if n == nil {
			continue
		}
		if len(text) > 0 {
			text = append(text, ' ')
		}
		text = n.Append(text, 10)
	}
	return Balances(text)
}

// proveEarlierAdds sets r.Committed if the entries commit to the adds of the transaction's function.
// The function may differ from that of the earlier call, so other adds are not an error.
func (t *transaction) proveEarlierAdds(
	ctx context.Context, r *BatchReceipt, entries []appendedOp, balances []*big.Int, under tlog.Checkpoint,
) error {
	ops, err := t.runAsOf(ctx, r.FirstSeq)
	if err != nil {
		return err
	}
	requested := withoutChecks(newRequestedBatch(ops))
	if len(requested) != len(entries) {
		return nil
	}
	var adds []requestedOp
	var results []*big.Int
	for i, op := range requested {
		stored := entries[i].stored
		if (op.add != nil) != integer.IsCommitted(stored.ContentType) {
			return nil
		}
		if op.add == nil {
			continue
		}
		if string(op.record.Key) != string(stored.Key) || balances[i] == nil {
			return nil
		}
		requested[i].stored = stored
		op.condition = Condition{} // No commitment covers it, so the earlier call may have lacked it.
		adds = append(adds, op)
		results = append(results, balances[i])
	}
	isCommitted, _ := acceptCommitments(appendedFrom(r.FirstSeq, requested), t.key)
	if !isCommitted || acceptBalances(adds, formatBalances(results)) != nil {
		return nil
	}
	r.Committed = true
	r.Balances = formatBalances(results)
	r.Proven, err = t.c.writes.proveConditions(ctx, adds, r.FirstSeq, under, new(writeProofs))
	return err
}

// runAsOf runs the transaction's function on the first size entries, and returns the batch that it
// would commit. Transactions are serializable, so a transaction that has committed at that size has
// read the same values. The batch is empty if the function or one of its adds fails.
func (t *transaction) runAsOf(ctx context.Context, size uint64) ([]BatchOp, error) {
	tx := newTx(ctx, t.c)
	tx.snapshot.state = &Values{AsOf: size}
	ops, _ := tx.run(t.fn)
	hasRejectedAdd := isAboutBalance(tx.err) || IsCode(tx.err, CodeAddToSubject, CodePreconditionFailed)
	if errors.Is(tx.err, ErrTxDone) || hasRejectedAdd {
		return ops, nil
	}
	return nil, tx.err
}
