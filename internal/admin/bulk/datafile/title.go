package datafile

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// This file recognizes a title that is as wide as its table, and was taken as the header because no option
// identifies one. The real header then looks like a row of words above columns of figures.

// figuresPerWord is how many figures a column needs for each word among them, such as "pending" or a
// footer, to count as a column of figures. Settings with mixed values have more words.
const figuresPerWord = 4

// A headerCandidate is a row that may be the real header below a title.
type headerCandidate struct {
	row
	// above has the profile of the columns up to and including the row.
	above []columnProfile
	// needed is the number of its names that must have figures below them.
	needed int
}

// hasOnlyNames reports whether every cell of r could be the name of a column.
func (r row) hasOnlyNames() bool {
	isNoName := func(cell string) bool { return kindOf(cell) == blankCell || kindOf(cell) == figureCell }
	return !slices.ContainsFunc(r.cells, isNoName)
}

// trackTitle remembers the current row, which is in the profile, if it is the first that has only names
// and is followed by a column's first figure.
func (t *table) trackTitle(r row) {
	if t.candidate != nil || !t.isHeaderAssumed() || t.profile.rows > sampleRows || !r.hasOnlyNames() {
		return
	}

	// Further down, one column that changes from words to figures is common in a table of settings.
	needed := min(t.profile.rows, 2)
	starts := 0
	for i, c := range t.profile.columns {
		if c.seen[figureCell] == 0 && kindOf(t.window.ahead.cell(i)) == figureCell {
			starts++
		}
	}
	if starts >= needed {
		t.candidate = &headerCandidate{row: r, above: slices.Clone(t.profile.columns), needed: needed}
	}
}

// checkTitle fails if the whole table confirms that the candidate is its header, and otherwise reports it.
func (t *table) checkTitle() error {
	h := t.candidate
	if h == nil {
		return nil
	}

	confirmed := 0
	for i, c := range t.profile.columns {
		above := h.above[i].seen
		words := c.seen[wordCell] + c.seen[codeCell] - above[wordCell] - above[codeCell]
		if len(t.names) == 1 {
			// Nothing but the change of kind marks this row, and a list can start with a word.
			words++
		}
		isName := above[figureCell] == 0 && !isMissing(strings.TrimSpace(h.cell(i)))
		if isName && c.seen[figureCell] > 0 && c.seen[figureCell] >= figuresPerWord*words {
			confirmed++
		}
	}

	doubt := fmt.Sprintf("line %d may be a title, because line %d looks like a header: %s; %s, and --header-line %[1]d imports it as data",
		t.header.line, h.line, t.quoteRow(h.row), titleAdvice(h.row))
	if confirmed >= h.needed {
		return errors.New(doubt)
	}
	t.notef("%s", doubt)
	return nil
}

// titleAdvice returns how to read a table whose assumed header is a title. r is a row below it.
func titleAdvice(r row) string {
	if r.hasOnlyNames() {
		return fmt.Sprintf("--header-line %d takes that line as the header", r.line)
	}
	return "give the line of the header with --header-line"
}
