package bulk

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

var (
	// trailer matches the closing lines of database shells and reports, and DOS's end-of-file mark.
	trailer = regexp.MustCompile(`(?i)^\s*(\(\d+ (rows?|records?|zeilen?|lignes?|filas?|righe|riga|linhas?|registros?|` +
		`rijen|строк.?|行)[^)]*\)|\d+ (rows?|records?)(\(s\))? (selected|affected|returned|exported|in set).*|` +
		`(page|seite) \d+ (of|von|/) \d+|\W*end of (report|file|data|list)\W*|completion time: .*|\x1a)\s*$`)
	// remark matches the start of a footnote or comment.
	remark = regexp.MustCompile(`(?i)^\s*([#*]+ |©|(generated|exported|printed|created|downloaded|prepared|approved|` +
		`signed|erstellt) (on|at|by|am)\b|(generated|exported|sources?|notes?|quelle|stand):)`)
)

// describeSummary returns what the current row looks like if it is a total, a footer or a rule, and
// otherwise "".
func (t *table) describeSummary(r row) string {
	switch {
	case isRule(r):
		return "a rule"
	case t.isTotal(r):
		return "a row of totals"
	case t.isFooter(r):
		return "a footer or a heading"
	}
	return ""
}

// isRule reports whether r is a line of dashes, such as sqlcmd and Markdown put below a header.
func isRule(r row) bool {
	hasText := func(cell string) bool { return strings.Trim(cell, "-=_+:| ─┼") != "" }
	if slices.ContainsFunc(r.cells, hasText) {
		return false
	}
	text := strings.Join(r.cells, " ")
	return strings.Contains(text, "--") || strings.Contains(text, "==") || strings.Contains(text, "__") || strings.Contains(text, "──")
}

// isTotal reports whether r looks like a total or subtotal.
func (t *table) isTotal(r row) bool {
	p := &t.profile
	if r.line == t.LastLine && t.Totals == Undecided { // the user named it as the last row
		return false
	}
	if t.Key == nil && strings.Contains(r.cells[0], "/") { // an entry such as votes/total
		return false
	}
	amounts, sums := p.countSums(t.margin)
	if sums > 0 && p.rows > 1 && t.isUnlabeledTotal(r, amounts, sums) {
		return true
	}
	// Only a row that stands out is searched beyond its first filled cell.
	standsOut, leads := sums > 0 || p.hasVacatedCell(), true
	for i := range p.columns {
		switch kind := p.columns[i].kind; {
		case kind == blankCell:
			continue
		case kind == figureCell:
		case t.isLabeledTotal(r, i, leads):
			return true
		}
		if leads = false; !standsOut {
			break
		}
	}
	return false
}

// isUnlabeledTotal reports whether a row in which some amounts are sums is a total, although its
// label may be missing or in an unknown language. Small sums also occur by chance.
func (t *table) isUnlabeledTotal(r row, amounts, sums int) bool {
	p, text := &t.profile, r.cell(t.margin)
	lead := &p.columns[t.margin]
	switch {
	case lead.isVacated(), lead.isOutOfPlace() && lead.kind == wordCell && !isPlaceholder(text):
		return 2*sums >= amounts
	case sums < amounts:
		return false
	case text == t.before.cell(t.margin): // the subtotal of a group
		return p.columns[t.margin+1].isVacated()
	case t.Key == nil: // an entry whose value is a sum by chance
		return false
	}
	return lead.kind == wordCell && t.window.isAtEnd() && !t.hasOwnWords(r, t.margin) && (p.rows > 2 || isPlaceholder(text))
}

