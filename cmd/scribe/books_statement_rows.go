package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/bulk/datafile"
	"github.com/scribe-ledger/scribe/internal/admin/calljson"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/payments/books"
)

// A statementReport prints a statement.
type statementReport struct {
	*books.Statement
	period books.Period
	view   books.View
}

// A statementRow is the opening balance, a change, the closing balance or an open hold.
type statementRow struct {
	Kind      string      `json:"kind"`
	Time      string      `json:"time,omitempty"`
	Seq       json.Number `json:"seq,omitempty"`
	Amount    rowAmount   `json:"amount,omitzero"`
	Balance   rowAmount   `json:"balance,omitzero"` // available or posted, as the view is
	Held      rowAmount   `json:"held,omitzero"`
	Posted    rowAmount   `json:"posted,omitzero"`
	Available rowAmount   `json:"available,omitzero"`
	Transfer  string      `json:"transfer,omitempty"`
	Writer    string      `json:"writer,omitempty"`
	Hold      string      `json:"hold,omitempty"` // the action, or in the posted view the key
	Payees    []string    `json:"payees,omitempty"`
	Accounts  []string    `json:"accounts,omitempty"`
	Deadline  string      `json:"deadline,omitempty"`
	rowData
	Completeness string `json:"completeness,omitempty"` // of the whole statement, in its closing row
}

// A rowAmount is a string in JSON. Its zero value is absent.
type rowAmount struct{ n *big.Int }

func (a rowAmount) MarshalText() ([]byte, error) { return a.n.MarshalText() }

// rowData is the data of a transfer.
type rowData struct {
	Data            json.RawMessage `json:"data,omitempty"`
	DataUnavailable bool            `json:"data_unavailable,omitempty"`
}

// newRowData omits data whose nesting leaves no level for its row, which would fail the whole output.
func newRowData(data []byte, isUnavailable bool) rowData {
	if data != nil && !json.Valid(slices.Concat([]byte("["), data, []byte("]"))) {
		return rowData{DataUnavailable: true}
	}
	return rowData{data, isUnavailable}
}

// These limit the characters of a text that another party has chosen. Even if each is escaped, the second fits in a workbook's cell.
const maxTerminalText, maxWorkbookText = 200, 3000

// shorten returns one line that has no control character, and ends after some characters of text.
func shorten(text string, limit int) string {
	if characters := []rune(text); len(characters) > limit {
		text = string(characters[:limit]) + "…"
	}
	return humanize.Line(text)
}

// text returns a string without its quotes, and any other value as JSON.
func (d rowData) text() string {
	var text string
	if json.Unmarshal(d.Data, &text) == nil {
		return text
	}
	var compact bytes.Buffer
	_ = json.Compact(&compact, d.Data) // It fails only without data.
	return compact.String()
}

// describe returns one line that cannot control a terminal, or "" if there is no data.
func (d rowData) describe() string {
	if d.DataUnavailable {
		return "(data unavailable)"
	}
	return shorten(d.text(), maxTerminalText)
}

func formatSeq(seq uint64) json.Number { return json.Number(strconv.FormatUint(seq, 10)) }

// newBalanceRow returns a row with the amounts of a moment. held is nil if the account has never had a hold.
func (r statementReport) newBalanceRow(kind string, at time.Time, available, held *big.Int) statementRow {
	row := statementRow{Kind: kind, Time: formatBookTime(at), Balance: rowAmount{available}, Held: rowAmount{held}}
	if available == nil || held == nil {
		return row
	}

	posted := rowAmount{new(big.Int).Add(available, held)}
	if r.view == books.Posted {
		row.Balance, row.Available = posted, row.Balance
	} else {
		row.Posted = posted
	}
	return row
}

func newPendingRow(hold *client.OpenHold) statementRow {
	return statementRow{Kind: "pending", Time: formatBookTime(hold.Time), Seq: formatSeq(hold.Seq), Held: rowAmount{hold.Amount},
		Hold: hold.Key, Deadline: formatBookTime(hold.Deadline), rowData: newRowData(hold.Data, hold.DataUnavailable)}
}

// visitRows stops at the first error of visit.
func (r statementReport) visitRows(visit func(statementRow) error) error {
	if err := visit(r.newBalanceRow("opening", r.period.From, r.Opening, r.OpeningHeld)); err != nil {
		return err
	}

	err := r.VisitLines(func(l books.Line) error {
		row := r.newBalanceRow("change", l.Time, l.Balance, l.Held)
		row.Seq, row.Amount, row.Transfer, row.Writer = formatSeq(l.Seq), rowAmount{l.Amount}, l.Transfer, l.Writer
		row.Hold, row.Payees = l.Hold, l.Payees
		if r.view == books.Posted {
			row.Hold, row.Accounts, row.rowData = l.HoldKey, l.Accounts, newRowData(l.Data, l.DataUnavailable)
		}
		return visit(row)
	})
	if err != nil {
		return err
	}

	closing := r.newBalanceRow("closing", r.period.To, r.Closing, r.ClosingHeld)
	closing.Completeness = calljson.CompletenessOf(r.IsSigned)
	if err := visit(closing); err != nil {
		return err
	}
	for _, hold := range slices.Backward(r.Pending) {
		if err := visit(newPendingRow(&hold)); err != nil {
			return err
		}
	}
	return nil
}

