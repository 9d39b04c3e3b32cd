package datafile

import (
	"bytes"
	"io"
	"math/big"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/admin/bulk/xlsx"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestAmountsAreNumbersUnlessASpreadsheetWouldRoundThem(t *testing.T) {
	amount := func(digits string, scale int) Cell {
		n, _ := new(big.Int).SetString(digits, 10)
		return AmountCell(n, scale)
	}
	for _, c := range []struct {
		cell               Cell
		csv, shown, number string
	}{
		{amount("1250", 2), "1250", "12.50", "12.5"},
		{amount("-5", 3), "-5", "-0.005", "-0.005"},
		{amount("0", 0), "0", "0", "0"},
		{amount("-999999999999999", 0), "-999999999999999", "-999999999999999", "-999999999999999"},
		{amount("999999999999999", 18), "999999999999999", "0.000999999999999999", "0.000999999999999999"},
		{amount("1000000000000001", 0), "1000000000000001", "1000000000000001", ""},
		{amount("-1000000000000001", 2), "-1000000000000001", "-10000000000000.01", ""},
		{AmountCell(nil, 2), "", "", ""},
		{TextCell("1250"), "1250", "1250", ""},
	} {
		write := func(format Format) []byte {
			var file bytes.Buffer
			fill := func(addRow func([]Cell) error) error { return addRow([]Cell{c.cell, TextCell("EUR")}) }
			testkit.NoError(t, WriteTable(&file, WriteOptions{Format: format}, fill))
			return file.Bytes()
		}
		if got := strings.TrimSuffix(string(write(CSV)), ",EUR\n"); got != c.csv {
			t.Errorf("CSV has %q, want %q", got, c.csv)
		}

		file := write(XLSX)
		book, err := xlsx.Open(io.NewSectionReader(bytes.NewReader(file), 0, int64(len(file))), int64(len(file)),
			xlsx.Options{Skips: func(int) bool { return false }, Notef: t.Logf, Progress: func(int64, int64) error { return nil }})
		testkit.NoError(t, err)
		defer book.Close()
		sheet, err := book.OpenSheet()
		testkit.NoError(t, err)
		_, shown, err := sheet.Next()
		testkit.NoError(t, err)
		if stored := (row{values: sheet.Values()}).value(0); shown[0] != c.shown || stored.Text != c.number {
			t.Errorf("the workbook shows %q and stores %+v, want %q and the number %q", shown[0], stored, c.shown, c.number)
		}
	}
}
