package main

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"math/big"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/payments/integer"
)

// A balanceChange describes a version that is a balance. A field is nil if it is unknown.
type balanceChange struct{ amount, balance *big.Int }

// newBalanceChange returns the change of a version, given the balance before it, which may be nil.
func newBalanceChange(contentType string, value []byte, before *big.Int) (c balanceChange) {
	if integer.IsBalance(contentType) {
		c.balance = balanceAfter(false, value)
	}
	if c.balance != nil && before != nil {
		c.amount = new(big.Int).Sub(c.balance, before)
	}
	return c
}

// balanceAfter returns the balance that a version leaves for the next add, or nil if it is unknown.
func balanceAfter(isDelete bool, value []byte) *big.Int {
	if x, err := integer.ParseValue(value); err == nil || isDelete {
		return x.Big()
	}
	return nil
}

// appendToRow adds c to the end of a line of a text list.
func (c balanceChange) appendToRow(row string) string {
	if c.balance == nil {
		return row
	}
	amount := "?"
	if c.amount != nil {
		amount = fmt.Sprintf("%+d", c.amount)
	}
	return fmt.Sprintf("%s  amount %10s  balance %10d\n", strings.TrimSuffix(row, "\n"), amount, c.balance)
}

// appendToJSON adds the fields of c to a JSON object.
func (c balanceChange) appendToJSON(doc []byte) []byte {
	if c.amount != nil {
		doc = fmt.Appendf(doc[:len(doc)-1], `,"amount":"%d"}`, c.amount)
	}
	if c.balance != nil {
		doc = fmt.Appendf(doc[:len(doc)-1], `,"balance":"%d"}`, c.balance)
	}
	return doc
}

// maxAmountWindow limits the versions that readChanges reads at a time, with the preceding one.
const maxAmountWindow = 1000

// A changeFinder returns the change of each entry of a list, in the order of the list.
type changeFinder func(*client.Entry) (balanceChange, error)

// historyWithChanges returns the history of a key, and its changeFinder.
func historyWithChanges(
	ctx context.Context, c *client.Client, key string, o client.HistoryOptions,
) (iter.Seq2[*client.Entry, error], changeFinder) {
	history := c.History(ctx, key, o)
	if !o.Reverse {
		return history, readChanges(ctx, c, o)
	}
	// Windows run newest first, so the balances are collected in pages, and each page is examined backward.
	var page []*client.Entry
	changes := make(map[uint64]balanceChange) // of the page, by seq
	yieldPage := func(yield func(*client.Entry, error) bool) (wantsMore bool) {
		clear(changes)
		changeOf := readChanges(ctx, c, client.HistoryOptions{Limit: uint64(len(page)), InclusionOnly: o.InclusionOnly})
		for _, e := range slices.Backward(page) {
			change, err := changeOf(e)
			if err != nil {
				yield(nil, err)
				return false
			}
			changes[e.Seq] = change
		}
		for _, e := range page {
			if !yield(e, nil) {
				return false
			}
		}
		page = page[:0]
		return true
	}
	paged := func(yield func(*client.Entry, error) bool) {
		for e, err := range history {
			if err != nil {
				if yieldPage(yield) {
					yield(nil, err)
				}
				return
			}
			page = append(page, e)
			// A version that is not a balance can have a large value, which should not be kept.
			endsPage := len(page) == maxAmountWindow-1 || !integer.IsBalance(e.ContentType)
			if endsPage && !yieldPage(yield) {
				return
			}
		}
		yieldPage(yield)
	}
	return paged, func(e *client.Entry) (balanceChange, error) { return changes[e.Seq], nil }
}

// readChanges returns the changeFinder of a history that is newest first. That list may be filtered and
// lack values, so the finder reads windows of consecutive versions itself.
func readChanges(ctx context.Context, c *client.Client, listed client.HistoryOptions) changeFinder {
	o := client.HistoryOptions{Limit: maxAmountWindow, Values: true, InclusionOnly: listed.InclusionOnly}
	if listed.Limit > 0 {
		o.Limit = min(listed.Limit, maxAmountWindow-1) + 1
	}
	var window []*client.Entry // ends with an empty delete if it has the key's first version
	lacksValues := false
	return func(e *client.Entry) (balanceChange, error) {
		if lacksValues || !integer.IsBalance(e.ContentType) {
			return balanceChange{}, nil
		}
		for len(window) > 0 && window[0].Seq > e.Seq {
			window = window[1:]
		}
		if len(window) < 2 {
			window, o.Before = nil, new(e.Seq+1)
			for version, err := range c.History(ctx, e.Key, o) {
				// An auditor's access key reads no values.
				if lacksValues = errors.Is(err, client.ErrUnprovable); lacksValues {
					return balanceChange{}, nil
				}
				if err != nil {
					return balanceChange{}, err
				}
				window = append(window, version)
			}
			if uint64(len(window)) < o.Limit {
				window = append(window, &client.Entry{Op: client.OpDelete})
			}
		}
		if len(window) < 2 || window[0].LeafHash != e.LeafHash {
			return balanceChange{}, fmt.Errorf("version %d is no longer in the history; run the command again", e.Seq)
		}
		before := balanceAfter(window[1].Op == client.OpDelete, window[1].Value)
		if window[0].Proven.Guarantee == client.Included { // a version in between may be missing
			before = nil
		}
		return newBalanceChange(e.ContentType, window[0].Value, before), nil
	}
}
