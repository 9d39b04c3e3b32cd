package main

import (
	"context"
	"fmt"
	"math/big"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/bench/internal/localnode"
	"github.com/scribe-ledger/scribe/bench/internal/measure"
	"github.com/scribe-ledger/scribe/client"
)

// A bank is a ledger with funded accounts.
type bank struct {
	plain, verifying *client.Client
	transfers        atomic.Int64
	paidToHot        atomic.Int64
}

func accountKey(i int) string { return "accounts/" + strconv.Itoa(i) }

func openBank(ctx context.Context, nodes []*localnode.Node) (_ *bank, err error) {
	var urls []string
	for _, n := range nodes {
		urls = append(urls, n.URL())
	}
	b := &bank{}
	var opts client.Options
	if b.plain, err = client.New(urls, opts); err != nil {
		return nil, err
	}
	if *asTenant {
		for _, k := range []client.AccessKey{{Name: "admin", Role: "admin"}, {Name: "bank", Tenant: "bank", Prefixes: []string{"accounts/", "transfers/"}}} {
			if k, err = b.plain.AddKey(ctx, client.NewAccessKey{AccessKey: k}); err != nil {
				return nil, err
			}
			opts.Key = k.GeneratedSecret
			if b.plain, err = client.New(urls, opts); err != nil {
				return nil, err
			}
		}
	}
	ops := make([]client.BatchOp, 1+*accounts)
	for i := range ops {
		ops[i] = client.BatchOp{Op: client.OpAdd, Key: accountKey(i), Amount: big.NewInt(openingBalance)}
	}
	for batch := range slices.Chunk(ops, 5000) {
		if _, err := b.plain.Batch(ctx, batch, ""); err != nil {
			return nil, err
		}
	}
	opts.Verifiers, err = b.plain.FetchVerifiers(ctx)
	if err == nil {
		b.verifying, err = client.New(urls, opts)
	}
	return b, err
}

func (b *bank) rows(name string) []row {
	hot := func() int { return 0 }
	return []row{b.newRow(name+", hot", hot, false), b.newRow(name+", spread", randomAccount, false), b.newRow(name+", hot, proven", hot, true)}
}

func randomAccount() int { return 1 + rand.IntN(*accounts) }

func (b *bank) newRow(name string, payee func() int, prove bool) row {
	return row{name, func(ctx context.Context) (float64, error) {
		began, before := time.Now(), b.transfers.Load()
		err := measure.Together(*callers, *callers, func(int) (err error) {
			for err == nil && time.Since(began) < window() {
				err = b.transfer(ctx, randomAccount(), payee(), prove)
			}
			return err
		})
		return float64(b.transfers.Load()-before) / time.Since(began).Seconds(), err
	}}
}

func (b *bank) transfer(ctx context.Context, from, to int, prove bool) error {
	cents := 1 + rand.Int64N(100)
	if to == 0 {
		b.paidToHot.Add(cents)
	}
	send, id := b.plain.Batch, fmt.Sprintf("transfers/%012d", b.transfers.Add(1))
	if prove {
		send = b.verifying.BatchProven
	}
	r, err := send(ctx, []client.BatchOp{
		{Op: client.OpAdd, Key: accountKey(from), Amount: big.NewInt(-cents), Min: new(big.Int)},
		{Op: client.OpAdd, Key: accountKey(to), Amount: big.NewInt(cents)},
		{Op: client.OpPut, Key: id, Value: fmt.Appendf(nil, `{"from":%d,"to":%d,"cents":%d}`, from, to, cents)},
	}, id)
	if err == nil && prove && r.Proven.Guarantee != client.Current {
		return fmt.Errorf("a receipt has the guarantee %q", r.Proven.Guarantee)
	}
	return err
}

// checkBalances checks the total, and that the hot account has received each payment once.
func (b *bank) checkBalances(ctx context.Context) error {
	var total, hot int64
	for e, err := range b.plain.Range(ctx, client.RangeOptions{Prefix: "accounts/"}) {
		if err != nil {
			return err
		}
		balance, err := strconv.ParseInt(string(e.Value), 10, 64)
		if err != nil {
			return err
		}
		if total += balance - openingBalance; e.Key == accountKey(0) {
			hot = balance - openingBalance
		}
	}
	if total != 0 || hot != b.paidToHot.Load() {
		return fmt.Errorf("the total has changed by %d, and the hot account has received %d of %d", total, hot, b.paidToHot.Load())
	}
	return nil
}
