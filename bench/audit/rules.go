package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/scribe-ledger/scribe/bench/internal/measure"
	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

const (
	wallets     = 10_000
	walletRules = `{"records":"transfers/","accounts":[{"prefix":"wallets/","unit":"EUR","min":"-1000000000"}]}`
)

// measureRules alternates audits of the same transfers with and without account rules.
func measureRules(transfers, rounds int, profile string) error {
	dir, err := os.MkdirTemp("", "scribe-bench-audit-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)

	plans := make(map[bool]plan)
	for _, hasRules := range []bool{false, true} {
		puts := makePayments(transfers, hasRules)
		m := &maker{dir: filepath.Join(dir, strconv.FormatBool(hasRules)), left: uint64(len(puts)), given: puts}
		plans[hasRules], err = m.writeLedger()
		if err != nil {
			return err
		}
	}

	cpu, memory := make(map[bool][]time.Duration), make(map[bool][]float64)
	for _, hasRules := range measure.Alternate(rounds, false, true) {
		p := plans[hasRules]
		if hasRules {
			p.Books, p.Profile = 1, profile
		}
		var got figures
		if err := measure.Child(context.Background(), os.Args[0], p, &got); err != nil {
			return err
		}
		cpu[hasRules] = append(cpu[hasRules], got.CPU)
		memory[hasRules] = append(memory[hasRules], got.HeapMiB)
	}

	for _, hasRules := range []bool{false, true} {
		fmt.Printf("rules %-5t median CPU time %6.2f s, peak memory %4.0f MiB\n", hasRules,
			measure.Median(cpu[hasRules]).Seconds(), slices.Max(memory[hasRules]))
	}
	added := measure.Median(cpu[true]) - measure.Median(cpu[false])
	fmt.Printf("rules add %.2f s per 100,000 transfers\n", added.Seconds()*100_000/float64(transfers))
	return nil
}

// makePayments returns the puts of transfers with random ids between random wallets. Without rules, the
// first put has another writer, which makes it an ordinary document.
func makePayments(transfers int, hasRules bool) (puts []*sstable.Entry) {
	put := func(key, contentType string, value []byte) {
		record := tlog.Record{Op: tlog.OpPut, Key: []byte(key), ContentType: contentType}
		puts = append(puts, &sstable.Entry{Record: record, Value: value})
	}

	put("transfers/"+accounts.RulesSuffix, accounts.ContentType, []byte(walletRules))
	if hasRules {
		puts[0].Principal = accounts.Principal
	}

	random := rand.New(rand.NewPCG(1, 2))
	randomID := func() string { return fmt.Sprintf("%016x%016x", random.Uint64(), random.Uint64()) }
	balances := make([]int64, wallets)
	for order := range transfers {
		payer := random.IntN(wallets)
		payee := (payer + 1 + random.IntN(wallets-1)) % wallets
		amount := 1 + random.Int64N(10_000)
		balances[payer] -= amount
		balances[payee] += amount

		debit := transfer.Add{Key: fmt.Sprint("wallets/", payer), Amount: fmt.Sprint(-amount), Min: "-1000000000"}
		credit := transfer.Add{Key: fmt.Sprint("wallets/", payee), Amount: fmt.Sprint(amount)}
		record := transfer.Record{Outcome: transfer.Applied, Adds: []transfer.Add{debit, credit},
			Data: fmt.Appendf(nil, `{"order":%d}`, order), Salt: randomID()}
		put("transfers/"+randomID(), integer.TransferContentType, record.Encode())
		put(debit.Key, integer.ContentType, fmt.Append(nil, balances[payer]))
		put(credit.Key, integer.ContentType, fmt.Append(nil, balances[payee]))
	}
	return puts
}
