package reconcile

import (
	"context"
	"fmt"
	"math/big"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/payments/integer"
)

// An amountFinder completes the rows of a BalanceConflict with what is needed to send their payment
// again. An entry has only the result of an add, so the amount is derived from the preceding version.
type amountFinder struct {
	tail     *Tail
	balances map[string]*big.Int // the last integer that the tail has given each key so far
}

// describe must be called for every write of the tail, in order.
func (f *amountFinder) describe(ctx context.Context, w *write) error {
	for _, r := range w.rows {
		after := parseInteger(r.Value)
		if r.Op == client.OpDelete {
			after = new(big.Int)
		}
		if r.State == BalanceConflict {
			r.Batch, r.IdempotencyKey = new(w.seq()), fmt.Sprintf("lost-%.32s", w.rows[0].LeafHash)
			if w.request != nil {
				r.IdempotencyKey = sentKey(w.request.Key)
			}
		}
		if r.State == BalanceConflict && integer.IsBalance(r.ContentType) && after != nil {
			if before, err := f.balanceOf(ctx, r.Key()); err != nil {
				return err
			} else if before != nil {
				r.Amount = new(big.Int).Sub(after, before).String()
			}
		}
		if after != nil {
			f.balances[r.Key()] = after
		}
	}
	return nil
}

// balanceOf returns the balance of key in the lost region so far, or nil if that is no integer.
func (f *amountFinder) balanceOf(ctx context.Context, key string) (*big.Int, error) {
	if balance, ok := f.balances[key]; ok {
		return balance, nil
	}
	last, err := firstEntry(f.tail.client.History(ctx, key, client.HistoryOptions{Before: &f.tail.Common, Limit: 1, Values: true}))
	if last == nil || last.Op == client.OpDelete {
		return new(big.Int), err
	}
	return parseInteger(last.Value), nil
}

func parseInteger(value []byte) *big.Int {
	n, err := integer.ParseValue(value)
	if err != nil {
		return nil
	}
	return n.Big()
}