// isLabeledTotal reports whether a cell of r is the label of a total. The weaker the label, the
// more the row must differ from the records above it. leads indicates that the cell is the first
// non-empty one in r.
func (t *table) isLabeledTotal(r row, column int, leads bool) bool {
	p, strength := &t.profile, strengthOf(r.cells[column])
	if strength == noLabel {
		return false
	}
	amounts, sums := p.countSums(column)
	isBare := !t.hasOwnWords(r, column)
	switch {
	case p.columns[column].isOutOfPlace(), strength == certainLabel && isBare && amounts > 0:
		return true
	case !leads: // most likely a product's name, unless the row closes a group
		inGroup := r.cell(t.margin) == t.before.cell(t.margin)
		return sums > 0 && sums == amounts && (inGroup || strength > partialLabel && p.groupRows > 1)
	case sums > 0 && (sums == amounts || p.rows > 1), isBare && t.window.isAtEnd() && p.hasMean(column):
		return true
	case strength == partialLabel:
		return isBare && amounts > 0 && (r.apart || p.hasVacatedCell())
	case p.rows == 0:
		t.top = r
		return kindOf(t.window.ahead.cell(column)) == figureCell
	}
	return isBare && (r.apart || p.hasVacatedCell() || t.window.isAtEnd() && !slices.Contains(t.before.cells, r.cells[column]))
}

// hasOwnWords reports whether r has, to the right of a column, a word that the record above lacks.
// A total has only numbers or a unit there.
func (t *table) hasOwnWords(r row, after int) bool {
	for i := after + 1; i < len(t.profile.columns); i++ {
		if t.profile.columns[i].kind == wordCell && r.cells[i] != t.before.cell(i) {
			return true
		}
	}
	return false
}

// isFooter reports whether r looks like a row count, a footnote, a comment or a heading.
func (t *table) isFooter(r row) bool {
	columns, text := t.profile.columns[t.margin:], r.cell(t.margin)
	lead := &columns[0]
	switch {
	case r.line == t.LastLine && t.Totals == Undecided:
		return false
	case len(columns) == 1:
		return strings.ContainsAny(text, " \x1a") && trailer.MatchString(text)
	case len(r.cells) > t.margin && slices.ContainsFunc(r.cells[t.margin+1:], isFilled):
		return (lead.isOutOfPlace() || r.apart) && remark.MatchString(text)
	case trailer.MatchString(text), remark.MatchString(text):
		return true
	case lead.isOutOfPlace():
		return lead.kind == wordCell || len(strings.Fields(text)) > 1
	case r.apart && lead.kind == wordCell && len(columns) > 2 && t.names[t.margin+2] != "":
		return true
	}
	return lead.kind != figureCell && columns[1].isVacated() && (r.apart || t.window.isAtEnd() && len(strings.Fields(text)) > 3)
}

// skipSummary skips a total, footer or rule if the options say so.
func (t *table) skipSummary(r row, kind string) error {
	switch {
	case t.Totals == Drop:
		t.skippedTotals.add(r.line)
		t.profile.beginGroup()
		return nil
	case t.window.isAtEnd():
		return fmt.Errorf("line %d looks like %s: %s; --totals skip or --last-line %d skips it, --totals keep imports it",
			r.line, kind, t.quoteRow(r), r.line-1)
	}
	return fmt.Errorf("line %d looks like %s: %s; use --totals skip to leave such rows out, --totals keep "+
		"to import them, or --skip-lines %s or --keep-lines %[1]d to decide only this row",
		r.line, kind, t.quoteRow(r), r.lines())
}

// checkTopTotal fails if the first row is the total of the rows below it. The row has been emitted
// by now, so Totals cannot drop it.
func (t *table) checkTopTotal() error {
	if t.Totals == Keep || t.profile.rows < 3 {
		return nil
	}
	for i, c := range t.profile.columns {
		if cell := t.top.cell(i); kindOf(cell) == figureCell && isSameAmount(2*amountOf(cell), c.sum) {
			return fmt.Errorf("line %d looks like the total of the rows below it: %s; --skip-lines %s skips it, "+
				"--keep-lines %[1]d imports it", t.top.line, t.quoteRow(t.top), t.top.lines())
		}
	}
	return nil
}
