package datafile

import (
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/tidwall/gjson"

	"github.com/scribe-ledger/scribe/internal/base/lazy"
)

// columns is the set of columns of an output table: the fields of all rows, in order of first
// appearance.
type columns struct {
	names   []string
	index   map[string]int
	bytes   int   // total size of the names
	rows    int   // rows seen so far
	lastRow []int // for each column, the last row that had it
	keyed   bool  // the first column holds the key, not a field
	lossy   bool  // some cell represents a non-string value
}

func (c *columns) addColumn(name string) int {
	if c.index == nil {
		c.index = make(map[string]int)
	}
	name = strings.Clone(name) // it may be part of a large value
	c.index[name], c.bytes = len(c.names), c.bytes+len(name)
	c.names, c.lastRow = append(c.names, name), append(c.lastRow, 0)
	return len(c.names) - 1
}

// addFields adds the fields of a row. An error completes the sentence "the value …".
func (c *columns) addFields(object gjson.Result, keyColumn string) error {
	c.rows++
	c.keyed = keyColumn != ""
	empty := !c.keyed
	for name, value := range object.ForEach {
		at, known := c.index[name.Str]
		if !known {
			at = c.addColumn(name.Str)
		}
		switch {
		case isBlank(name.Str):
			return errors.New("has a field without a name")
		case name.Str == keyColumn:
			return fmt.Errorf("has a field %q, which conflicts with --key-column", keyColumn)
		case c.lastRow[at] == c.rows:
			return fmt.Errorf("has two fields named %s", quoteExcerpt(name.Str))
		case len(c.names) > maxColumns || c.bytes > headBytes/2:
			return errors.New("has more fields than a header can hold")
		}
		c.lastRow[at], empty = c.rows, empty && isBlank(value.String())
	}
	if empty {
		return errors.New("would be an empty row")
	}
	return nil
}

// cellsOf returns the row for an object. A null or missing field becomes an empty cell.
func (c *columns) cellsOf(object gjson.Result) []string {
	cells, texts := make([]string, len(c.names)), 0
	if c.keyed {
		texts++
	}
	for name, value := range object.ForEach {
		if value.Type != gjson.Null {
			cells[c.index[name.Str]] = textOf(value)
		}
		if value.Type == gjson.String {
			texts++
		}
	}
	c.lossy = c.lossy || (c.rows > 0 && texts < len(cells))
	return cells
}

// writeRow writes cells, quoting them only where necessary.
func (w *Writer) writeRow(cells []string) error {
	special := "\"\r\n" + string(rune(w.o.Separator))
	if !w.o.Exact {
		special += ",;\t" // a spreadsheet that splits on one of these could see a formula after it
	}
	for i, cell := range cells {
		if i > 0 {
			w.out.WriteByte(w.o.Separator)
		}
		if !w.o.Exact && needsEscape(cell) {
			cell = "'" + cell
			w.defused++
		}
		if strings.ContainsAny(cell, special) || strings.HasPrefix(cell, byteOrderMark) {
			cell = `"` + strings.ReplaceAll(cell, `"`, `""`) + `"`
		}
		w.out.WriteString(cell)
	}
	_, err := w.out.WriteString(w.newline)
	return err
}

// number matches -5, +1.5e3, -1.234,50, -1 234 and -5%.
var number = lazy.Regexp(`^[-+]?[.,]?\d+([.,' \x{a0}\x{202f}]\d+)*\.?([eE][-+]?\d+)?%?$`)

func isNumber(cell string) bool { return number().MatchString(cell) }

// signedAmount matches -$400.00 and -3.20 €. It allows no letter, because -R$5 and -EUR5 refer to cells.
var signedAmount = lazy.Regexp(`^[-+](\p{Sc}[ \x{a0}]?` + amountDigits + `|` + amountDigits + `[ \x{a0}\x{202f}]?\p{Sc})$`)

const amountDigits = `[.,]?\d+([.,' \x{a0}\x{202f}]\d+)*`

// resemblesFormula reports whether cell starts like a formula after its apostrophes, and is no number. Some
// spreadsheets skip leading spaces or accept full-width signs. A sign on its own is text.
func resemblesFormula(cell string) bool {
	cell = strings.TrimSpace(strings.TrimLeft(cell, "'"))
	first, size := utf8.DecodeRuneInString(cell)
	return len(cell) > size && strings.ContainsRune("=+-@＝＋－＠", first) && !isNumber(cell)
}

// needsEscape reports whether an export prefixes cell with an apostrophe. That includes every cell
// that looks escaped already, so that removing one apostrophe always restores the cell.
func needsEscape(cell string) bool {
	return resemblesFormula(cell) && !signedAmount().MatchString(strings.TrimSpace(cell))
}

// isEscaped reports whether an export can have added the first character of cell. That includes an
// apostrophe before a signed amount, which the exports of 0.9.0 have.
func isEscaped(cell string) bool { return strings.HasPrefix(cell, "'") && resemblesFormula(cell) }
