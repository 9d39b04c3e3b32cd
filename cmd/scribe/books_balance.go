package main

import (
	"encoding/json"
	"fmt"
	"io"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"github.com/scribe-ledger/scribe/internal/admin/bulk/datafile"
	"github.com/scribe-ledger/scribe/internal/admin/calljson"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/payments/books"
)

// The kinds of a row of a trial balance.
const (
	accountRow  = "account"
	subtotalRow = "subtotal"
	totalRow    = "total"
)

// A balanceView is a trial balance as it is printed.
type balanceView struct {
	*books.TrialBalance
	// isPosted indicates that an account's line includes its holds, and that the view has subtotals. Otherwise each
	// key has a line.
	isPosted  bool
	totals    []*books.BalanceLine
	subtotals map[books.Unit][]*books.BalanceLine
}

func newBalanceView(b *books.TrialBalance, isPosted bool) *balanceView {
	v := &balanceView{TrialBalance: b, isPosted: isPosted}
	if isPosted {
		v.TrialBalance = b.Posted()
		v.subtotals = v.Subtotals()
	}
	v.totals = v.Totals()
	return v
}

// A balanceRow is a line of a view. Its funds are nil if it has none.
type balanceRow struct {
	*books.BalanceLine
	kind                    string
	key                     string // the prefix of a subtotal
	available, held, posted *big.Int
}

// rows iterates over the accounts, and then over the subtotals and the total of each unit.
func (v *balanceView) rows(yield func(balanceRow) bool) {
	yieldLine := func(kind, key string, l *books.BalanceLine) bool {
		r := balanceRow{BalanceLine: l, kind: kind, key: key}
		if funds := v.FundsOf(l); funds != nil {
			r.available, r.held, r.posted = funds.Available, funds.Held, funds.Posted()
		}
		return yield(r)
	}

	for _, l := range v.Accounts {
		if !yieldLine(accountRow, l.Key, l) {
			return
		}
	}
	for _, total := range v.totals {
		for _, l := range v.subtotals[total.Unit] {
			if !yieldLine(subtotalRow, l.Prefix, l) {
				return
			}
		}
		if !yieldLine(totalRow, "", total) {
			return
		}
	}
}

// amounts returns the row's amounts, in the order of amountColumns.
func (r balanceRow) amounts() []*big.Int {
	return []*big.Int{&r.Opening, &r.Debits, &r.Credits, &r.Other, &r.Closing, r.available, r.held, r.posted,
		&r.PostedDebits, &r.PostedCredits}
}

// amountColumns names the amounts of a row. Each form has the first few.
var amountColumns = []string{"opening", "debits", "credits", "other", "closing", "available", "held", "posted",
	"posted_debits", "posted_credits"}

// columnsThrough returns the amountColumns up to the one with a name.
func columnsThrough(last string) []string {
	return amountColumns[:slices.Index(amountColumns, last)+1]
}

