//go:build large

package large

import (
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strconv"

	"github.com/scribe-ledger/scribe/client"
)

// payAndRetry makes a proven payment into the hot account. A retry must append nothing, and a payment
// below a minimum must be declined.
func payAndRetry(l *ledger) {
	const idempotencyKey = "payment-1"
	bank := l.reader("bank")
	payment := l.generator.transfers(1)
	ops := requests(payment)
	ops[0].If = client.IfAbsent()
	receipt, err := bank.BatchProven(l.ctx, ops, idempotencyKey)
	l.check("pay", err)
	balances := client.Balances(fmt.Sprint(payment[1].number, payment[2].number))
	if receipt.Balances != balances || !receipt.Committed {
		l.t.Fatalf("the payment's receipt is %+v, want a commitment and the balances %s", receipt, balances)
	}
	acknowledge(payment, receipt)
	l.model.record(payment)

	retry, err := bank.BatchProven(l.ctx, ops, idempotencyKey)
	l.check("retry the payment", err)
	if retry.FirstSeq != receipt.FirstSeq || retry.Balances != balances {
		l.t.Fatalf("the retry's receipt is %+v, want %+v", retry, receipt)
	}

	overdraft := big.NewInt(-l.generator.balances[hotAccount] - 1)
	_, _, err = bank.Add(l.ctx, hotAccount, overdraft, client.AddOptions{Min: new(big.Int), Prove: true})
	l.wantCode("overdraw the hot account", err, client.CodeBoundViolated)

	for _, r := range l.readers("bank") {
		line := r.wantStatement(client.StatementOptions{Limit: 1}, payment[2:])[0]
		var others []row
		for _, e := range line.Others {
			others = append(others, entryRow(e))
		}
		l.wantRows(r.describe("the other entries of the payment"), slices.Values(others), payment[:2])
	}
}

// runTransaction settles the debts of ten payers from the hot account. It reads a range, and an old key.
func runTransaction(l *ledger) {
	const prefix = "bank/accounts/payer-000"
	var settlement []*write
	var total int64
	for _, debt := range l.model.writes.under(prefix).live() {
		settlement = append(settlement, l.generator.add(debt.key, -debt.number))
		total -= debt.number
	}
	settlement = append(settlement, l.generator.add(hotAccount, -total))
	oldest := l.model.writes.under("bank/transfers/")[0]

	result, err := l.reader("bank").TransactWith(l.ctx, client.TxOptions{}, func(tx *client.Tx) error {
		record, err := tx.Get(oldest.key)
		if err != nil {
			return err
		}
		l.wantRow("get in a transaction", valueRow(oldest.key, record), oldest)
		return settleDebts(tx, prefix)
	})
	l.check("transaction", err)
	acknowledge(settlement, result.Receipt)
	l.model.record(settlement)
	for _, r := range l.readers("bank") {
		r.wantRange("after the transaction", client.RangeOptions{Prefix: "bank/accounts/"}, l.model.writes.under("bank/accounts/").live())
	}
}

func settleDebts(tx *client.Tx, prefix string) error {
	var debts []*client.Entry
	for e, err := range tx.Range(client.TxRangeOptions{Prefix: prefix}) {
		if err != nil {
			return err
		}
		debts = append(debts, e)
	}
	var total int64
	var errs []error
	for _, debt := range debts {
		cents, err := strconv.ParseInt(string(debt.Value), 10, 64)
		if err != nil {
			return err
		}
		total += cents
		errs = append(errs, tx.Add(debt.Key, big.NewInt(-cents), client.TxAddOptions{}))
	}
	errs = append(errs, tx.Add(hotAccount, big.NewInt(total), client.TxAddOptions{Min: new(big.Int)}))
	return errors.Join(errs...)
}

// importTable imports a CSV file twice, and exports it again.
func importTable(l *ledger) {
	const prefix, count = "shop/products/", 500
	table := "id,name\n"
	var writes []*write
	for id := range count {
		table += fmt.Sprintf("%d,item %d\n", id, id)
		writes = append(writes, l.generator.put(product, fmt.Sprint(prefix, id)))
	}
	l.save("products.csv", table)
	args := []string{"import", "products.csv", "--key", prefix + "{id}"}
	l.wantText("scribe import", l.scribe("shop", args...), fmt.Sprintf("%d added, 0 updated, 0 unchanged", count))
	l.wantText("the second scribe import", l.scribe("shop", args...), fmt.Sprintf("0 added, 0 updated, %d unchanged", count))

	// An import prints no receipts, so only a read can tell the seqs and times.
	for _, w := range writes {
		got, err := l.writers["shop"].Get(l.ctx, w.key, client.GetOptions{})
		l.check("get "+w.key, err)
		w.seq = got.Seq
		w.micros = got.Time.UnixMicro()
	}
	l.model.record(writes)
	for _, r := range l.readers("shop") {
		exported := r.scribe("export", prefix, "--partial-prefix", "--csv", "--exact")
		if exported != table {
			l.t.Fatalf("%s differs from the imported table:\n%s", r.describe("the export"), exported)
		}
	}
}
