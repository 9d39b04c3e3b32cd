package bulk

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// This file recognizes headers below the first: in joined files, in files with several tables, and
// below a preamble that was mistaken for the header.

// matchRepeat reports whether r has exactly the header's names. If their order differs, it returns
// the position in r of each column.
func (h *header) matchRepeat(r row) (order []int, ok bool) {
	if !h.hasAnchor(r) {
		return nil, false
	}
	order = make([]int, len(h.cells))
	for i, name := range h.cells {
		matches := func(cell string) bool { return sameName(cell, cleanName(name)) }
		if order[i] = i; matches(r.cell(i)) {
			continue
		}
		if order[i] = slices.IndexFunc(r.cells, matches); order[i] < 0 {
			return nil, false
		}
	}
	for i, cell := range r.cells {
		if isFilled(cell) && !slices.Contains(order, i) {
			return nil, false
		}
	}
	if slices.IsSorted(order) && order[len(order)-1] == len(order)-1 {
		order = nil
	}
	return order, true
}

// hasAnchor reports whether r has the name of the header's anchor column. It is a cheap test that
// rules out nearly all rows.
func (h *header) hasAnchor(r row) bool {
	return slices.ContainsFunc(r.cells, func(cell string) bool { return strings.EqualFold(strings.TrimSpace(cell), h.anchor) })
}

// skipRepeatedHeader skips a repeated header if the options say so.
func (t *table) skipRepeatedHeader(r row, order []int) error {
	isTitle := func(title row) bool { return isFilled(title.cells[0]) && title.cells[0] == t.before.cell(0) }
	switch {
	case t.RepeatedHeaders == Undecided && order != nil:
		return fmt.Errorf("line %d repeats the header in another order; --repeated-headers skip reads the rows below it "+
			"in that order, --repeated-headers keep imports it as data", r.line)
	case t.RepeatedHeaders == Undecided:
		return fmt.Errorf("line %d repeats the header, as in joined files; use --repeated-headers skip to leave "+
			"such lines out, or --repeated-headers keep to import them as data", r.line)
	case !t.KeepLines.has(t.before.line) &&
		(slices.ContainsFunc(t.header.titles, isTitle) || len(t.header.titles) > 0 && len(t.names) > 1 && t.before.isLone()):
		return fmt.Errorf("line %d looks like a title above the header on line %d: %s; --skip-lines %s skips it, "+
			"--keep-lines %[1]d imports it", t.before.line, r.line, t.quoteRow(t.before), t.before.lines())
	}
	t.order = order
	t.skippedHeaders.add(r.line)
	t.profile.beginGroup()
	return nil
}

// isGluedTo reports whether r ends with the header, as the last row of a file without a final line
// break does when another file is appended.
func (h *header) isGluedTo(r row) bool {
	at := len(r.cells) - len(h.cells)
	if len(h.cells) > 1 {
		return at >= 0 && slices.Equal(r.cells[at+1:], h.cells[1:]) && len(r.cells[at]) > len(h.cells[0]) &&
			strings.HasSuffix(strings.TrimSuffix(r.cells[at], `"`), h.cells[0]) && (at > 0 || strings.Contains(r.cells[0], byteOrderMark))
	}
	if at != 0 {
		return false
	}
	// With one column, the width of the row proves nothing, and an ordinary word can end with a
	// short column name, as "valid" ends with "id".
	rest, ok := strings.CutSuffix(r.cells[0], h.cells[0])
	last, _ := utf8.DecodeLastRuneInString(rest)
	return ok && (unicode.IsDigit(last) || last == '"' || unicode.IsLetter(last) && len(h.cells[0]) > len("name")) ||
		strings.Contains(strings.Trim(r.cells[0], byteOrderMark), byteOrderMark)
}

func (t *table) gluedError(r row) error {
	return fmt.Errorf("line %d looks like the end of one file and the start of another: %s; add a line break between "+
		"them, or import the files by name; --keep-lines %[1]d imports it as data", r.line, t.quoteRow(r))
}

