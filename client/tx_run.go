package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/backoff"
)

// ErrConflict indicates that every attempt of a transaction conflicted with other writes. Nothing
// was appended.
var ErrConflict = errors.New("the transaction conflicted with other writes")

// A conflict is usually over when it is reported, so the first waits are short.
const (
	defaultTxAttempts  = 100
	minConflictBackoff = 2 * time.Millisecond
	maxConflictBackoff = 500 * time.Millisecond
)

// TxOptions holds the optional parameters of [Client.TransactWith].
type TxOptions struct {
	// IdempotencyKey identifies the transaction: of all calls with this key, at most one appends
	// entries, whatever their functions do. It has 1 to 64 bytes, and is random if empty. A call
	// that appends nothing does not use up the key. The ledger remembers the key, even a random
	// one, for its idempotency.retention.
	IdempotencyKey string
	// Attempts limits how often the function runs. The default is 100.
	Attempts int
	// Prove requires Options.Verifiers, and proves the receipt even with Options.UnprovenWrites. If
	// the proof fails, the outcome is unknown. A proven transaction that only reads gets the receipt
	// of a batch with only checks.
	//
	// If an earlier call has committed, its entries and balances are proven to be in the ledger. The
	// function then runs on the state before those entries, and the receipt is Committed if the
	// entries commit to the function's adds. The earlier call's puts and deletes may differ.
	Prove bool
}

// A TxResult describes a transaction that has succeeded.
type TxResult struct {
	// Receipt describes the appended entries. Its Count is 0 if the transaction wrote nothing.
	Receipt BatchReceipt
	// Repeated indicates that an earlier call with the idempotency key appended the entries. If the
	// function ran, its writes and its error were discarded. The caller must also discard any
	// result that the function computed. No proof covers this claim, unless Receipt.Committed is set.
	Repeated bool
}

// Transact runs fn as a serializable transaction. All reads of the [Tx] see one state of the
// ledger, which includes every write acknowledged before the first read. If fn returns nil, its
// writes are appended as one batch, provided that nothing it has read has changed or been
// erased. Otherwise Transact waits briefly and runs fn again, so fn must have no other effects.
//
// If fn returns an error or panics, or a call of the Tx has failed, nothing is appended. An
// *OutcomeUnknownError means that the batch may have been appended; pass its IdempotencyKey to
// [Client.TransactWith] to finish the transaction. Any other error, such as [ErrConflict], means
// that the call appended nothing. All runs of fn are one call, which a final rejection of another call
// with its idempotency key ends with CodeAttemptCancelled.
//
// With Options.Verifiers, every read is proven, and so is the commit; see TxOptions.Prove.
func (c *Client) Transact(ctx context.Context, fn func(*Tx) error) error {
	_, err := c.TransactWith(ctx, TxOptions{}, fn)
	return err
}

// TransactWith is like Transact, but takes options and returns the receipt.
func (c *Client) TransactWith(ctx context.Context, o TxOptions, fn func(*Tx) error) (TxResult, error) {
	if o.Prove && !c.verifiesReads() {
		return TxResult{}, errors.New("client: TxOptions.Prove requires Options.Verifiers")
	}
	// A generated key counts as the caller's, who may use it to finish the transaction later.
	attempts, err := c.beginKeyedCall(ctx, cmp.Or(o.IdempotencyKey, c.keyOr(o.IdempotencyKey)))
	if err != nil {
		return TxResult{}, err
	}
	t := transaction{writeCall: attempts, fn: fn, mayRepeat: o.IdempotencyKey != "", prove: c.provesWrite(o.Prove)}
	t.isTransaction = true
	result, err := t.run(ctx, cmp.Or(o.Attempts, defaultTxAttempts))
	if err == nil && result.Receipt.Count == 0 {
		return result, nil // This settles no earlier call.
	}
	return result, t.end(err)
}

