package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"math/big"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/bench/internal/localnode"
	"github.com/scribe-ledger/scribe/bench/internal/measure"
	"github.com/scribe-ledger/scribe/client"
)

// Account 0 is the hot one. It and the accounts 1 to -accounts start with openingBalance.
const openingBalance = 1_000_000_000

var (
	paymentFlags = flag.NewFlagSet("payments", flag.ExitOnError)
	accounts     = paymentFlags.Int("accounts", 10_000, "paying accounts")
	payers       = paymentFlags.Int("callers", 64, "concurrent callers")
	asTenant     = paymentFlags.Bool("tenant", false, "pay with the access key of a tenant, also through the gateway of the scribe beside -node")
	python       = paymentFlags.String("python", "", "also measure Python clients, with this `interpreter` that has the SDK and psycopg")
	withTerms    = paymentFlags.Bool("terms", false, "give each account of the ledger with rules a minimum of its own")
	rowPattern   = paymentFlags.String("rows", "", "measure only the rows that match this `regexp`")
)

// A paymentRow is one workload on one system.
type paymentRow struct {
	name string
	run  func(ctx context.Context, window time.Duration) (perSecond float64, _ error)
}

func runPayments(ctx context.Context, l *lab) error {
	if min(*accounts, *payers) < 1 || l.window%time.Second != 0 {
		return errors.New("-accounts and -callers must be positive, and pgbench needs a -window of whole seconds")
	}
	selected, err := regexp.Compile(*rowPattern)
	if err != nil {
		return err
	}
	var pg postgresBank
	defer pg.Stop()
	one, three, governed := &bank{}, &bank{}, &bank{hasRules: true}
	if err := cmp.Or(pg.open(ctx), one.open(ctx, l, 1), three.open(ctx, l, 3), governed.open(ctx, l, 1)); err != nil {
		return err
	}
	rows := slices.DeleteFunc(
		slices.Concat(pg.rows(), one.rows("1-node ledger"), governed.goRows("1-node ledger with rules"), three.rows("3-node ledger")),
		func(r paymentRow) bool { return !selected.MatchString(r.name) })
	rates, err := measure.Rounds(l.rounds, rows, func(r paymentRow) (float64, error) { return r.run(ctx, l.window) })
	if err != nil {
		return err
	}
	var best float64
	for i, r := range rows {
		if strings.HasPrefix(r.name, "PostgreSQL, hot") {
			best = max(best, measure.Median(rates[i]))
		}
	}
	medians := map[string]float64{}
	table := measure.NewTable(os.Stdout, "", "transfers/s", "ratio to the first row", "to the best of PostgreSQL, hot", "rounds")
	for i, r := range rows {
		rate := measure.Median(rates[i])
		medians[r.name] = rate
		table.Row(r.name, rate, measure.Ratio(rate, measure.Median(rates[0])), measure.Ratio(rate, best), fmt.Sprintf("%.0f", rates[i]))
	}
	return errors.Join(one.reportGateway("1-node ledger, hot, proven", medians), three.reportGateway("3-node ledger, hot, proven", medians),
		one.checkBalances(ctx), three.checkBalances(ctx), governed.checkBalances(ctx))
}

// A bank is a ledger with funded accounts.
type bank struct {
	*ledger
	hasRules  bool
	secret    string             // of the tenant's access key
	gateway   *localnode.Process // nil without -tenant
	transfers atomic.Int64
	paidToHot atomic.Int64
}

func accountKey(i int) string { return "accounts/" + strconv.Itoa(i) }

func (b *bank) open(ctx context.Context, l *lab, members int) (err error) {
	if b.ledger, err = l.startLedger(ctx, ledgerOptions{members: members}); err != nil {
		return err
	}
	if err := b.fund(ctx); err != nil || !*asTenant {
		return err
	}

	for _, k := range []client.AccessKey{{Name: "admin", Role: "admin"}, {Name: "bank", Tenant: "bank", Prefixes: []string{"accounts/", "transfers/"}}} {
		if b.secret, err = b.addKey(ctx, k); err != nil {
			return err
		}
		b.useKey(b.secret)
	}
	return b.startGateway(ctx, l)
}

