package datafile

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/scribe-ledger/scribe/internal/base/lazy"
)

var (
	// trailer matches the closing lines of database shells and reports, and DOS's end-of-file mark.
	trailer = lazy.Regexp(`(?i)^\s*(\(\d+ (rows?|records?|zeilen?|lignes?|filas?|righe|riga|linhas?|registros?|` +
		`rijen|строк.?|行)[^)]*\)|\d+ (rows?|records?)(\(s\))? (selected|affected|returned|exported|in set).*|` +
		`(page|seite) \d+ (of|von|/) \d+|\W*end of (report|file|data|list)\W*|completion time: .*|\x1a)\s*$`)
	dashes = lazy.Regexp(`--|==|__|──`)
	// remark matches the start of a footnote or comment.
	remark = lazy.Regexp(`(?i)^\s*([#*]+ |©|(generated|exported|printed|created|downloaded|prepared|approved|` +
		`signed|erstellt) (on|at|by|am)\b|(generated|exported|sources?|notes?|quelle|stand):)`)
)

// evidence is how strongly a row appears to be a summary: a total, a footer or a rule.
type evidence int

const (
	noEvidence  evidence = iota
	resemblance          // a word or a sum alone: the row is always imported, with a note
	likelihood           // a short sum without a label: the row is imported with a note, unless Totals is Drop
	proof                // two of a label, a sum and the table's structure: Totals must decide
)

const totalsRow = "a row of totals"

// classifySummary returns the evidence that the current row is a summary, and what kind it is.
func (t *table) classifySummary(r row) (evidence, string) {
	switch footer := t.footerEvidence(r); {
	case r.line == t.LastLine && t.Totals == Undecided: // the user named it as the last row
		return noEvidence, ""
	case isRule(r):
		return proof, "a rule"
	case footer != noEvidence:
		return footer, "a footer"
	}
	return t.totalEvidence(r), totalsRow
}

// isRule reports whether r is a line of dashes, such as sqlcmd and Markdown put below a header.
func isRule(r row) bool {
	hasText := func(cell string) bool { return strings.Trim(cell, "-=_+:| ─┼") != "" }
	return !slices.ContainsFunc(r.cells, hasText) && slices.ContainsFunc(r.cells, dashes().MatchString)
}

// totalEvidence returns the evidence that the current row is a total or subtotal.
func (t *table) totalEvidence(r row) (found evidence) {
	p := &t.profile
	if t.Key == nil && strings.Contains(r.cells[0], "/") { // an entry such as votes/total
		return noEvidence
	}
	// A subtotal may repeat the name of its group, so its label is in the first cell that differs.
	lead := t.margin
	for lead < len(p.columns)-1 && p.columns[lead].kind != figureCell && r.cell(lead) == t.before.cell(lead) {
		lead++
	}
	switch c := &p.columns[lead]; {
	case !p.hasOnly(lead, (*columnProfile).isSum):
	case c.kind == blankCell && c.isNovel() && (t.window.isAtEnd() || p.hasOnly(lead, (*columnProfile).isLongSum)):
		found = proof
	case c.kind == blankCell && c.isNovel():
		// Within a table, small counts often add up by chance beside an empty cell.
		found = likelihood
	case c.kind == wordCell && t.window.isAtEnd():
		found = resemblance
	}
	sums, _ := p.matchAmounts(lead, (*columnProfile).isSum)
	for i, leads := lead, true; i < len(p.columns); i++ {
		kind := p.columns[i].kind
		if kind == wordCell || kind == codeCell {
			found = max(found, t.labelEvidence(r, i, leads))
			if sums == 0 {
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
	p, kind := &t.profile, labelOf(r.cells[column], t.isGroup)
	if kind == noLabel {
		return noEvidence
	}
	isMean := func(c *columnProfile) bool {
		return c.all.count > 1 && math.Abs(c.amount-c.all.sum/float64(p.rows)) < 0.015
	}
	// Within a table, a rating such as Average is too often the mean of the two rows above it.
	canBeMean := t.window.isAtEnd() || p.rows > 2
	isOnlyAddend := func(c *columnProfile) bool { return c.group.count == 1 && c.amount == c.group.sum }
	if longSums, _ := p.matchAmounts(column, (*columnProfile).isLongSum); kind == phraseLabel && longSums > 0 {
		kind = totalLabel
	}
	switch sums, others := p.matchAmounts(column, (*columnProfile).isSum); {
	case kind == totalLabel && (sums > others || (leads && sums > 0)):
		return proof
	case !leads:
	case kind == totalLabel && p.rows == 0:
		t.top, t.topLabel = r, column
	case kind == meanLabel && canBeMean && p.hasOnly(column, isMean),
		kind == totalLabel && t.window.isAtEnd() && (r.apart || slices.ContainsFunc(p.columns, columnProfile.isNovel)),
		kind == totalLabel && t.hasSubtotals && p.hasOnly(column, isOnlyAddend):
		return proof
	}
	return resemblance
}

// isLongSum is like isSum for an amount of three significant digits or more, which rarely matches by chance.
func (c *columnProfile) isLongSum() bool {
	return c.isSum() && len(strings.Trim(strconv.FormatFloat(c.amount/c.unit, 'f', 0, 64), "-0")) >= 3
}

// isGroup reports whether words are the name of a column, or a value in the last record or in the
// first record of its group.
func (t *table) isGroup(words []string) bool {
	return slices.ContainsFunc(slices.Concat(t.names, t.before.cells, t.opener.cells), func(cell string) bool {
		return len(cell) <= maxLabelBytes && slices.Equal(splitWords(cell), words)
	})
}

// footerEvidence returns the evidence that r is a row count, a footnote or a comment.
func (t *table) footerEvidence(r row) evidence {
	text := r.cell(t.margin)
	if len(r.cells) <= t.margin || slices.ContainsFunc(r.cells[t.margin+1:], isFilled) || !strings.ContainsAny(text, " :©\x1a") {
		return noEvidence
	}
	isTrailer, isAlone := trailer().MatchString(text), len(t.names) > t.margin+1
	switch {
	case !isTrailer && !remark().MatchString(text):
		return noEvidence
	case isTrailer && t.window.isAtEnd() && strings.HasPrefix(strings.TrimLeft(text, " ("), strconv.Itoa(t.profile.rows)+" "):
		return proof // it counts the rows above it
	case isAlone && (isTrailer || (len(r.cells) < len(t.names) && !r.sparse)), text == "\x1a":
		return proof
	}
	return resemblance
}

// skipSummary skips a total, footer or rule if the options say so.
func (t *table) skipSummary(r row, kind string) error {
	switch {
	case t.Totals == Drop:
		if t.Note != nil { // notef would report only the first
			t.Note(fmt.Sprintf("line %d: skipped %s: %s", r.line, kind, t.quoteRow(r)))
		}
		t.hasSubtotals = t.hasSubtotals || (t.profile.hasFigures && kind == totalsRow)
		t.beginGroup()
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
	if sums, _ := t.profile.matchAmounts(t.topLabel, func(c *columnProfile) bool { return c.rest.hasSum(c.amount, c.unit) }); sums == 0 {
		return nil
	}
	return fmt.Errorf("line %d looks like the total of the rows below it: %s; --skip-lines %s skips it, "+
		"--keep-lines %[1]d imports it", t.top.line, t.quoteRow(t.top), t.top.lines())
}
