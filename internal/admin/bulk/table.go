package bulk

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
)

// A rowSource yields the rows of one table-like file, including any titles and footers.
//
// To add a format, implement next and pass the source to [reader.readTable], which finds the header
// and applies the table options. A source omits blank rows, numbers the others from 1 as the user's
// editor or spreadsheet does, and does not reuse their cells. If its format does not store empty
// cells at the end of a row, the source sets row.sparse.
type rowSource interface {
	// next returns the next row, or io.EOF. On another error, it sets the row's line if known.
	next() (row, error)
}

// readTable finds the header among rows and converts the rows below it to records.
func (r *reader) readTable(rows rowSource) error {
	r.isTable = true
	header, err := r.findHeader(rows)
	if err != nil {
		return err
	}
	names, err := r.columnNames(header)
	if err != nil {
		return fmt.Errorf("line %d: %w", header.line, err)
	}
	return r.readRows(rows, header, names)
}

// findHeader consumes the rows up to the header, if the table has one.
func (r *reader) findHeader(rows rowSource) (row, error) {
	if r.Columns != nil && r.HeaderLine == 0 {
		return row{line: 1}, nil
	}
	var wanted []string
	if r.Key != nil && r.Columns == nil {
		wanted = r.Key.requiredFields()
	}
	for i := 0; i < sampleRows || r.HeaderLine > 0; i++ {
		next, err := rows.next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil || next.line >= r.HeaderLine && next.hasNames(wanted) {
			return next, err
		}
	}
	return row{}, fmt.Errorf("no header has the columns of --key, %q", wanted)
}

func (r *reader) readRows(s rowSource, header row, names []string) error {
	var object []byte
	var before, last row
	for {
		next, err := s.next()
		switch {
		case r.LastLine > 0 && (next.line > r.LastLine || errors.Is(err, io.EOF)):
			return nil
		case errors.Is(err, io.EOF):
			return checkTotals(before, last)
		case err != nil:
			return err
		case r.HeaderLine == 0 && repeatsHeader(next, header):
			return fmt.Errorf("line %d repeats the header; remove it, or use --header-line %d if it is data", next.line, header.line)
		case len(next.cells) > len(names), len(next.cells) < len(names) && !r.Pad && !next.sparse:
			return rowWidthError(next, len(names))
		}
		if object, err = appendRow(object[:0], names, next); err != nil {
			return err
		}
		if err := r.emitObject(object, next.line); err != nil {
			return err
		}
		before, last = last, next
	}
}

// repeatsHeader reports whether r equals the header, as happens in concatenated files.
func repeatsHeader(r, header row) bool {
	return slices.EqualFunc(r.cells, header.cells, func(a, b string) bool { return strings.TrimPrefix(a, byteOrderMark) == b })
}

func rowWidthError(r row, columns int) error {
	advice := "put cells that hold the separator in quotes, or give --header-line if the header is another line"
	if len(r.cells) < columns {
		advice = "--pad fills short rows with empty cells, and --last-line skips a footer"
	}
	return fmt.Errorf("line %d: the table has %d columns, but this row has %d: %s; %s", r.line, columns, len(r.cells),
		quoteExcerpt(strings.Join(r.cells, ",")), advice)
}

// appendRow appends a row as a JSON object.
func appendRow(b []byte, names []string, r row) ([]byte, error) {
	b = append(b, '{')
	for i, name := range names {
		cell := ""
		if i < len(r.cells) {
			cell = r.cells[i]
		}
		if name != "" {
			b = appendField(b, name, cell)
		} else if isFilled(cell) {
			return nil, fmt.Errorf("line %d: column %d holds %s but has no name; name it, or use --header-line with --columns",
				r.line, i+1, quoteExcerpt(cell))
		}
	}
	return append(b, '}'), nil
}

// checkTotals returns an error if the last row is labeled as a total and the row before it is not.
// The user must confirm such a row because nothing can be removed from a ledger.
func checkTotals(before, last row) error {
	if before.cells == nil {
		return nil
	}
	at := slices.IndexFunc(last.cells, isFilled)
	switch label := last.cells[at]; strings.ToLower(strings.Trim(label, " :")) {
	case "total", "totals", "grand total", "sum", "summe", "gesamt", "totale", "totaal", "итого", "合计", "合計":
		if !slices.Contains(before.cells, label) {
			return fmt.Errorf("line %d looks like a row of totals (%s); --last-line %d skips it, --last-line %d includes it",
				last.line, quoteExcerpt(label), last.line-1, last.line)
		}
	}
	return nil
}
