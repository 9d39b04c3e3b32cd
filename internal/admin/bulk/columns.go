package bulk

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/tidwall/gjson"
)

// columns are those of a table that is written: the fields of all rows, in the order in which they were met.
type columns struct {
	names   []string
	index   map[string]int
	bytes   int   // of the names
	rows    int   // that were surveyed
	lastRow []int // for each column, the last row that had it
	keyed   bool  // the first column is no field
	lossy   bool  // a cell stands for something other than a string
}

func (c *columns) add(name string) int {
	if c.index == nil {
		c.index = make(map[string]int)
	}
	name = strings.Clone(name) // it may be part of a large value
	c.index[name], c.bytes = len(c.names), c.bytes+len(name)
	c.names, c.lastRow = append(c.names, name), append(c.lastRow, 0)
	return len(c.names) - 1
}

// survey adds the fields of a row. An error completes the sentence "the value …".
func (c *columns) survey(object gjson.Result, keyColumn string) error {
	c.rows++
	c.keyed = keyColumn != ""
	empty := !c.keyed
	for name, value := range object.ForEach {
		at, known := c.index[name.Str]
		if !known {
			at = c.add(name.Str)
		}
		switch {
		case blank(name.Str):
			return errors.New("has a field without a name")
		case name.Str == keyColumn:
			return fmt.Errorf("has a field %q, like --key-column", keyColumn)
		case c.lastRow[at] == c.rows:
			return fmt.Errorf("has two fields named %s", excerpt(name.Str))
		case len(c.names) > maxColumns || c.bytes > headBytes/2:
			return errors.New("brings more fields than a header can hold")
		}
		c.lastRow[at], empty = c.rows, empty && blank(value.String())
	}
	if empty {
		return errors.New("would be an empty row")
	}
	return nil
}

// cells returns the row of an object. A field that is null or missing is an empty cell.
func (c *columns) cells(object gjson.Result) []string {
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
	c.lossy = c.lossy || c.rows > 0 && texts < len(cells)
	return cells
}

// writeRow writes cells, in quotes only where they need them.
func (w *Writer) writeRow(cells []string) error {
	special := "\"\r\n" + string(rune(w.o.Separator))
	if !w.o.Exact {
		special += ",;\t" // a spreadsheet that also splits at one of these could find a formula behind it
	}
	for i, cell := range cells {
		if i > 0 {
			w.out.WriteByte(w.o.Separator)
		}
		if !w.o.Exact && isFormula(cell) {
			cell = "'" + cell
			w.defused++
		}
		if strings.ContainsAny(cell, special) {
			cell = `"` + strings.ReplaceAll(cell, `"`, `""`) + `"`
		}
		w.out.WriteString(cell)
	}
	_, err := w.out.WriteString(w.newline)
	return err
}

// number matches -5, +1.5e3, -1.234,50, -1 234 and -5%.
var number = regexp.MustCompile(`^[-+]?[.,]?\d+([.,' \x{a0}\x{202f}]\d+)*\.?([eE][-+]?\d+)?%?$`)

func isNumber(cell string) bool { return number.MatchString(cell) }

// isFormula says whether a spreadsheet could run a cell. Some skip spaces first, or take full-width signs. A sign alone is text.
func isFormula(cell string) bool {
	cell = strings.TrimSpace(cell)
	first, size := utf8.DecodeRuneInString(cell)
	return len(cell) > size && strings.ContainsRune("=+-@＝＋－＠", first) && !isNumber(cell)
}