// run makes attempts until one does not conflict.
func (t *transaction) run(ctx context.Context, attempts int) (TxResult, error) {
	if result, err := t.findEarlierCommit(ctx); result.Repeated || err != nil {
		return result, err
	}
	for attempt := 1; ; attempt++ {
		result, isConflict, err := t.attempt(ctx)
		if !isConflict {
			return result, err
		}
		if attempt >= attempts {
			return TxResult{}, fmt.Errorf("client: %w in %d attempts: %w", ErrConflict, attempt, err)
		}
		if waitErr := t.c.opts.Sleep(ctx, backoff.Delay(minConflictBackoff, maxConflictBackoff, attempt, t.c.opts.Rand())); waitErr != nil {
			return TxResult{}, fmt.Errorf("client: %w, after %w: %w", waitErr, ErrConflict, err)
		}
	}
}

// A transaction is one call of TransactWith. All its attempts commit under one idempotency key.
type transaction struct {
	*writeCall
	fn        func(*Tx) error
	mayRepeat bool // the key is the caller's, so another call may use it too
	prove     bool
}

// attempt runs the function once and commits its writes. It reports a conflict only if it is
// certain that nothing was appended.
func (t *transaction) attempt(ctx context.Context) (_ TxResult, isConflict bool, _ error) {
	tx := newTx(ctx, t.c)
	ops, err := tx.run(t.fn)
	if IsCode(tx.err, CodeHistoryChanged) {
		return TxResult{}, true, tx.err
	}
	if len(ops) == 0 {
		// The function may have seen the effect of a concurrent call with the same key. Its verdict,
		// such as "insufficient funds", would then hide that the transaction was applied.
		if result, lookupErr := t.findEarlierCommit(ctx); result.Repeated || lookupErr != nil {
			return result, false, lookupErr
		}
		if err != nil || !t.prove {
			return TxResult{}, false, err
		}
		receipt, err := t.proveReads(ctx, tx)
		if err != nil {
			return TxResult{}, false, err
		}
		return TxResult{Receipt: receipt}, false, nil
	}
	t.position = tx.snapshot.position()
	receipt, err := t.c.writes.writeBatch(ctx, t.writeCall, ops, t.prove)
	if IsCode(err, CodeIdempotencyMismatch) && t.mayRepeat {
		if result, lookupErr := t.findEarlierCommit(ctx); result.Repeated || lookupErr != nil {
			return result, false, lookupErr
		}
		err = t.settleMismatch(err)
	}
	isConflict = IsCode(err, CodePreconditionFailed, CodeKeyNotFound, CodeHistoryChanged, CodeValueErased) &&
		!errors.As(err, new(*OutcomeUnknownError)) && !isMissingAccount(err, ops)
	return TxResult{Receipt: receipt, Repeated: receipt.Repeated}, isConflict, err
}

// isMissingAccount reports whether err is the failure of TxAddOptions.IfExists.
func isMissingAccount(err error, ops []BatchOp) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.Code == CodePreconditionFailed && uint(e.OpIndex) < uint(len(ops)) && ops[e.OpIndex].If == IfExists()
}

// findEarlierCommit returns the result of another call with the caller's idempotency key, if the
// ledger has applied one.
func (t *transaction) findEarlierCommit(ctx context.Context) (TxResult, error) {
	if !t.mayRepeat {
		return TxResult{}, nil
	}
	o, err := t.c.lookUpOutcome(ctx, t.key)
	switch {
	case IsCode(err, CodeIdempotencyKeyNotFound):
		return TxResult{}, nil
	case err != nil:
		return TxResult{}, fmt.Errorf("looking up the transaction's idempotency key: %w", err)
	}
	receipt := BatchReceipt{FirstSeq: o.FirstSeq, LastSeq: o.LastSeq, Count: o.Count, Time: o.Time, Balances: o.Balances,
		Replayed: true}
	if t.prove {
		claimed := receipt
		attempt := func() error {
			receipt = claimed
			return markUnproven(proofRequestError("proving the earlier call", t.proveEarlierCommit(ctx, &receipt)))
		}
		if err := t.c.writes.repeatUntilProven(ctx, t.key, attempt(), attempt); err != nil {
			return TxResult{}, &OutcomeUnknownError{IdempotencyKey: t.key, Err: withoutIdempotencyKey(err)}
		}
	}
	return TxResult{Receipt: receipt, Repeated: true}, nil
}
