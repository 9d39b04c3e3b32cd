package bulk

import (
	"fmt"
	"slices"
	"strings"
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
	// With one column, the width of the row proves nothing, and a word can end with the column's name.
	return at == 0 && strings.Contains(strings.Trim(r.cells[0], byteOrderMark), byteOrderMark)
}

// isSuffixOf reports whether the only cell of r ends with the name of the only column. That is either
// chance or a missing line break between joined files, so the name cannot safely be cut off.
func (h *header) isSuffixOf(r row) bool {
	return h.line > 0 && len(h.cells) == 1 && len(r.cells) == 1 && strings.HasSuffix(r.cells[0], h.anchor)
}

func (t *table) gluedError(r row) error {
	return fmt.Errorf("line %d looks like the end of one file and the start of another: %s; add a line break between "+
		"them, or import the files by name; --keep-lines %[1]d imports it as data", r.line, t.quoteRow(r))
}

// startsOtherTable reports whether the current row is a header with other names. Its words never
// suffice: the structure of the file must also set the row apart.
func (t *table) startsOtherTable(r row) bool {
	switch {
	case len(r.cells) > len(t.names):
		return t.namesKeyColumns(r)
	case t.profile.hasFigures:
		return false
	case r.marked: // a joined file starts here
		return t.header.line > 0
	case t.namesNumericColumns(r), r.apart && t.profile.rows > 0 && t.countContrasts(r, t.startsFigures) > 1:
		return true
	}
	// The supposed header is a line of a preamble, such as "Date;2026-04-01".
	return t.HeaderLine == 0 && t.namesKeyColumns(r) && t.header.isLabelAndValue() && t.countContrasts(r, t.bordersFigures) > 0
}

// namesNumericColumns reports whether the current row repeats a column name in place, and has text in
// every numeric column. A single figure above the row is too little evidence.
func (t *table) namesNumericColumns(r row) bool {
	figures, repeats := 0, false
	for i := range t.profile.columns {
		if c := &t.profile.columns[i]; c.isNumeric() {
			if !c.isOutOfPlace() || isPlaceholder(r.cells[i]) {
				return false
			}
			figures += c.seen[figureCell]
		}
		repeats = repeats || t.names[i] != "" && sameName(r.cell(i), t.names[i])
	}
	return repeats && figures > 1
}

// resemblesHeader reports whether the current row could be a header, judging only by its words.
func (t *table) resemblesHeader(r row) bool {
	if t.RepeatedHeaders == Undecided && t.header.isSuffixOf(r) {
		return true
	}
	if t.profile.hasFigures {
		return false
	}
	contrasts := t.countContrasts(r, t.bordersFigures)
	return t.header.hasAnchor(r) || contrasts > 1 || r.apart && contrasts > 0
}

// namesKeyColumns reports whether r has the names of the key's columns, and so could be the header.
func (t *table) namesKeyColumns(r row) bool {
	return t.header.wanted != nil && r.hasNames(t.header.wanted)
}

// countContrasts returns the number of words in the current row whose column contrasts with them.
func (t *table) countContrasts(r row, contrasts func(column int) bool) (n int) {
	for i := range t.profile.columns {
		if t.profile.columns[i].kind == wordCell && contrasts(i) && !isPlaceholder(r.cells[i]) {
			n++
		}
	}
	return n
}

// startsFigures reports whether the next row has the first figure of a column.
func (t *table) startsFigures(column int) bool {
	return t.profile.columns[column].seen[figureCell] == 0 && kindOf(t.window.ahead.cell(column)) == figureCell
}

// bordersFigures reports whether a column is numeric above the current row, or becomes so below it.
func (t *table) bordersFigures(column int) bool {
	return t.profile.columns[column].isNumeric() || t.startsFigures(column)
}

func (t *table) otherHeaderError(r row) error {
	end := ""
	if t.profile.rows > 0 {
		end = fmt.Sprintf("--last-line %d the one above, ", r.line-1)
	}
	return fmt.Errorf("line %d looks like a header: %s; --header-line %[1]d imports the table below it, %[3]s"+
		"--skip-lines %[4]s skips only this row, and --keep-lines %[1]d imports it as data", r.line, t.quoteRow(r), end, r.lines())
}
