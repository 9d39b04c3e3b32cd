package datafile

import (
	"io"
	"math/big"

	"github.com/scribe-ledger/scribe/internal/admin/bulk/xlsx"
	"github.com/scribe-ledger/scribe/internal/payments/integer"
)

// reportColumnWidth fits a number of 15 digits with its sign and its decimal mark.
const reportColumnWidth = 19

// A Cell of a report is a text, or an amount of money. The zero Cell is empty.
type Cell struct {
	text   string
	amount *big.Int
	scale  int
}

// TextCell returns a cell that is text in every format, even if it looks like a number.
func TextCell(text string) Cell { return Cell{text: text} }

// TextCells returns a TextCell for each text.
func TextCells(texts ...string) []Cell {
	cells := make([]Cell, len(texts))
	for i, text := range texts {
		cells[i] = TextCell(text)
	}
	return cells
}

// AmountCell returns the cell of an amount, which is empty for nil. CSV and TSV have the integer. A workbook
// has it with scale decimal places: as a number if it has at most 15 digits, and otherwise as text.
func AmountCell(amount *big.Int, scale int) Cell { return Cell{amount: amount, scale: scale} }

func (c Cell) toText() string {
	if c.amount == nil {
		return c.text
	}
	return c.amount.String()
}

func (c Cell) toSheetCell() xlsx.Cell {
	if c.amount == nil {
		return xlsx.Cell{Text: c.text}
	}
	return xlsx.Cell{Text: integer.FormatScaled(c.amount, c.scale), IsDecimal: true}
}

// WriteTable writes the rows that fill adds as CSV, TSV or a workbook, with formulas escaped as in an export.
func WriteTable(out io.Writer, o WriteOptions, fill func(addRow func([]Cell) error) error) error {
	w := NewWriter(out, o)
	defer w.Discard()
	w.book.ColumnWidth = reportColumnWidth
	if o.BOM {
		w.out.WriteString(byteOrderMark)
	}

	addRow := func(cells []Cell) error { return w.writeRow(convertCells(cells, Cell.toText)) }
	if o.Format == XLSX {
		addRow = func(cells []Cell) error { return w.book.AddCells(convertCells(cells, Cell.toSheetCell)) }
	}
	if err := fill(addRow); err != nil {
		return err
	}
	return w.Close()
}

func convertCells[T any](cells []Cell, convert func(Cell) T) []T {
	converted := make([]T, len(cells))
	for i, cell := range cells {
		converted[i] = convert(cell)
	}
	return converted
}
