package main

import (
	"encoding/json"
	"fmt"
	"io"

	"github.com/scribe-ledger/scribe/internal/admin/calljson"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/payments/books"
)

// accountColumns are the amounts of a line of a trial balance. Only books have a unit and funds.
type accountColumns struct {
	Unit      string `json:"unit,omitempty"`
	Opening   string `json:"opening,omitempty"`
	Debits    string `json:"debits,omitempty"`
	Credits   string `json:"credits,omitempty"`
	Other     string `json:"other,omitempty"`
	Closing   string `json:"closing,omitempty"`
	Available string `json:"available,omitempty"`
	Held      string `json:"held,omitempty"`
	Posted    string `json:"posted,omitempty"`
}

// newAccountColumns returns the columns of a line. funds may be nil.
func newAccountColumns(a *books.Account, funds *books.Funds) accountColumns {
	c := accountColumns{Unit: a.Unit, Opening: a.Opening.String(), Debits: a.Debits.String(), Credits: a.Credits.String(),
		Other: a.Other.String(), Closing: a.Closing.String()}
	if funds != nil {
		c.Available, c.Held, c.Posted = funds.Available.String(), funds.Held.String(), funds.Posted().String()
	}
	return c
}

func columnsOfTotal(b *books.TrialBalance, total *books.Total) accountColumns {
	if !b.HasRules {
		return newAccountColumns(&total.Account, nil)
	}
	return newAccountColumns(&total.Account, &total.Funds)
}

func printTrialBalance(out io.Writer, b *books.TrialBalance) {
	hasHolds := b.HasHolds()
	printLine := func(c accountColumns, name string) {
		fmt.Fprintf(out, "%12s  %12s  %12s  %12s  %12s  ", c.Opening, c.Debits, c.Credits, c.Other, c.Closing)
		if hasHolds {
			fmt.Fprintf(out, "%12s  %12s  %12s  ", humanize.OrDash(c.Available), humanize.OrDash(c.Held), humanize.OrDash(c.Posted))
		}
		if b.HasRules {
			fmt.Fprintf(out, "%-4s  ", humanize.OrDash(c.Unit))
		}
		fmt.Fprintln(out, name)
	}

	printLine(accountColumns{"UNIT", "OPENING", "DEBITS", "CREDITS", "OTHER", "CLOSING", "AVAILABLE", "HELD", "POSTED"}, "ACCOUNT")
	for _, a := range b.Accounts {
		printLine(newAccountColumns(a, b.FundsOf(a)), humanize.Key(a.Key))
	}

	totals, transfers := b.Totals(), humanize.Count(int(b.Transfers), "transfer", "transfers")
	for _, total := range totals {
		name := "total of " + humanize.Count(total.Accounts, "account", "accounts")
		if len(totals) == 1 {
			name += " and " + transfers
		}
		printLine(columnsOfTotal(b, total), name)
	}
	if len(totals) != 1 {
		fmt.Fprintln(out, transfers+" in all units")
	}
}

func printVerdictOfBooks(out io.Writer, b *books.TrialBalance) {
	if verdictOfBooks(b) != nil {
		return
	}
	exception := ""
	if b.Accepted > 0 {
		exception = ", apart from " + humanize.Count(int(b.Accepted), "accepted finding", "accepted findings")
	}
	fmt.Fprintf(out, "OK: each balance equals its opening balance plus its applied transfers%s\n", exception)
}

// addTrialBalanceRows adds the rows of the spreadsheet form.
func addTrialBalanceRows(b *books.TrialBalance, addRow func([]string) error) error {
	add := func(kind, key string, c accountColumns) error {
		return addRow([]string{kind, key, c.Unit, c.Opening, c.Debits, c.Credits, c.Other, c.Closing, c.Available, c.Held, c.Posted})
	}

	header := accountColumns{"unit", "opening", "debits", "credits", "other", "closing", "available", "held", "posted"}
	if err := add("kind", "key", header); err != nil {
		return err
	}
	for _, a := range b.Accounts {
		if err := add("account", a.Key, newAccountColumns(a, b.FundsOf(a))); err != nil {
			return err
		}
	}
	for _, total := range b.Totals() {
		if err := add("total", "", columnsOfTotal(b, total)); err != nil {
			return err
		}
	}
	return nil
}

func encodeTrialBalance(out io.Writer, b *books.TrialBalance) {
	encoder := json.NewEncoder(out)
	for _, a := range b.Accounts {
		_ = encoder.Encode(struct {
			Kind string `json:"kind"`
			humanize.JSONKey
			accountColumns
		}{"account", humanize.KeyJSON(a.Key), newAccountColumns(a, b.FundsOf(a))})
	}

	var sums accountColumns // They stay empty in books, because amounts of different units have no sum.
	var accounts int
	for _, total := range b.Totals() {
		accounts += total.Accounts
		if !b.HasRules {
			sums = columnsOfTotal(b, total)
			continue
		}
		_ = encoder.Encode(struct {
			Kind string `json:"kind"`
			accountColumns
			Accounts int `json:"accounts"`
		}{"unit", columnsOfTotal(b, total), total.Accounts})
	}

	_ = encoder.Encode(struct {
		Kind string `json:"kind"`
		accountColumns
		Accounts     int    `json:"accounts"`
		Transfers    uint64 `json:"transfers"`
		Findings     uint64 `json:"findings"`
		Accepted     uint64 `json:"accepted,omitempty"`
		Complete     bool   `json:"complete"`
		Completeness string `json:"completeness"`
		FirstSeq     uint64 `json:"first_seq"`
		EndSeq       uint64 `json:"end_seq"`
	}{"total", sums, accounts, b.Transfers, b.Findings, b.Accepted, b.IsComplete && !b.LacksEntries,
		calljson.CompletenessOf(b.IsSigned), b.FirstSeq, b.EndSeq})
}
