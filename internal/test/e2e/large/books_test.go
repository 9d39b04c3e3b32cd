//go:build large

package large

import (
	"fmt"
	"math/big"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/client"
)

// checkBooks makes a tenth as many real transfers as the ledger has writes, and evicts them. The books
// must then be right, until a worker adds money. The model lacks these entries, so no job that compares
// the ledger with it can follow.
func checkBooks(l *ledger) {
	const accounts, records, till = "bank/wallets/", "bank/payments/", "bank/wallets/till"
	bank := l.reader("bank")
	transfers := make([]client.Transfer, *entries/10)
	for i := range transfers {
		cents := big.NewInt(centsOf(int64(i)))
		debit := client.TransferAdd{Key: fmt.Sprint(accounts, i%payers), Amount: new(big.Int).Neg(cents)}
		if i%7 == 0 {
			debit.Min = big.NewInt(1) // declines it, because nobody pays into a wallet
		}
		transfers[i] = client.Transfer{Key: unorderedKey(records, int64(i)), Adds: []client.TransferAdd{debit, {Key: till, Amount: cents}}, Data: i}
		if i%100 == 1 {
			transfers[i].Subject = "payer"
		}
	}
	applied := 0
	for list := range slices.Chunk(transfers, 10_000) {
		results, err := bank.SubmitTransfers(l.ctx, list)
		l.check("submit transfers", err)
		for _, result := range results {
			l.check("submit a transfer", result.Err)
			if result.Outcome == client.TransferApplied {
				applied++
			}
		}
	}
	l.scribe("admin", "seal")
	evictSegments(l)

	books := []string{"books", "--accounts", accounts, "--records", records}
	for _, r := range l.readers("bank") {
		l.wantText(r.describe("scribe books"), r.scribe(books...), fmt.Sprintf("and %d transfers\nOK", applied))
	}
	if named := strings.Count(bank.scribe("statement", till, "--csv"), records); named != applied {
		l.t.Fatalf("the statement names %d of %d transfers", named, applied)
	}

	_, _, err := bank.Add(l.ctx, accounts+"7", big.NewInt(1_000_000), client.AddOptions{})
	l.check("plant an add", err)
	command := l.command("bank", append(books, "--verifier-key", "ledger.key")...)
	out, err := command.CombinedOutput()
	if command.ProcessState.ExitCode() != 1 {
		l.t.Fatalf("scribe books: %v\n%.2000s", err, out)
	}
	for _, text := range []string{accounts + "7: it changes by +1000000", "writer bank", ": 1 finding;"} {
		l.wantText("scribe books after the add", string(out), text)
	}
}
