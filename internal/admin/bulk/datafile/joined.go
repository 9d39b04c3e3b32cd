package datafile

import (
	"fmt"
	"slices"
	"strings"
)

// This file recognizes headers below the first: in joined files, in files with several tables, and
// below a preamble that was mistaken for the header.

// matchRepeat reports whether r has the header's names, ignoring case. If their order differs, it returns
// the position in r of each column.
func (h *header) matchRepeat(r row) (order []int, ok bool) {
	if !h.hasAnchor(r) {
		return nil, false
	}
	order = make([]int, len(h.cells))
	for i, name := range h.cells {
		matches := func(cell string) bool { return sameName(cell, cleanName(name)) }
		order[i] = i
		if matches(r.cell(i)) {
			continue
		}
		order[i] = slices.IndexFunc(r.cells, matches)
		if order[i] < 0 {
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

// isAmbiguousRepeat reports whether more than its words marks r, which has the header's names, as a
// header: it is an exact copy, it starts a file, it has a name in a column of figures, or the next row fits
// the columns only in its order.
func (t *table) isAmbiguousRepeat(r row, order []int) bool {
	switch {
	case r.marked:
		return true
	case t.header.named == 1: // a value can equal the header by chance
		return false
	case t.header.line == 0 && t.profile.rows == 0:
		return true
	case order == nil && t.hasNameAmongFigures(r):
		return true
	case order == nil:
		return !slices.ContainsFunc(t.header.cells, func(name string) bool { return isFilled(name) && !slices.Contains(r.cells, name) })
	}
	gain := 0
	for i, from := range order {
		seen := t.profile.columns[i].seen
		gain += min(seen[kindOf(t.window.ahead.cell(from))], 1) - min(seen[kindOf(t.window.ahead.cell(i))], 1)
	}
	return gain > 0
}

// hasNameAmongFigures reports whether r repeats the name of a column that has only figures so far.
func (t *table) hasNameAmongFigures(r row) bool {
	for i, c := range t.profile.columns {
		if hasOnlyFigures(c) && kindOf(r.cell(i)) == wordCell && sameName(r.cell(i), t.names[i]) {
			return true
		}
	}
	return false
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
		(slices.ContainsFunc(t.header.titles, isTitle) || (len(t.header.titles) > 0 && len(t.names) > 1 && t.before.isLone())):
		return fmt.Errorf("line %d looks like a title above the header on line %d: %s; --skip-lines %s skips it, "+
			"--keep-lines %[1]d imports it", t.before.line, r.line, t.quoteRow(t.before), t.before.lines())
	}
	t.order = order
	t.skippedHeaders.add(r.line)
	t.beginGroup()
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
	// With one column, the width of the row proves nothing, and a word can end with the column's name.
	return at == 0 && strings.Contains(strings.Trim(r.cells[0], byteOrderMark), byteOrderMark)
}

func (t *table) gluedError(r row) error {
	return fmt.Errorf("line %d looks like the end of one file and the start of another: %s; add a line break between "+
		"them, or import the files by name; --keep-lines %[1]d imports it as data", r.line, t.quoteRow(r))
}

// startsOtherTable reports whether the current row is a header with other names. Its words never
// suffice: it must also be too wide, start a joined file, or follow a line of a preamble, such as
// "Date;2026-04-01", that was taken as the header.
func (t *table) startsOtherTable(r row) bool {
	if t.header.wanted == nil || !r.hasNames(t.header.wanted) {
		return false
	}
	return len(r.cells) > len(t.names) || (!t.profile.hasFigures &&
		(r.marked || (t.HeaderLine == 0 && t.header.isLabelAndValue() && t.countContrasts() > 0)))
}

// resemblesHeader reports whether the current row could be a header. With one column, it could also
// end with the header, if a line break is missing between joined files.
func (t *table) resemblesHeader(r row) bool {
	if t.header.line > 0 && len(t.names) == 1 && strings.HasSuffix(r.cells[0], t.header.anchor) {
		return true
	}
	if t.isRowOfUnits(r) {
		return true
	}
	return !t.profile.hasFigures && (r.marked || t.header.hasAnchor(r) || t.countContrasts() > 1 || (r.apart && t.countContrasts() > 0))
}

// isRowOfUnits reports whether the current row continues the header with units, such as ",,$": it is the
// first row, has no figures, and has a filled cell only where the next row has a figure.
func (t *table) isRowOfUnits(r row) bool {
	if t.profile.rows > 0 || t.profile.hasFigures {
		return false
	}
	for i, cell := range r.cells {
		if isFilled(cell) && kindOf(t.window.ahead.cell(i)) != figureCell {
			return false
		}
	}
	return true
}

// countContrasts returns the number of words in the current row whose column has only figures above
// them, or has its first figure in the next row.
func (t *table) countContrasts() (n int) {
	for i, c := range t.profile.columns {
		if c.kind == wordCell && ((c.seen[figureCell] > 0 && c.isNovel()) ||
			(c.seen[figureCell] == 0 && kindOf(t.window.ahead.cell(i)) == figureCell)) {
			n++
		}
	}
	return n
}

func (t *table) otherHeaderError(r row) error {
	end := ""
	if t.profile.rows > 0 {
		end = fmt.Sprintf("--last-line %d the one above, ", r.line-1)
	}
	return fmt.Errorf("line %d looks like a header: %s; --header-line %[1]d imports the table below it, %[3]s"+
		"--skip-lines %[4]s skips only this row, and --keep-lines %[1]d imports it as data", r.line, t.quoteRow(r), end, r.lines())
}
