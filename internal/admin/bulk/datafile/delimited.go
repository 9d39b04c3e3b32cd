package datafile

import (
	"fmt"
	"slices"
	"strings"
)

// delimitedRows is the rowSource of a CSV or TSV file. It handles the ambiguities that only text
// has: stray quotes, the boundaries between concatenated files, and escaped formulas.
type delimitedRows struct {
	*reader
	scanner *rowScanner
	start   int // line of the header, or of the first row if there is none
	width   int

	hasSpacedRows bool // some row has a space after every separator, although the header does not
}

// readDelimited reads a CSV or TSV file whose first bytes are head.
func (r *reader) readDelimited(head []byte) error {
	l, err := r.findLayout(head)
	if err != nil {
		return err
	}
	r.detected = l.separator
	s := r.newScanner(r.in, l.separator)
	s.titlesEnd = l.first.line
	hasHeader := r.Columns == nil || r.HeaderLine > 0
	s.spaced = hasHeader && r.Separator == 0 && r.hasSpacedHeader(head, l)
	if s.spaced {
		r.notef("a space after %q is treated as part of the separator, as in the header; use --separator to keep it", l.separator)
	}
	if r.wantedColumns() == nil && r.HeaderLine == 0 { // there are no titles
		if err := s.skipTo(l.first.line); err != nil {
			return err
		}
	}
	return r.readTable(&delimitedRows{reader: r, scanner: s, start: l.first.line, width: max(len(l.first.cells), len(r.Columns))})
}

func (d *delimitedRows) next() (row, error) {
	for {
		next, err := d.scanner.next()
		if err != nil {
			return next, d.scanner.explainQuotes(err, d.hasWidth)
		}
		if next.line >= d.start && d.KeepLines.has(next.line) {
			d.unescapeFormulas(next)
			return next, nil
		}
		hint := d.separatorHint(next)
		switch {
		case hint == d.detected, hint != 0 && next.line < d.start:
			continue
		case next.line < d.start && !slices.ContainsFunc(next.cells, isFilledTitleCell):
			continue
		case next.line < d.start:
			return next, nil
		case hint != 0:
			return next, fmt.Errorf("line %d changes the separator to %q; import the files by name, or use --last-line %d, "+
				"then --header-line %d with --separator", next.line, hint, next.line-1, next.line+1)
		}
		if err := d.checkQuotes(next); err != nil {
			return next, err
		}
		d.unescapeFormulas(next)
		return next, nil
	}
}

// hasWidth reports whether r has the table's width, apart from empty cells at its end and from padding.
func (d *delimitedRows) hasWidth(r row) bool {
	return r.isBlankFrom(d.width) && (len(r.cells) >= d.width || d.Pad)
}

// isFilledTitleCell is like isFilled for a cell above the header, which keeps its quotes.
func isFilledTitleCell(cell string) bool { return isFilled(cell) && strings.TrimSpace(cell) != `""` }

// separatorHint returns the separator that r declares if it is Excel's "sep=" line, and otherwise 0.
func (d *delimitedRows) separatorHint(r row) byte {
	first := r.cells[0]
	switch {
	case len(first) < len("sep=") || !strings.EqualFold(first[:4], "sep=") || !r.isLone():
	case len(first) == len("sep=") && len(r.cells) == 2:
		return d.detected
	case len(first) == len("sep=;") && len(r.cells) == 1:
		return first[4]
	}
	return 0
}

// unescapeFormulas removes the apostrophe that an export puts before a formula, if the options say
// so.
func (d *delimitedRows) unescapeFormulas(r row) {
	for i, cell := range r.cells {
		switch {
		case d.FormulaEscapes == Keep || !isEscaped(cell):
		case d.FormulaEscapes == Drop:
			r.cells[i] = cell[1:]
		default:
			d.notef("line %d: kept the apostrophe of cells such as %s; if an export added it to escape a formula, "+
				"use --formula-escapes remove", r.line, quoteExcerpt(cell))
		}
	}
}

// checkQuotes fails if the lines of a quoted cell are also rows, so that its quotes may be stray. If only a
// few lines resemble rows, checkQuotes reports them.
func (d *delimitedRows) checkQuotes(r row) error {
	column := slices.IndexFunc(r.cells, func(cell string) bool { return strings.ContainsAny(cell, "\r\n") })
	if column < 0 {
		isUnspaced := func(cell string) bool { return !strings.HasPrefix(cell, " ") }
		d.hasSpacedRows = d.hasSpacedRows || (len(r.cells) > 1 && !slices.ContainsFunc(r.cells[1:], isUnspaced))
		return nil
	}
	if d.Multiline {
		return nil
	}

	separator, cells := string(rune(d.detected)), slices.Clone(r.cells)
	cells[column] = `"` + cells[column] + `"`
	lines := strings.FieldsFunc(strings.Join(cells, separator), func(c rune) bool { return c == '\r' || c == '\n' })

	// A space after a comma marks prose, unless the file's rows have one too, or the line has this row's figures.
	// A single line of two cells is too little for that, because "12, Main Street" has them.
	canHaveProse := !d.scanner.spaced && !d.hasSpacedRows && strings.Contains(",;", separator)
	canCompareFigures := d.width > 2 || len(lines) > 2
	isRow := func(line string) bool {
		parts := strings.Split(line, separator)
		hasSameFigures := canCompareFigures && r.hasFiguresLike(row{cells: parts}, column)
		isProse := canHaveProse && strings.Contains(line, separator+" ") && !hasSameFigures
		n := len(parts)
		return !isProse && (n == d.width || (n == len(cells) && n > d.width) || (d.Pad && 1 < n && n < d.width))
	}
	// Below a numeric id, a line that starts with a word is prose.
	hasID := kindOf(cells[0]) == figureCell
	isText := func(line string) bool {
		id, _, _ := strings.Cut(line, separator)
		return !isRow(line) || (isBlank(id) && column > 0) || (hasID && kindOf(id) != figureCell)
	}

	// One irregular line does not clear the others, except in two columns, where pairs such as coordinates fit.
	rows := len(slices.DeleteFunc(slices.Clone(lines[1:]), isText))
	isMostlyRows := d.width > 2 && rows >= 2 && 2*rows >= len(lines)
	isAllRows := d.width > 1 && !slices.ContainsFunc(lines, isText)
	// A quote within the cell was doubled in the file, so its writer leaves no stray quotes.
	if (isAllRows || isMostlyRows) && !strings.Contains(r.cells[column], `"`) {
		return fmt.Errorf("line %d: the quote that opens cell %d encloses lines that look like rows, up to line %d: %s; "+
			"--no-quotes reads them as rows, --multiline as one cell", r.line, column+1, r.lines().last, quoteExcerpt(r.cells[column]))
	}
	if slices.ContainsFunc(lines[1:], isRow) {
		d.notef("lines %s are one quoted cell; if they are rows, use --no-quotes", r.lines())
	}
	return nil
}

// hasFiguresLike reports whether r has a figure before a column, and other has one wherever r has, apart
// from that column.
func (r row) hasFiguresLike(other row, column int) bool {
	hasLeadingFigure := false
	for i, cell := range r.cells {
		if i == column || kindOf(cell) != figureCell {
			continue
		}
		if kindOf(other.cell(i)) != figureCell {
			return false
		}
		hasLeadingFigure = hasLeadingFigure || i < column
	}
	return hasLeadingFigure
}