// isOtherHeader reports whether the current row looks like a header with other names.
func (t *table) isOtherHeader(r row) bool {
	return t.namesKeyColumns(r) || !t.profile.hasFigures && (t.repeatsFirstName(r) || t.looksLikeNames(r))
}

// repeatsFirstName reports whether r starts like the header. A short name, such as "ID", may be data.
func (t *table) repeatsFirstName(r row) bool {
	name := cleanName(t.header.cell(t.margin))
	return t.Key != nil && len(name) > len("ID") && sameName(r.cell(t.margin), name)
}

// namesKeyColumns reports whether r has the names of the key's columns, and so could be the header.
// It rules out chance matches, such as the country code "ID" in the data.
func (t *table) namesKeyColumns(r row) bool {
	h := &t.header
	if h.keyColumn < 0 || !h.hasAnchor(r) || !r.hasNames(h.wanted) {
		return false
	}
	key := cleanName(r.cell(h.keyColumn))
	switch {
	case key == h.anchor, r.apart, len(r.cells) > len(t.names), h.countFigures() > 0:
		return true
	case t.profile.hasFigures:
		return false
	}
	const maxPreambleRows = 20
	return t.profile.rows < maxPreambleRows && (len(h.anchor) > len("ID") || slices.Contains(r.cells, h.anchor))
}

// looksLikeNames reports whether a row without figures consists of column names. Names are distinct
// words. They are often typical column names, and contrast with numbers above or below them.
func (t *table) looksLikeNames(r row) bool {
	p := &t.profile
	const maxExamined = 32
	words := make([]string, 0, maxExamined)
	contrasts, named, namedContrasts, repeatsName := 0, 0, 0, false
	for i := range min(len(p.columns), maxExamined) {
		c, cell := &p.columns[i], r.cell(i)
		if c.kind == codeCell && !r.apart {
			return false
		}
		if c.kind == blankCell || len(cell) > maxLabelBytes || isPlaceholder(cell) {
			continue
		}
		if slices.ContainsFunc(words, func(word string) bool { return strings.EqualFold(word, cell) }) {
			return false
		}
		words = append(words, cell)
		isName := t.header.hasName(cell) || isCommonName(cell)
		if isName {
			named, repeatsName = named+1, repeatsName || t.header.hasName(cell)
		}
		if c.isOutOfPlace() || c.seen[figureCell] == 0 && (p.rows == 0 || r.apart || isName) && kindOf(t.window.ahead.cell(i)) == figureCell {
			if contrasts++; isName {
				namedContrasts++
			}
		}
	}
	switch {
	case contrasts > 1 && t.Key != nil: // the values of entries have no common type
		return true
	case namedContrasts > 0 && (len(words) > 1 || len(t.names) == 1):
		return true
	case named > 1 && 2*named > len(words) && (named > 2 || named == len(words) || repeatsName || isCommonName(r.cell(0))):
		return true // otherwise two common names may be data, as in "Bob,Customer,Email"
	case r.marked && t.header.line > 0: // a joined file starts here
		return len(words) > 0
	case !r.apart:
		return false
	case p.rows == 0:
		return t.HeaderLine == 0 && contrasts > 0 && len(words) > 1
	}
	return contrasts > 0 && len(words) > 1 || named > 0 && 2*named >= len(words)
}

func (t *table) otherHeaderError(r row) error {
	end := ""
	if t.profile.rows > 0 {
		end = fmt.Sprintf("--last-line %d the one above, ", r.line-1)
	}
	return fmt.Errorf("line %d looks like a header: %s; --header-line %[1]d imports the table below it, %[3]s"+
		"--skip-lines %[4]s skips only this row, and --keep-lines %[1]d imports it as data", r.line, t.quoteRow(r), end, r.lines())
}
