package bulk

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

// separators are those that are found without being named.
const separators = ",;\t|"

// sampleRows is how many rows are searched for the header.
const sampleRows = 100

// layout is one way to read the beginning of a table.
type layout struct {
	separator byte
	first     row  // the header; the first row of a table without one
	even      bool // the rows below have as many cells
}

// findLayout finds separator and header. The columns of the key tell the header from a title; without any it is the first row.
func (r *reader) findLayout(head []byte) (layout, error) {
	from, candidates := max(r.HeaderLine, 1), separators
	if len(head) > 5 && bytes.EqualFold(head[:4], []byte("sep=")) && (head[5] == '\r' || head[5] == '\n') { // Excel's hint
		from, candidates = max(from, 2), string(head[4:5])
	}
	if r.Separator != 0 {
		candidates = string(rune(r.Separator))
	}
	var wanted []string
	if r.Key != nil && r.Columns == nil {
		wanted = r.Key.fields()
	}
	var found []layout
	var malformed error
	for _, separator := range []byte(candidates) {
		l, err := r.tryLayout(head, separator, from, wanted)
		if malformed = cmp.Or(malformed, err); l.first.cells != nil {
			found = append(found, l)
		}
	}
	top := r.scanner(bufio.NewReader(bytes.NewReader(head)), '\n')
	top.noQuotes = true
	_ = top.skipTo(from) // next meets the same end
	title, err := top.next()
	switch {
	case err != nil:
		return layout{}, fmt.Errorf("no header is found from line %d on", from)
	case found == nil && wanted == nil:
		return layout{}, cmp.Or(malformed, errors.New("no header is found, as all rows are empty"))
	case found == nil:
		return layout{}, cmp.Or(r.checkText([]byte(title.cells[0])),
			fmt.Errorf("no header has the columns of --key, %q; line %d is %s. A file without a header needs --columns, "+
				"and one with an unusual separator --separator", wanted, title.line, excerpt(title.cells[0])))
	}
	l, err := r.chooseLayout(found, wanted != nil)
	if err == nil && l.first.line > title.line {
		r.notef("line %d is the header; what stands above it is left out: %s", l.first.line, excerpt(title.cells[0]))
	}
	return l, err
}

func (r *reader) scanner(in *bufio.Reader, separator byte) *rowScanner {
	return &rowScanner{lineReader: lineReader{in: in}, separator: separator, noQuotes: r.NoQuotes}
}

// tryLayout reads the first rows with one separator. The layout has no first row where none has the wanted columns.
func (r *reader) tryLayout(head []byte, separator byte, from int, wanted []string) (layout, error) {
	l := layout{separator: separator, even: true}
	s := r.scanner(bufio.NewReader(bytes.NewReader(head)), separator)
	s.spaced = r.Separator == 0
	_ = s.skipTo(from) // next meets the same end
	for range sampleRows {
		next, err := s.next()
		switch {
		case errors.Is(err, io.EOF):
			return l, nil
		case l.first.cells != nil:
			l.even = l.even && len(next.cells) == len(l.first.cells)
		case err == nil && next.has(wanted):
			l.first = next
		case wanted == nil || r.HeaderLine > 0:
			return l, err
		case err != nil:
			_ = s.skipTo(s.ended + 2) // a title need not mind its quotes
		}
	}
	return l, nil
}

// chooseLayout takes the only layout that makes a table; named says that the headers were found by their names.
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
			return layout{}, fmt.Errorf("line %d has no separator, and rows below it have; if it is a title, give --header-line, else --separator", line)
		}
		return found[0], nil
	}
	if prefer(func(l layout) bool { return l.even }); len(found) > 1 {
		return layout{}, fmt.Errorf("line %d: both %q and %q could be the separator; give --separator", line, found[0].separator, found[1].separator)
	}
	return found[0], nil
}

// spaced says whether a header has a space behind each of its separators.
func (r *reader) spaced(head []byte, l layout) bool {
	s := r.scanner(bufio.NewReader(bytes.NewReader(head)), l.separator)
	s.noQuotes = true
	_ = s.skipTo(l.first.line) // the line was read before
	raw, err := s.next()
	unspaced := func(cell string) bool { return !strings.HasPrefix(cell, " ") }
	return err == nil && len(raw.cells) > 1 && !slices.ContainsFunc(raw.cells[1:], unspaced)
}

// columnNames returns the names of the columns; an empty one for a column that must be empty.
func (r *reader) columnNames(header row) ([]string, error) {
	names := slices.Clone(header.cells)
	if r.Columns != nil {
		names = slices.Clone(r.Columns)
	}
	unconfirmed := r.Columns == nil && r.HeaderLine == 0 && r.Key != nil && r.Key.fields() == nil
	seen := make(map[string]int)
	for i, typed := range names {
		name := strings.TrimSpace(typed)
		if names[i] = name; name != typed {
			r.notef("the spaces around column names such as %s are left out", excerpt(typed))
		}
		if err := r.checkText([]byte(name)); err != nil {
			return nil, err
		}
		if unconfirmed && isNumber(name) {
			return nil, fmt.Errorf("%s looks like data, not like a column's name; give --columns if there is no header, else --header-line", excerpt(name))
		}
		if other := seen[name]; other > 0 && name != "" {
			return nil, fmt.Errorf("columns %d and %d are both named %s; rename one, or give --header-line %d with --columns",
				other, i+1, excerpt(name), header.line)
		}
		seen[name] = i + 1
	}
	if r.Key == nil && !(row{cells: names}).has([]string{"key"}) && !slices.Contains(names, "key_b64") {
		return nil, fmt.Errorf("%s has no column \"key\"; %s", excerpt(strings.Join(names, ",")), askForKey)
	}
	if unconfirmed {
		r.notef("line %d is taken as the header: %s", header.line, excerpt(strings.Join(names, ",")))
	}
	return names, nil
}