// columns returns the header of a table.
func (r statementReport) columns(unit amountUnit) []string {
	columns := []string{"kind", "time", "seq", "amount", "balance"}
	if unit.Name != "" {
		columns = append(columns, "unit")
	}
	columns = append(columns, "transfer", "writer")
	switch {
	case r.view == books.Posted:
		return append(columns, "held", "available", "hold", "deadline", "accounts", "data", "data_unavailable")
	case r.HasHolds:
		return append(columns, "held", "posted", "hold", "payees")
	}
	return columns
}

func (r statementReport) fillTable(addRow func([]datafile.Cell) error, unit amountUnit, isWorkbook bool) error {
	columns := r.columns(unit)
	if err := addRow(datafile.TextCells(columns...)); err != nil {
		return err
	}
	return r.visitRows(func(row statementRow) error {
		all := row.cells(unit, isWorkbook)
		cells := make([]datafile.Cell, len(columns))
		for i, name := range columns {
			cells[i] = all[name]
		}
		return addRow(cells)
	})
}

// cells returns the cells of a row by the name of their column.
func (row statementRow) cells(unit amountUnit, isWorkbook bool) map[string]datafile.Cell {
	text := datafile.TextCell
	long := text
	if isWorkbook {
		long = func(content string) datafile.Cell { return text(shorten(content, maxWorkbookText)) }
	}

	cells := map[string]datafile.Cell{
		"kind": text(row.Kind), "time": text(row.Time), "seq": text(string(row.Seq)), "unit": text(unit.Name),
		"amount": unit.cell(row.Amount.n), "balance": unit.cell(row.Balance.n), "held": unit.cell(row.Held.n),
		"posted": unit.cell(row.Posted.n), "available": unit.cell(row.Available.n),
		"transfer": text(row.Transfer), "writer": text(row.Writer), "hold": text(row.Hold), "deadline": text(row.Deadline),
		"payees": text(strings.Join(row.Payees, " ")), "accounts": long(strings.Join(row.Accounts, " ")), "data": long(row.text()),
	}
	if row.DataUnavailable {
		cells["data_unavailable"] = text("true")
	}
	return cells
}

func (r statementReport) printText(w io.Writer, unit amountUnit) error {
	out := &humanize.Printer{W: w}
	if r.view == books.Posted {
		return r.printPosted(out, unit)
	}
	return r.printEveryEntry(out, unit)
}

func keyOrDash(key string) string { return humanize.Key(humanize.OrDash(key)) }

func joinKeys(keys []string) string {
	shown := make([]string, len(keys))
	for i, key := range keys {
		shown[i] = humanize.Key(key)
	}
	return strings.Join(shown, ", ")
}

func (r statementReport) printPosted(out *humanize.Printer, unit amountUnit) error {
	printLine := func(kind, at, amount, balance, transfer, accounts, data string) {
		line := fmt.Sprintf("%-9s  %-27s  %14s  %14s  %-24s  %-24s  %s", kind, humanize.OrDash(at), amount, balance, transfer, accounts, data)
		out.Printf("%s\n", strings.TrimRight(line, " "))
	}
	formatHeld := func(held *big.Int) string { return unit.format(new(big.Int).Neg(held)) }

	printLine("KIND", "TIME", "AMOUNT", "BALANCE", "TRANSFER", "ACCOUNTS", "DATA")
	err := r.visitRows(func(row statementRow) error {
		switch row.Kind {
		case "change":
			printLine("posted", row.Time, unit.format(row.Amount.n), unit.format(row.Balance.n), keyOrDash(row.Transfer),
				humanize.OrDash(joinKeys(row.Accounts)), row.describe())
		case "pending":
			printLine(row.Kind, row.Time, formatHeld(row.Held.n), "-", keyOrDash(row.Hold), "-", row.describe())
		default:
			printLine(row.Kind, row.Time, "-", unit.format(row.Balance.n), "", "", "")
		}
		return out.Err
	})
	if err != nil {
		return err
	}

	if r.ClosingHeld != nil && r.ClosingHeld.Sign() != 0 {
		printLine("held", "", formatHeld(r.ClosingHeld), "-", "", "", "")
		printLine("available", "", "-", unit.format(r.Closing), "", "", "")
	}
	return out.Err
}

func (r statementReport) printEveryEntry(out *humanize.Printer, unit amountUnit) error {
	printLine := func(kind, at, seq, amount, balance, held, posted, writer, transfer string) {
		out.Printf("%-7s  %-27s  %10s  %12s  %12s", kind, humanize.OrDash(at), humanize.OrDash(seq), amount, balance)
		if r.HasHolds {
			out.Printf("  %12s  %12s", held, posted)
		}
		out.Printf("  %-12s  %s\n", keyOrDash(writer), transfer)
	}

	balance := "BALANCE"
	if r.HasHolds {
		balance = "AVAILABLE"
	}
	printLine("KIND", "TIME", "SEQ", "AMOUNT", balance, "HELD", "POSTED", "WRITER", "TRANSFER")
	return r.visitRows(func(row statementRow) error {
		transfer := keyOrDash(row.Transfer)
		if row.Hold != "" {
			transfer += "  " + row.Hold
		}
		if len(row.Payees) > 0 {
			transfer += " to " + joinKeys(row.Payees)
		}
		printLine(row.Kind, row.Time, string(row.Seq), unit.format(row.Amount.n), unit.format(row.Balance.n), unit.format(row.Held.n),
			unit.format(row.Posted.n), row.Writer, transfer)
		return out.Err
	})
}
