package datafile

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
)

// separators lists the separators that are detected automatically.
const separators = ",;\t|"

// layout is one interpretation of the start of a table.
type layout struct {
	separator byte
	first     row  // the header, or the first row if there is none
	even      bool // the following rows have the same number of cells
	rival     bool // a later row with several cells also has the columns of the key
}

// findLayout detects the separator and the header. The header is the first row that has the columns
// named in the key template. If the template names no columns, the first row is the header.
func (r *reader) findLayout(head []byte) (layout, error) {
	from, candidates := max(r.HeaderLine, 1), separators
	if len(head) > 5 && bytes.EqualFold(head[:4], []byte("sep=")) && (head[5] == '\r' || head[5] == '\n') { // Excel's hint
		from, candidates = max(from, 2), string(head[4:5])
	}
	if r.Separator != 0 {
		candidates = string(rune(r.Separator))
	}
	if len(r.Columns) == 1 {
		// The table has no separator, so a line such as "," is a value.
		return r.findLayoutFrom(head, from, candidates)
	}
	// A leading row such as ",," is empty with its own separator, but looks like the header of a single
	// column with every other. It is left out if the rest of the file has that separator.
	const noSeparator = '\n' // It occurs in no line.
	firstLine := r.findFirstRow(head, noSeparator, from)
	for _, separator := range []byte(candidates) {
		start := r.findFirstRow(head, separator, from)
		if start == firstLine {
			continue
		}
		l, err := r.findLayoutFrom(head, start, candidates)
		if err != nil || l.separator == separator {
			return l, err
		}
	}
	return r.findLayoutFrom(head, from, candidates)
}

// findFirstRow returns the first line at or after from that is not an empty row with this separator.
func (r *reader) findFirstRow(head []byte, separator byte, from int) int {
	s := r.newScanner(bufio.NewReader(bytes.NewReader(head)), separator)
	_ = s.skipTo(from)   // findLayoutFrom reports the same EOF
	first, _ := s.next() // the line is set even on error
	return first.line
}

// findLayoutFrom is like findLayout, for the lines from a given one and some separators.
func (r *reader) findLayoutFrom(head []byte, from int, candidates string) (layout, error) {
	wanted := r.wantedColumns()
	var found []layout
	var malformed error
	for _, separator := range []byte(candidates) {
		l, err := r.tryLayout(head, separator, from, wanted)
		malformed = cmp.Or(malformed, err)
		if l.first.cells != nil {
			found = append(found, l)
		}
	}
	top := r.newScanner(bufio.NewReader(bytes.NewReader(head)), '\n')
	top.noQuotes = true
	_ = top.skipTo(from) // next reports the same EOF
	title, err := top.next()
	switch {
	case err != nil:
		return layout{}, fmt.Errorf("no header found at or after line %d", from)
	case found == nil && wanted == nil:
		return layout{}, cmp.Or(malformed, errors.New("no header found: all rows are empty"))
	case found == nil:
		return layout{}, cmp.Or(r.checkText([]byte(title.cells[0])),
			fmt.Errorf("no header has the columns of --key, %q; line %d is %s. Use --columns for a file without "+
				"a header, or --separator for an unusual separator", wanted, title.line, quoteExcerpt(title.cells[0])))
	}
	return r.chooseLayout(found, wanted != nil)
}

func (r *reader) newScanner(in *bufio.Reader, separator byte) *rowScanner {
	return &rowScanner{lineReader: lineReader{in: in}, separator: separator, skip: r.SkipLines, keep: r.KeepLines,
		noQuotes: r.NoQuotes, loose: r.LooseQuotes, multiline: r.Multiline}
}

// tryLayout parses the first rows with one separator. The result has no first row if no row has the
// wanted columns.
func (r *reader) tryLayout(head []byte, separator byte, from int, wanted []string) (layout, error) {
	l := layout{separator: separator, even: true}
	s := r.newScanner(bufio.NewReader(bytes.NewReader(head)), separator)
	s.spaced = r.Separator == 0
	_ = s.skipTo(from) // next reports the same EOF
	for range sampleRows {
		next, err := s.next()
		switch {
		case errors.Is(err, io.EOF):
			return l, nil
		case l.first.cells != nil:
			l.even = l.even && len(next.cells) == len(l.first.cells)
			l.rival = l.rival || (wanted != nil && len(next.cells) > 1 && next.hasNames(wanted))
		case err == nil && next.hasNames(wanted):
			l.first = next
		case wanted == nil || r.HeaderLine > 0:
			return l, s.explainQuotes(err, func(row) bool { return true }) // A header can have any width.
		case err != nil:
			_ = s.skipTo(s.ended + 2) // a title may have unbalanced quotes
		}
	}
	return l, nil
}

// chooseLayout returns the only layout that yields a table. named indicates that the headers were
// identified by column names.
func (r *reader) chooseLayout(found []layout, named bool) (layout, error) {
	prefer := func(good func(layout) bool) {
		if slices.ContainsFunc(found, good) {
			found = slices.DeleteFunc(found, func(l layout) bool { return !good(l) })
		}
	}
	line := slices.MinFunc(found, func(a, b layout) int { return a.first.line - b.first.line }).first.line
	prefer(func(l layout) bool { return l.first.line == line })
	prefer(func(l layout) bool { return len(l.first.cells) > 1 })
	prefer(func(l layout) bool { return r.Format == TSV && l.separator == '\t' })
	if len(found) > 1 && len(found[0].first.cells) == 1 {
		if !named && slices.ContainsFunc(found, func(l layout) bool { return !l.even }) {
			return layout{}, fmt.Errorf("line %d has no separator, but later rows do; use --header-line if it is a title, otherwise --separator", line)
		}
		prefer(func(l layout) bool { return l.rival })
		return found[0], nil
	}
	prefer(func(l layout) bool { return l.even })
	// Where a tab follows each closing quote, it splits the rows as evenly as their real separator.
	prefer(func(l layout) bool { return !slices.ContainsFunc(l.first.cells, startsWithSeparator) })
	if len(found) > 1 {
		return layout{}, fmt.Errorf("line %d: both %q and %q could be the separator; use --separator", line, found[0].separator, found[1].separator)
	}
	return found[0], nil
}

func startsWithSeparator(cell string) bool { return strings.IndexAny(cell, separators) == 0 }

// hasSpacedHeader reports whether every separator in the header is followed by a space.
func (r *reader) hasSpacedHeader(head []byte, l layout) bool {
	s := r.newScanner(bufio.NewReader(bytes.NewReader(head)), l.separator)
	s.noQuotes = true
	_ = s.skipTo(l.first.line) // the line was read before
	raw, err := s.next()
	unspaced := func(cell string) bool { return !strings.HasPrefix(cell, " ") }
	return err == nil && len(raw.cells) > 1 && !slices.ContainsFunc(raw.cells[1:], unspaced)
}
