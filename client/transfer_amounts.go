package client

import (
	"cmp"
	"context"
	"math/big"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/tlog"
)

// This file implements "The amounts of an earlier call" of docs/reference/format/transfer.md.

// An amountCheck compares an applied record with the entries that follow it.
type amountCheck struct {
	stored *Value // the record's entry
	adds   []transfer.Add
	// requested has the same keys and amounts with this call's bounds, in any order of the keys.
	requested []transfer.Add
	firstSeq  uint64   // of the first add's entry
	bound     []*Entry // see bind

	isProven bool
	err      error // a failed verification
}

// newAmountCheck returns the check of the record in stored, which has applied t before.
func (t *transferCall) newAmountCheck(found transfer.Finding, stored *Value) *amountCheck {
	requested := t.RequestedAdds(found.Record)
	return &amountCheck{stored: stored, adds: found.Record.Adds, requested: requested, firstSeq: found.Record.FirstAddSeq(stored.Seq)}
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

// checkBalances returns a *ProofError if a bound entry is not a balance that its add allows. It needs no
// preceding version, so a server cannot hide a breach by withholding one.
func (k *amountCheck) checkBalances() error {
	for i, e := range k.bound {
		add, balance := &k.adds[i], balanceOfEntry(e)
		if e.Key != add.Key || balance == nil {
			return invalidProof("record", "the transfer in entry %d adds to %q, but entry %d does not", k.stored.Seq, add.Key, e.Seq)
		}
		if err := add.CheckBounds(balance); err != nil {
			return invalidProof("value", "the transfer in entry %d has broken a bound of %q: %w", k.stored.Seq, add.Key, err)
		}
	}
	return nil
}

// An openingBalance is the state of an account before a transfer's batch.
type openingBalance struct {
	balance *big.Int // nil if the value is no integer
	isLive  bool
}

// checkChanges returns a *ProofError if a bound entry does not follow from its add and its account's
// preceding version. checkBalances must have succeeded. opening need not read a value that equals guess.
func (k *amountCheck) checkChanges(opening func(key string, guess *big.Int) (openingBalance, error)) error {
	written := make(map[string]openingBalance)
	for i, e := range k.bound {
		add, after := &k.adds[i], balanceOfEntry(e)
		want := new(big.Int).Sub(after, add.Change())
		before, isWritten := written[e.Key]
		if !isWritten {
			var err error
			before, err = opening(e.Key, want)
			if err != nil {
				return err
			}
		}
		if before.balance == nil || before.balance.Cmp(want) != 0 {
			return invalidProof("value", "the transfer in entry %d adds %s to %q, but its balance went from %v to %v",
				k.stored.Seq, add.Amount, add.Key, before.balance, after)
		}
		if add.IfExists && !before.isLive {
			return invalidProof("record", "the transfer in entry %d requires that %q exists, but has created it", k.stored.Seq, add.Key)
		}
		written[e.Key] = openingBalance{balance: after, isLive: true}
	}
	k.isProven = len(k.bound) == len(k.adds) && k.keepsRequestedBounds()
	return nil
}

// keepsRequestedBounds reports whether the balances are within the bounds of this call. A breach is no
// forgery, because the earlier call may have had other bounds. All entries must be bound.
func (k *amountCheck) keepsRequestedBounds() bool {
	balances := make(map[string][]*big.Int)
	for _, e := range k.bound {
		balances[e.Key] = append(balances[e.Key], balanceOfEntry(e))
	}

	for _, add := range k.requested {
		if add.CheckBounds(balances[add.Key][0]) != nil {
			return false
		}
		balances[add.Key] = balances[add.Key][1:]
	}
	return true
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
		err := cmp.Or(k.checkBalances(), readErr)
		if err == nil {
			err = k.checkChanges(func(key string, guess *big.Int) (openingBalance, error) {
				version := preceding[stateproof.KeyAt{Key: key, Before: k.firstSeq}]
				x, err := c.writes.proveOperand(ctx, version, guess)
				return openingBalance{balance: x.balance, isLive: isLive(version)}, err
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
	entries, err := c.fetchIncluded(ctx, via, slices.Compact(seqs), false)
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
	records, _, err := c.writes.provePlaces(ctx, via, places)
	return records, err
}
