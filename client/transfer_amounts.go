package client

import (
	"context"
	"math/big"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/integer"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/tlog"
)

// This file implements "The amounts of an earlier call" of docs/reference/format/transfer.md.

// An amountCheck compares an applied record with the entries that follow it.
type amountCheck struct {
	stored   *Value // the record's entry
	adds     []recordedAdd
	firstSeq uint64   // of the first add's entry
	bound    []*Entry // see bind

	isProven bool
	err      error // a failed verification
}

// newAmountCheck returns the check of a value that is a valid record.
func newAmountCheck(stored *Value) *amountCheck {
	record, _ := parseTransferRecord(stored)
	k := &amountCheck{stored: stored, adds: record.Adds, firstSeq: stored.Seq + 1}
	if record.HasSubject {
		k.firstSeq++
	}
	return k
}

// bind keeps the leading entries that must be adds of the record's own batch.
func (k *amountCheck) bind(entries map[uint64]*Entry) {
	for i := range k.adds {
		e := entries[k.firstSeq+uint64(i)]
		isCommitted := e != nil && e.HasValue && integer.IsCommitted(e.ContentType)
		if !isCommitted || !e.Time.Equal(k.stored.Time) || e.Principal != k.stored.Principal {
			return
		}
		k.bound = append(k.bound, e)
	}
}

// compare returns a *ProofError if a bound entry contradicts its add. balanceBefore returns a key's
// balance before the batch, or nil if that is no integer. It need not read a value that equals guess.
func (k *amountCheck) compare(balanceBefore func(key string, guess *big.Int) (*big.Int, error)) error {
	written := make(map[string]*big.Int)
	for i, e := range k.bound {
		add, after := k.adds[i], balanceOfEntry(e)
		if e.Key != add.Key || after == nil {
			return invalidProof("record", "the transfer in entry %d adds to %q, but entry %d does not", k.stored.Seq, add.Key, e.Seq)
		}
		want := new(big.Int).Sub(after, parseBalance(add.Amount))
		before, isWritten := written[e.Key]
		if !isWritten {
			var err error
			before, err = balanceBefore(e.Key, want)
			if err != nil {
				return err
			}
		}
		if before == nil || before.Cmp(want) != 0 {
			return invalidProof("value", "the transfer in entry %d adds %s to %q, but its balance went from %v to %v",
				k.stored.Seq, add.Amount, add.Key, before, after)
		}
		written[e.Key] = after
	}
	k.isProven = len(k.bound) == len(k.adds)
	return nil
}

// checkAmounts runs the checks with shared reads. A check that the server cannot serve stays unproven,
// because the record alone decides the outcome.
func (c *Client) checkAmounts(ctx context.Context, checks []*amountCheck) {
	if len(checks) == 0 {
		return
	}
	// An archive that hangs must leave time for the rest of the call.
	if deadline, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)/2)
		defer cancel()
	}
	preceding, readErr := c.readAmounts(ctx, checks)
	for _, k := range checks {
		err := readErr
		if readErr == nil {
			err = k.compare(func(key string, guess *big.Int) (*big.Int, error) {
				x, err := c.writes.proveOperand(ctx, preceding[stateproof.KeyAt{Key: key, Before: k.firstSeq}], guess)
				return x.balance, err
			})
		}
		if isVerdict(err) {
			k.err = err
		}
	}
}

// readAmounts binds the entries of the checks, and returns the versions that precede them.
func (c *Client) readAmounts(ctx context.Context, checks []*amountCheck) (map[stateproof.KeyAt]*tlog.Record, error) {
	via := c.direct()
	via.lastsLong = CodeColdUnavailable
	var seqs []uint64
	for _, k := range checks {
		// A checkpoint covers whole batches, and a record that was copied alone may be the last entry.
		end := min(k.firstSeq+uint64(len(k.adds)), c.Pin().Size)
		for seq := k.firstSeq; seq < end; seq++ {
			seqs = append(seqs, seq)
		}
	}
	if len(seqs) == 0 {
		return nil, nil
	}
	slices.Sort(seqs)
	entries, err := c.fetchIncluded(ctx, via, slices.Compact(seqs))
	if err != nil {
		return nil, err
	}
	var places []stateproof.KeyAt
	for _, k := range checks {
		k.bind(entries)
		for _, e := range k.bound {
			places = append(places, stateproof.KeyAt{Key: e.Key, Before: k.firstSeq})
		}
	}
	return c.writes.provePlaces(ctx, via, places)
}
