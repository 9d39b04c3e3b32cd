package datafile

import (
	"fmt"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/admin/bulk/xlsx"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/base/lazy"
)

// listPattern matches integers with commas between them, such as 7, 2,2 and 100,200,300. It also matches
// (2,2), which is a pair of coordinates or an accountant's negative number. The items of a list have no
// leading zeros, unlike the digits of 3,00 or 1,000.
var listPattern = lazy.Regexp(`^[-+−(]?(0|[1-9]\d*)(,(0|[1-9]\d*))*\)?$`)

// A listReading is the evidence that a column of numbers holds lists of integers instead.
type listReading struct {
	isRefuted bool // some cell is no list
	// text and line describe the first cell with the most commas, if any cell has one.
	text string
	line int
}

// observe takes the trimmed text of a cell that is not missing.
func (l *listReading) observe(text string, stored xlsx.Value, line int) {
	l.isRefuted = l.isRefuted || stored.Text != "" || !listPattern().MatchString(text)
	if !l.isRefuted && strings.Count(text, ",") > strings.Count(l.text, ",") {
		l.text, l.line = strings.Clone(text), line
	}
}

// checkList fails if column i is inferred to hold numbers, although all of its cells could be lists.
func (t *table) checkList(i int) error {
	c := &t.types[i]
	if c.named != "" || !t.isTyped(i) || c.result() != Number || c.list.isRefuted || c.list.text == "" {
		return nil
	}

	// Programs separate cells with semicolons because their numbers have decimal commas.
	isDecimalByConvention := t.detected == ';' && c.candidates[0].variant == "," && !t.hasDecimalPoints()
	// The option says what a single comma means. It may have been passed for another column than a longer list's.
	isDecided := t.Types.DecimalMark != "" && strings.Count(c.list.text, ",") == 1
	if isDecimalByConvention || isDecided {
		return nil
	}
	return fmt.Errorf("line %d: %s in the column %q is a number or a list; --types %s reads it as %s, and --types %s keeps it as text",
		c.list.line, quoteExcerpt(c.list.text), t.fields[i], humanize.ShellWord(t.fields[i]+":number"),
		c.candidates[0].parse(c.list.text), humanize.ShellWord(t.fields[i]+":text"))
}

// hasDecimalPoints reports whether some column holds numbers only if the decimal mark is a point.
func (t *table) hasDecimalPoints() bool {
	usesComma := func(n notation) bool { return n.variant == "," }
	for i := range t.types {
		c := &t.types[i]
		if t.isTyped(i) && c.result() == Number && !slices.ContainsFunc(c.candidates, usesComma) {
			return true
		}
	}
	return false
}
