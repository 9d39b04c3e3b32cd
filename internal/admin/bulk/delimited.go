package bulk

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

var (
	// innerQuote matches a quoted word within a cell, as in JSON. Such quotes were doubled in the
	// file, which shows that its writer escapes quotes and leaves no stray ones.
	innerQuote = regexp.MustCompile(`"\pL[^"\r\n]*"`)
	// endsInInches matches a line that starts with a word and a separator, and ends like 12".
	endsInInches = regexp.MustCompile(`^[^ ,;]+[,;](\S.*)?\d"$`)
)

// delimitedRows is the rowSource of a CSV or TSV file. It handles the ambiguities that only text
// has: stray quotes, the boundaries between concatenated files, and escaped formulas.
type delimitedRows struct {
	*reader
	scanner *rowScanner
	start   int // line of the header, or of the first row if there is none
	width   int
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
	if s.spaced = hasHeader && r.Separator == 0 && r.hasSpacedHeader(head, l); s.spaced {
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
			return next, err
		}
		if next.line >= d.start && d.KeepLines.has(next.line) {
			d.unescapeFormulas(next)
			return next, nil
		}
		hint := d.separatorHint(next)
		switch {
		case hint == d.detected, hint != 0 && next.line < d.start:
			continue
		case next.line < d.start:
			return next, nil
		case hint != 0:
			return next, fmt.Errorf("line %d changes the separator to %q; import the files by name, or use --last-line %d, "+
				"then --header-line %d with --separator", next.line, hint, next.line-1, next.line+1)
		}
		if err := d.checkSeam(next.cells[0]); err != nil {
			return next, fmt.Errorf("line %d: %w", next.line, err)
		}
		if err := d.checkQuotes(next); err != nil {
			return next, err
		}
		d.unescapeFormulas(next)
		return next, nil
	}
}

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
		case !strings.HasPrefix(cell, "'") || d.FormulaEscapes == Keep || !needsEscape(cell):
		case d.FormulaEscapes == Drop:
			r.cells[i] = cell[1:]
		default:
			d.notef("line %d: kept the apostrophe of cells such as %s; if an export added it to escape a formula, "+
				"use --formula-escapes remove", r.line, quoteExcerpt(cell))
		}
	}
}

// checkQuotes fails if a cell of r may have begun with a stray quote and continued to another stray
// quote on a later line.
func (d *delimitedRows) checkQuotes(r row) error {
	if r.breaks == 0 || d.Multiline {
		return nil
	}
	if d.width == 1 { // without separators, nothing suggests that the lines are rows
		d.notef("lines %s are one quoted cell; if they are rows, use --no-quotes", r.lines())
		return nil
	}
	for i, cell := range r.cells {
		if strings.ContainsAny(cell, "\r\n") && d.enclosesRows(r, i) {
			return fmt.Errorf("line %d: the quote that opens cell %d encloses lines that look like rows, up to line %d: %s; "+
				"--no-quotes reads them as rows, --multiline as one cell", r.line, i+1, r.lines().last, quoteExcerpt(cell))
		}
	}
	return nil
}

// enclosesRows reports whether the lines of a cell would be rows if its quotes were literal text.
func (d *delimitedRows) enclosesRows(r row, column int) bool {
	if innerQuote.MatchString(r.cells[column]) {
		return false
	}
	// With the quotes restored, the first and last lines are never empty.
	lines := strings.FieldsFunc(`"`+r.cells[column]+`"`, func(c rune) bool { return c == '\r' || c == '\n' })
	first, middle, last := lines[0], lines[1:len(lines)-1], lines[len(lines)-1]
	all, tight := d.countSeparators(first)
	// If the first column holds numeric ids, a line that starts with a word is prose and not a row,
	// unless the quotes also look stray.
	isSuspect := tight > 0 && all == d.width-1-column || endsInInches.MatchString(last)
	hasIDs := column > 0 && kindOf(r.cells[0]) == figureCell && (!isSuspect || d.startsWithID(last))
	// fits reports whether a line has the given number of separators and could start a row.
	fits := func(line string, want int) bool {
		if hasIDs && !d.startsWithID(line) {
			return false
		}
		all, tight := d.countSeparators(line)
		return (tight > 0 || want == 0) && (all == want || tight == want || d.Pad && all < want)
	}
	if slices.ContainsFunc(middle, func(line string) bool { return fits(line, d.width-1) }) {
		return true
	}
	completesRow := d.Pad || all >= d.width-1-column
	closing := max(column, d.width-len(r.cells)+column) // the column of the closing quote in a full row
	if closing == 0 {
		return completesRow && tight > 0
	}
	return fits(last, closing) && (completesRow || hasIDs)
}

// startsWithID reports whether the first cell of a line could belong to a column of numeric ids.
// Tabs and bars are so rare in prose that any text before one counts as an id.
func (d *delimitedRows) startsWithID(line string) bool {
	id, _, _ := strings.Cut(line, string(rune(d.detected)))
	if d.detected == '\t' || d.detected == '|' {
		return id != ""
	}
	kind := kindOf(id)
	return kind != wordCell && (kind != codeCell || !strings.Contains(id, " "))
}

// countSeparators returns the number of separators in a line, and how many of them do not look like
// punctuation. A separator looks like punctuation if a space or the end of the line follows it.
func (d *delimitedRows) countSeparators(line string) (all, tight int) {
	separator := string(rune(d.detected))
	all = strings.Count(line, separator)
	if d.scanner.spaced || d.detected != ',' && d.detected != ';' {
		return all, all
	}
	return all, strings.Count(strings.TrimSuffix(line, separator), separator) - strings.Count(line, separator+" ")
}
