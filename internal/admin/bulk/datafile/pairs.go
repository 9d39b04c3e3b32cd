package datafile

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

// A pairCell is a cell such as 2,2, which is either a number with a decimal comma or a list.
type pairCell struct {
	text string
	line int
}

// pairPattern also matches (2,2), which is a pair of coordinates or an accountant's negative number.
var pairPattern = regexp.MustCompile(`^[-+−(]?\d+,\d+\)?$`)

// isPair reports whether trimmed text is two integers with a comma between them.
func isPair(text string) bool { return strings.Contains(text, ",") && pairPattern.MatchString(text) }

// notePossibleList reports column i if inference has read its commas as decimal marks in a
// comma-separated file. Programs that write decimal commas usually choose another separator.
func (t *table) notePossibleList(i int) {
	c := &t.types[i]
	if t.Note == nil || t.detected != ',' || c.pair.text == "" || !t.isTyped(i) {
		return
	}
	hasDecimalComma := c.result() == Number && c.candidates[0].variant == ","
	isKnownNumber := c.named != "" || t.Types.DecimalMark != "" || c.currency != ""
	if !hasDecimalComma || isKnownNumber {
		return
	}
	// notef would report only one column.
	t.Note(fmt.Sprintf("line %d: %s in the column %q is read as the number %s; "+
		"if it is a list, --types %s keeps the column as text",
		c.pair.line, quoteExcerpt(c.pair.text), t.fields[i], parseCommaNumber(c.pair.text),
		humanize.ShellWord(t.fields[i]+":text")))
}