// fund opens the accounts, and then declares their rules if the bank has any.
func (b *bank) fund(ctx context.Context) error {
	ops := make([]client.BatchOp, 1+*accounts)
	for i := range ops {
		ops[i] = client.BatchOp{Op: client.OpAdd, Key: accountKey(i), Amount: big.NewInt(openingBalance)}
	}
	for batch := range slices.Chunk(ops, 5000) {
		if _, err := b.plain.Batch(ctx, batch, ""); err != nil {
			return err
		}
	}
	if !b.hasRules {
		return nil
	}

	_, err := b.plain.SetAccountRules(ctx, client.AccountRules{Records: "transfers/",
		Accounts: []client.AccountLine{{Prefix: "accounts/", Unit: "EUR", Min: "0"}}})
	for i := 0; i < len(ops) && *withTerms && err == nil; i++ {
		_, err = b.plain.LimitAccount(ctx, accountKey(i), client.AccountLimits{Min: "-500"})
	}
	return err
}

func (b *bank) goRows(name string) []paymentRow {
	hot := func() int { return 0 }
	return []paymentRow{b.newRow(name+", hot", hot, false), b.newRow(name+", spread", randomAccount, false), b.newRow(name+", hot, proven", hot, true)}
}

func (b *bank) rows(name string) []paymentRow {
	rows := b.goRows(name)
	if b.gateway != nil {
		rows = append(rows, b.gatewayRow(name+", hot, proven"))
	}
	for _, load := range []pythonLoad{inProcesses(1), inProcesses(transfersPerCall), inTasks()} {
		rows = append(rows, pythonRows(name+", hot, proven", b.URL(), load, func(cents int64) { b.paidToHot.Add(cents) },
			"BENCH_ACCESS_KEY="+b.secret, "BENCH_VERIFIERS="+strings.Join(b.verifiers, " "))...)
	}
	return rows
}

func randomAccount() int { return 1 + rand.IntN(*accounts) }

func (b *bank) nextTransferKey() string { return fmt.Sprintf("transfers/%012d", b.transfers.Add(1)) }

func (b *bank) newRow(name string, payee func() int, prove bool) paymentRow {
	return paymentRow{name, func(ctx context.Context, window time.Duration) (float64, error) {
		return measure.Rate(*payers, window, func(int) error { return b.transfer(ctx, randomAccount(), payee(), prove) })
	}}
}

func (b *bank) transfer(ctx context.Context, from, to int, prove bool) error {
	cents := 1 + rand.Int64N(100)
	if to == 0 {
		b.paidToHot.Add(cents)
	}
	c := b.plain
	if prove {
		c = b.verifying
	}
	result, err := c.SubmitTransfer(ctx, client.Transfer{Key: b.nextTransferKey(), Adds: []client.TransferAdd{
		{Key: accountKey(from), Amount: big.NewInt(-cents), Min: new(big.Int)},
		{Key: accountKey(to), Amount: big.NewInt(cents)},
	}})
	if err != nil {
		return err
	}
	isProven := result.Proven.Guarantee == client.Current
	if result.Outcome != client.TransferApplied || isProven != prove {
		return fmt.Errorf("a transfer has the outcome %s and the guarantee %q", result.Outcome, result.Proven.Guarantee)
	}
	return nil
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
		total += balance - openingBalance
		if e.Key == accountKey(0) {
			hot = balance - openingBalance
		}
	}
	if total != 0 || hot != b.paidToHot.Load() {
		return fmt.Errorf("the total has changed by %d, and the hot account has received %d of %d", total, hot, b.paidToHot.Load())
	}
	return nil
}