func (v *balanceView) print(out io.Writer) {
	columns := columnsThrough("closing")
	if v.HasHolds {
		columns = columnsThrough("held")
	}
	endLine := func(unit, name string) {
		if v.HasRules {
			fmt.Fprintf(out, "%-4s  ", humanize.OrDash(unit))
		}
		fmt.Fprintln(out, name)
	}

	for _, column := range columns {
		fmt.Fprintf(out, "%12s  ", strings.ToUpper(column))
	}
	endLine("UNIT", "ACCOUNT")

	transfers := humanize.Count(int(v.Transfers), "transfer", "transfers")
	for r := range v.rows {
		name := humanize.Key(r.key)
		accounts := humanize.Count(r.Accounts, "account", "accounts")
		switch {
		case r.kind == subtotalRow && len(v.subtotals[r.Unit]) == 1:
			continue // It would repeat the total.
		case r.kind == subtotalRow:
			name = "subtotal of " + accounts + " under " + name
		case r.kind == totalRow && len(v.totals) == 1:
			name = "total of " + accounts + " and " + transfers
		case r.kind == totalRow:
			name = "total of " + accounts
		}

		for _, amount := range r.amounts()[:len(columns)] {
			text := "-"
			if amount != nil {
				text = r.Unit.Format(amount)
			}
			fmt.Fprintf(out, "%12s  ", text)
		}
		endLine(r.Unit.Name, name)
	}
	if len(v.totals) != 1 {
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

// addRows adds the rows of the spreadsheet form.
func (v *balanceView) addRows(addRow func([]datafile.Cell) error, isWorkbook bool) error {
	columns := columnsThrough("posted")
	if v.isPosted {
		columns = columnsThrough("held")
	} else if v.HasHolds {
		columns = amountColumns
	}

	// The amounts of a workbook already have their scale.
	hasScales := !isWorkbook && slices.ContainsFunc(v.totals, func(l *books.BalanceLine) bool { return l.Unit.HasScale })
	header := slices.Concat([]string{"kind", "key", "unit"}, columns)
	if hasScales {
		header = append(header, "scale")
	}
	if err := addRow(datafile.TextCells(header...)); err != nil {
		return err
	}

	for r := range v.rows {
		cells := datafile.TextCells(r.kind, r.key, r.Unit.Name)
		for _, amount := range r.amounts()[:len(columns)] {
			cells = append(cells, datafile.AmountCell(amount, r.Unit.Scale))
		}
		if hasScales {
			cells = append(cells, datafile.TextCell(string(scaleOf(r.Unit))))
		}
		if err := addRow(cells); err != nil {
			return err
		}
	}
	return nil
}

// scaleOf returns "" for a unit without a scale.
func scaleOf(unit books.Unit) json.Number {
	if !unit.HasScale {
		return ""
	}
	return json.Number(strconv.Itoa(unit.Scale))
}

// balanceFields are the JSON fields of a row's amounts.
type balanceFields struct {
	Unit          string      `json:"unit,omitempty"`
	Scale         json.Number `json:"scale,omitempty"`
	Opening       string      `json:"opening,omitempty"`
	Debits        string      `json:"debits,omitempty"`
	Credits       string      `json:"credits,omitempty"`
	Other         string      `json:"other,omitempty"`
	Closing       string      `json:"closing,omitempty"`
	Available     string      `json:"available,omitempty"`
	Held          string      `json:"held,omitempty"`
	Posted        string      `json:"posted,omitempty"`
	PostedDebits  string      `json:"posted_debits,omitempty"`
	PostedCredits string      `json:"posted_credits,omitempty"`
}

func (r balanceRow) fields() balanceFields {
	f := balanceFields{Unit: r.Unit.Name, Scale: scaleOf(r.Unit), Opening: r.Opening.String(), Debits: r.Debits.String(),
		Credits: r.Credits.String(), Other: r.Other.String(), Closing: r.Closing.String(),
		Available: formatAmount(r.available), Held: formatAmount(r.held), Posted: formatAmount(r.posted)}
	if r.posted != nil {
		f.PostedDebits, f.PostedCredits = r.PostedDebits.String(), r.PostedCredits.String()
	}
	return f
}

func (v *balanceView) encode(out io.Writer) {
	encoder := json.NewEncoder(out)
	var sums balanceFields // They stay empty in books, because amounts of different units have no sum.
	var accounts int
	for r := range v.rows {
		doc := struct {
			Kind string `json:"kind"`
			*humanize.JSONKey
			balanceFields
			Accounts *int `json:"accounts,omitempty"`
		}{r.kind, new(humanize.KeyJSON(r.key)), r.fields(), &r.Accounts}

		switch r.kind {
		case accountRow:
			doc.Accounts = nil
		case totalRow:
			accounts += r.Accounts
			if !v.HasRules {
				sums = doc.balanceFields
				continue
			}
			doc.Kind, doc.JSONKey = "unit", nil
		}
		_ = encoder.Encode(doc)
	}

	_ = encoder.Encode(struct {
		Kind string `json:"kind"`
		balanceFields
		Accounts     int    `json:"accounts"`
		Transfers    uint64 `json:"transfers"`
		Findings     uint64 `json:"findings"`
		Accepted     uint64 `json:"accepted,omitempty"`
		Complete     bool   `json:"complete"`
		Completeness string `json:"completeness"`
		FirstSeq     uint64 `json:"first_seq"`
		EndSeq       uint64 `json:"end_seq"`
	}{totalRow, sums, accounts, v.Transfers, v.Findings, v.Accepted, v.IsComplete && !v.LacksEntries,
		calljson.CompletenessOf(v.IsSigned), v.FirstSeq, v.EndSeq})
}
