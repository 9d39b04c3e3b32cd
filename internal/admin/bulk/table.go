package bulk

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
)

// readTable reads CSV or TSV that begins with head.
func (r *reader) readTable(head []byte) error {
	l, err := r.findLayout(head)
	if err != nil {
		return err
	}
	s := r.scanner(r.in, l.separator)
	hasHeader := r.Columns == nil || r.HeaderLine > 0
	if s.spaced = hasHeader && r.Separator == 0 && r.spaced(head, l); s.spaced {
		r.notef("a space behind %q is taken as part of the separator, as in the header; --separator keeps it", l.separator)
	}
	header := row{line: l.first.line}
	if err = s.skipTo(header.line); err == nil && hasHeader {
		header, err = s.next()
	}
	if err != nil {
		return err
	}
	names, err := r.columnNames(header)
	if err != nil {
		return fmt.Errorf("line %d: %w", header.line, err)
	}
	return r.readRows(s, header, names)
}

func (r *reader) readRows(s *rowScanner, header row, names []string) error {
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
		case r.HeaderLine == 0 && repeats(next, header):
			return fmt.Errorf("line %d repeats the header; remove it, or give --header-line %d if it is data", next.line, header.line)
		case len(next.cells) > len(names), len(next.cells) < len(names) && !r.Pad:
			return unequal(next, len(names), s.separator)
		}
		if object, err = appendRow(object[:0], names, next); err != nil {
			return err
		}
		if err := r.object(object, next.line); err != nil {
			return err
		}
		before, last = last, next
	}
}

// repeats says whether a row is the header again, as in files that were joined.
func repeats(r, header row) bool {
	return slices.EqualFunc(r.cells, header.cells, func(a, b string) bool { return strings.TrimPrefix(a, byteOrderMark) == b })
}

func unequal(r row, columns int, separator byte) error {
	advice := "put cells that hold the separator in quotes, or give --header-line if the header is another line"
	if len(r.cells) < columns {
		advice = "--pad fills short rows with empty cells, and --last-line leaves a footer out"
	}
	return fmt.Errorf("line %d: the table has %d columns, and this row %d: %s; %s", r.line, columns, len(r.cells),
		excerpt(strings.Join(r.cells, string(rune(separator)))), advice)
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
		} else if filled(cell) {
			return nil, fmt.Errorf("line %d: column %d holds %s, and has no name; name it, or give --header-line with --columns",
				r.line, i+1, excerpt(cell))
		}
	}
	return append(b, '}'), nil
}

// checkTotals asks about a last row that is labelled as a sum, unlike the one before: nothing can be taken out of a ledger again.
func checkTotals(before, last row) error {
	if before.cells == nil {
		return nil
	}
	at := slices.IndexFunc(last.cells, filled)
	switch label := last.cells[at]; strings.ToLower(strings.Trim(label, " :")) {
	case "total", "totals", "grand total", "sum", "summe", "gesamt", "totale", "totaal", "итого", "合计", "合計":
		if !slices.Contains(before.cells, label) {
			return fmt.Errorf("line %d looks like a row of totals (%s); --last-line %d leaves it out, --last-line %d takes it",
				last.line, excerpt(label), last.line-1, last.line)
		}
	}
	return nil
}
