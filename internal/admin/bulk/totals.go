package bulk

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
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

// evidence is how strongly a row appears to be a summary: a total, a footer or a rule.
type evidence int

const (
	noEvidence  evidence = iota
	resemblance          // a word or a sum alone: the row is always imported, with a note
	likelihood           // the row is imported with a note, unless Totals is Drop
	proof                // a label and the sum: Totals must decide
)

const totalsRow = "a row of totals"

// classifySummary returns the evidence that the current row is a summary, and what kind it is.
func (t *table) classifySummary(r row) (evidence, string) {
	if r.line == t.LastLine && t.Totals == Undecided { // the user named it as the last row
		return noEvidence, ""
	}
	if isRule(r) {
		return likelihood, "a rule"
	}
	if e := t.footerEvidence(r); e != noEvidence {
		return e, "a footer"
	}
	return t.totalEvidence(r), totalsRow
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

// totalEvidence returns the evidence that the current row is a total or subtotal.
func (t *table) totalEvidence(r row) evidence {
	p := &t.profile
	if t.Key == nil && strings.Contains(r.cells[0], "/") { // an entry such as votes/total
		return noEvidence
	}
	// A subtotal may repeat the name of its group, so its label is in the first cell that differs.
	lead := t.margin
	for lead < len(p.columns)-1 && p.columns[lead].kind != figureCell && r.cell(lead) == t.before.cell(lead) {
		lead++
	}
	sums, found, leads := p.matchAmounts(lead, (*columnProfile).isSum), noEvidence, true
	switch c := &p.columns[lead]; {
	case !sums.all:
	case c.isVacated(), c.isOutOfPlace() && sums.significant:
		found = likelihood
	case c.kind == wordCell && t.window.isAtEnd():
		found = resemblance
	}
	for i := lead; i < len(p.columns); i++ {
		kind := p.columns[i].kind
		if kind == wordCell || kind == codeCell {
			if found = max(found, t.labelEvidence(r, i, leads)); !sums.some && !r.apart && !t.window.isAtEnd() {
				break // most rows end here, which keeps wide tables fast
			}
		}
		leads = leads && kind == blankCell
	}
	return found
}

// labelEvidence returns the evidence that a cell of the current row is the label of a total. leads
// indicates that no other cell identifies the row.
func (t *table) labelEvidence(r row, column int, leads bool) evidence {
	p, kind := &t.profile, labelOf(r.cells[column])
	if kind == noLabel {
		return noEvidence
	}
	sums := p.matchAmounts(column, func(c *columnProfile) bool {
		return c.isSum() || kind == totalLabel && c.rest.hasSum(c.amount, c.unit)
	})
	switch {
	case kind == totalLabel && (sums.most || leads && sums.some), kind == partialLabel && leads && (sums.most || sums.significant):
		return proof
	case !leads:
		if kind != totalLabel && !sums.some {
			return noEvidence
		}
	case kind == totalLabel && p.rows == 0:
		t.top, t.topLabel = r, column
	case kind == meanLabel && p.hasMeans(column) && t.window.isAtEnd(),
		kind >= partialLabel && t.closesGroup(column),
		(kind == totalLabel && t.standsOut(r, column) || kind == partialLabel && sums.some) && t.window.hasOnly(isClosingRow):
		return likelihood
	}
	return resemblance
}

// closesGroup reports whether the current row repeats the amounts of the only row since a subtotal.
func (t *table) closesGroup(after int) bool {
	return t.hasSubtotals && t.profile.matchAmounts(after, func(c *columnProfile) bool {
		return c.group.count == 1 && c.amount == c.group.sum
	}).all
}

// standsOut reports whether more than its label distinguishes the current row from the records: it
// is set apart, or has a blank cell, a formula or the largest amount. A row with words of its own to
// the right of the label does not stand out.
func (t *table) standsOut(r row, label int) bool {
	found := r.apart
	for i := range t.profile.columns {
		c := &t.profile.columns[i]
		if i > label && c.kind == wordCell && r.cells[i] != t.before.cell(i) && !isPlaceholder(r.cells[i]) {
			return false
		}
		found = found || c.isVacated() || math.Abs(c.amount) > c.all.largest || c.isOutOfPlace() && (i == label || r.cells[i][0] == '=')
	}
	return found
}

// isClosingRow reports whether r, judged by its text, can follow the total at the end of a table.
func isClosingRow(r row) bool {
	text := r.cells[max(slices.IndexFunc(r.cells, isFilled), 0)]
	kind := labelOf(text)
	return kind == totalLabel || kind == meanLabel || isRule(r) || trailer.MatchString(text) || remark.MatchString(text)
}

// footerEvidence returns the evidence that r is a row count, a footnote or a comment.
func (t *table) footerEvidence(r row) evidence {
	text := r.cell(t.margin)
	if len(r.cells) <= t.margin || slices.ContainsFunc(r.cells[t.margin+1:], isFilled) || !strings.ContainsAny(text, " :©\x1a") {
		return noEvidence
	}
	isTrailer, isAlone := trailer.MatchString(text), len(t.names) > t.margin+1
	switch {
	case !isTrailer && !remark.MatchString(text):
		return noEvidence
	case isTrailer && t.window.isAtEnd() && strings.HasPrefix(strings.TrimLeft(text, " ("), strconv.Itoa(t.profile.rows)+" "):
		return proof // it counts the rows above it
	case isAlone && (isTrailer || len(r.cells) < len(t.names) && !r.sparse), text == "\x1a":
		return likelihood
	}
	return resemblance
}

// skipSummary skips a total, footer or rule if the options say so.
func (t *table) skipSummary(r row, kind string) error {
	switch {
	case t.Totals == Drop:
		t.skippedTotals.add(r.line)
		t.hasSubtotals = t.hasSubtotals || t.profile.hasFigures && kind == totalsRow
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

// checkTopTotal fails if the first row is labeled as a total and is the sum of the rows below it.
// The row has been emitted by now, so Totals cannot drop it.
func (t *table) checkTopTotal() error {
	if t.top.cells == nil || t.Totals == Keep {
		return nil
	}
	t.profile.measure(t.top)
	if !t.profile.matchAmounts(t.topLabel, func(c *columnProfile) bool { return c.rest.hasSum(c.amount, c.unit) }).some {
		return nil
	}
	return fmt.Errorf("line %d looks like the total of the rows below it: %s; --skip-lines %s skips it, "+
		"--keep-lines %[1]d imports it", t.top.line, t.quoteRow(t.top), t.top.lines())
}
