package datafile

import (
	"fmt"
	"slices"
	"strings"
)

// sentenceWords is the number of words from which a cell counts as a sentence instead of a name.
const sentenceWords = 4

// A footer is a run of imported rows that are unlike the records above them, such as a disclaimer. If
// the run lasts until the end of the table, one note or error names all of it.
type footer struct {
	lines      lineRange
	lastRecord int  // the last line of the record or header above it
	body       body // the records above it
	isApart    bool // it follows an empty line
	// hasProse indicates that some row is a single sentence, which is set apart or in a column of figures.
	// Elsewhere a sentence can be the title of a record that has no other cell.
	hasProse bool

	// The table's tallies before the footer. The footer's note replaces those for its single rows.
	likeHeaders, likeSummaries tally
}

// A body summarizes the records with which a row is compared.
type body struct {
	columns      []columnProfile
	isEmpty      bool // the table has no record yet
	isMostlyLone bool // most records have only one filled cell, so such a row is ordinary
}

// trackFooter starts, extends or discards the footer for the current row, which becomes a record and is
// not yet in the profile or the tallies. found is the evidence that the row is a summary.
func (t *table) trackFooter(r row, found evidence, isKept bool) {
	isSummary := found != noEvidence
	isConfirmed := isKept || r.line == t.LastLine || (isSummary && t.Totals == Keep)
	above := body{columns: t.profile.columns, isEmpty: t.profile.rows == 0, isMostlyLone: 2*t.profile.loneRows > t.profile.rows}
	switch {
	case isConfirmed:
		t.footer = nil
	case t.footer != nil && (isSummary || t.isUnlike(t.footer.body)):
		t.footer.lines.last = r.lines().last
	case t.startsFooter(r, above, isSummary):
		above.columns = slices.Clone(above.columns)
		t.footer = &footer{lines: r.lines(), lastRecord: t.lastRecordLine(), body: above, isApart: r.apart,
			likeHeaders: t.likeHeaders, likeSummaries: t.likeSummaries}
	default:
		// The records continue, so the run was a heading or a remark within the table.
		t.footer = nil
	}

	isLoneSentence := t.footer != nil && t.profile.isLone && slices.ContainsFunc(r.cells, isSentence)
	if isLoneSentence && t.isUnlike(t.footer.body) && (t.footer.isApart || t.hasTextAmongFigures(t.footer.body)) {
		t.footer.hasProse = true
	}
}

// checkFooter fails if the table ends with prose, such as a disclaimer.
func (t *table) checkFooter() error {
	if t.footer == nil || !t.footer.hasProse {
		return nil
	}
	return fmt.Errorf("line %d looks like the start of a footer; --last-line %d leaves it out, and --keep-lines %s imports it as data",
		t.footer.lines.first, t.footer.lastRecord, t.footer.lines)
}

// lastRecordLine returns the line on which the table would end without the current row.
func (t *table) lastRecordLine() int {
	if t.profile.rows == 0 {
		return t.header.lines().last
	}
	return t.before.lines().last
}

// explainFooter adds the remedy for a footer to err, which is about the current row, if that row may be in one.
func (t *table) explainFooter(err error) error {
	if err == nil || t.footer == nil {
		return err
	}
	return fmt.Errorf("%w; if a footer begins on line %d, use --last-line %d", err, t.footer.lines.first, t.footer.lastRecord)
}

// startsFooter reports whether the current row could be the first of a footer. An empty cell alone does
// not suffice, because the note's advice would then cut off a record such as a pending payment.
func (t *table) startsFooter(r row, above body, isSummary bool) bool {
	if above.isEmpty {
		// A statement for a month without transactions has nothing but its footer.
		return t.isUnlike(above) && (r.apart || slices.ContainsFunc(r.cells, isSentence))
	}
	if isSummary && t.window.isAtEnd() {
		return true
	}
	if !t.isUnlike(above) {
		return false
	}
	isProse := !t.profile.hasFigures && slices.ContainsFunc(r.cells, isSentence)
	isMisplacedText := t.profile.isLone && t.hasTextAmongFigures(above)
	isBareName := t.profile.isLone && !t.profile.hasFigures && !above.isMostlyLone && above.firstFigureColumn() >= 0
	return r.apart || isSummary || isProse || isMisplacedText || isBareName
}

func isSentence(cell string) bool { return len(strings.Fields(cell)) >= sentenceWords }

// isUnlike reports whether the current row has another shape than the records of b.
func (t *table) isUnlike(b body) bool {
	if b.isEmpty {
		return t.profile.isLone && len(t.names) > 1
	}
	if t.isIncompleteRecord(b) {
		return false
	}
	for i, c := range t.profile.columns {
		if c.kind == blankCell && b.columns[i].seen[blankCell] == 0 {
			return true
		}
	}
	return (t.profile.isLone && !b.isMostlyLone) || t.hasTextAmongFigures(b)
}

// isIncompleteRecord reports whether the current row begins like the records of b, whatever it leaves
// blank. A pending payment, for example, has a date but no balance.
func (t *table) isIncompleteRecord(b body) bool {
	first := b.firstFigureColumn()
	hasFirstFigure := first >= 0 && t.profile.columns[first].kind == figureCell
	return hasFirstFigure && !t.profile.isLone && !t.hasTextAmongFigures(b)
}

// firstFigureColumn returns the index of the first column that has only figures, or -1.
func (b body) firstFigureColumn() int { return slices.IndexFunc(b.columns, hasOnlyFigures) }

func hasOnlyFigures(c columnProfile) bool {
	return c.seen[figureCell] > 0 && c.seen[wordCell] == 0 && c.seen[codeCell] == 0
}

// hasTextAmongFigures reports whether the current row has text in a column in which b has only figures.
func (t *table) hasTextAmongFigures(b body) bool {
	for i, c := range t.profile.columns {
		if hasOnlyFigures(b.columns[i]) && (c.kind == wordCell || c.kind == codeCell) {
			return true
		}
	}
	return false
}

// noteResemblances reports the imported rows that may not be data.
func (t *table) noteResemblances() {
	const advice = "--skip-lines leaves rows out, and --keep-lines confirms them"
	headers, summaries := t.likeHeaders, t.likeSummaries
	if t.footer != nil {
		headers, summaries = t.footer.likeHeaders, t.footer.likeSummaries
	}
	if headers.count > 0 {
		t.notef("read as data, although they resemble headers: line %s; %s", headers, advice)
	}
	if summaries.count > 0 {
		t.notef("read as data, although they resemble totals, footers or rules: line %s; %s", summaries, advice)
	}
	if t.footer == nil {
		return
	}
	noun := "lines"
	if t.footer.lines.first == t.footer.lines.last {
		noun = "line"
	}
	t.notef("read as data, although they resemble totals, footers or rules: %s %s; --last-line leaves them out, "+
		"and --keep-lines confirms them", noun, t.footer.lines)
	t.notef("to end the table above that footer, use --last-line %d", t.footer.lastRecord)
}
