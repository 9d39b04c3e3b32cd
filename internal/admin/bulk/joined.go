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

// commonNames are words that end column names far more often than they occur in data.
var commonNames = strings.Fields(`id key sku code no nr number name title item product customer category
	description date time timestamp amount price cost qty quantity value status email phone address city
	country color currency datum betrag preis menge nummer nom prix montant nombre fecha precio importe`)

func isCommonName(cell string) bool {
	words := splitWords(cell)
	return len(words) > 0 && len(words) <= 2 && slices.Contains(commonNames, words[len(words)-1])
}

// matchRepeat reports whether r has exactly the header's names. If their order differs, it returns
// the position in r of each column.
func (h *header) matchRepeat(r row) (order []int, ok bool) {
	if !h.hasAnchor(r) {
		return nil, false
	}
	order = make([]int, len(h.cells))
	for i, name := range h.cells {
		matches := func(cell string) bool { return sameName(cell, cleanName(name)) }
		if order[i] = i; !matches(r.cell(i)) {
			order[i] = slices.IndexFunc(r.cells, matches)
		}
	}
	for i := range max(len(order), len(r.cells)) {
		if i < len(order) && order[i] < 0 || isFilled(r.cell(i)) && !slices.Contains(order, i) {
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
		return fmt.Errorf("line %d repeats the header; --repeated-headers skip skips such lines, as in joined files, "+
			"--repeated-headers keep imports them as data", r.line)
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
	// With one column the width is no evidence, and short names end ordinary words, as in "valid".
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
	h, p := &t.header, &t.profile
	if h.keyColumn >= 0 && h.hasAnchor(r) && r.hasNames(h.wanted) {
		// "ID" may be a country, but hardly in the same spelling as its column's name.
		if strings.TrimSpace(r.cell(h.keyColumn)) == h.anchor || len(r.cells) > len(t.names) || r.apart && p.rows > 0 ||
			slices.ContainsFunc(h.cells, func(name string) bool { return kindOf(name) == figureCell }) {
			return true
		}
	}
	if p.hasDigits {
		return false
	}
	// Names are distinct words. They contrast with figures above them, or with those below.
	var words []string
	contrasts, named, namedContrasts := 0, 0, 0
	for i := range p.columns {
		c, cell := &p.columns[i], r.cell(i)
		if c.kind != wordCell || len(cell) > maxLabelBytes || isPlaceholder(cell) {
			continue
		}
		if slices.Contains(words, cell) {
			return false
		}
		words = append(words, cell)
		isName := h.hasName(cell) || isCommonName(cell)
		if isName {
			named++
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
	case namedContrasts > 0 && (len(words) > 1 || len(t.names) == 1), named > 1 && 2*named > len(words):
		return true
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
