package bulk

import (
	"math"
	"strings"
	"unicode"
)

// cellKind is a coarse type that distinguishes data from headers and footers. It never affects the
// value of a record.
type cellKind uint8

const (
	blankCell  cellKind = iota // neither letters nor digits
	wordCell                   // letters but no digits
	figureCell                 // a number, date or time, possibly with a unit
	codeCell                   // any other mix of letters and digits
)

func kindOf(cell string) cellKind {
	digits, letters := 0, 0
	if len(cell) > 4 && cell[3] == ' ' && strings.Contains("USD EUR GBP CHF JPY CAD AUD INR SEK NOK DKK PLN ", cell[:4]) {
		cell = cell[4:]
	}
	for _, c := range cell {
		switch {
		case '0' <= c && c <= '9':
			if digits++; digits == 1 && letters > 0 {
				return codeCell
			}
		case unicode.IsLetter(c):
			letters++
		}
	}
	switch {
	case digits == 0 && letters == 0:
		return blankCell
	case digits == 0:
		return wordCell
	case letters <= len("EUR"):
		return figureCell
	}
	return codeCell
}

// amountOf estimates the value of a number that is formatted for any locale. It reports false for a
// date or time.
func amountOf(figure string) (float64, bool) {
	value, sign := 0.0, 1.0
	decimals, hasMark, hasDigit, isWhole := 0, false, false, true
	for i, c := range []byte(figure) {
		switch {
		case '0' <= c && c <= '9':
			value, decimals, hasDigit = value*10+float64(c-'0'), decimals+1, true
		case c == '.' || c == ',':
			decimals, hasMark, isWhole = 0, true, value > 0
		case c == '(' || c == '-' && (!hasDigit || i == len(figure)-1):
			sign = -1
		case c == '-' || c == '/' || c == ':':
			return 0, false
		}
	}
	if hasMark && (decimals != 3 || !isWhole) { // otherwise the mark separates thousands
		value /= math.Pow10(decimals)
	}
	return sign * value, true
}

// isSameAmount reports whether a equals b, give or take a rounded cent.
func isSameAmount(a, b float64) bool { return math.Abs(a-b) < 0.015 }

// isPlaceholder reports whether a word stands for a missing value.
func isPlaceholder(word string) bool {
	switch strings.ToLower(strings.Trim(word, " #\\.()")) {
	case "n", "na", "n/a", "n.a", "nan", "nil", "none", "null", "unknown", "missing", "tbd":
		return true
	}
	return false
}

// profile summarizes the records of a table so far, for comparison with the current row.
type profile struct {
	columns    []columnProfile
	rows       int
	hasFigures bool // in the current row
}

type columnProfile struct {
	seen          [codeCell + 1]int // cells of each kind
	sum, groupSum float64

	// The cell of the current row.
	kind     cellKind
	amount   float64
	isAmount bool
}

// measure makes r the current row.
func (p *profile) measure(r row) {
	p.hasFigures = false
	for i := range p.columns {
		c := &p.columns[i]
		if c.kind, c.amount, c.isAmount = kindOf(r.cell(i)), 0, false; c.kind == figureCell {
			c.amount, c.isAmount = amountOf(r.cells[i])
			p.hasFigures = true
		}
	}
}

// add counts the current row as a record.
func (p *profile) add() {
	p.rows++
	for i := range p.columns {
		c := &p.columns[i]
		c.seen[c.kind]++
		c.sum, c.groupSum = c.sum+c.amount, c.groupSum+c.amount
	}
}

func (p *profile) beginGroup() {
	for i := range p.columns {
		p.columns[i].groupSum = 0
	}
}

// amountMatch describes which amounts of a row have an expected value.
type amountMatch struct {
	some, all   bool // both are false if the row has no amounts
	significant bool // a matching amount has too many digits to match by chance
}

// matchAmounts tests the amounts in the current row to the right of a column.
func (p *profile) matchAmounts(after int, matches func(*columnProfile) bool) (m amountMatch) {
	differs := false
	for i := after + 1; i < len(p.columns); i++ {
		switch c := &p.columns[i]; {
		case !c.isAmount:
		case matches(c):
			m.some = true
			m.significant = m.significant || c.seen[figureCell] > 1 && (math.Abs(c.amount) >= 100 || c.amount != math.Trunc(c.amount))
		default:
			differs = true
		}
	}
	m.all = m.some && !differs
	return m
}

// matchSums compares the amounts to the right of a column with the sums of the table and of the
// group above.
func (p *profile) matchSums(after int) amountMatch {
	return p.matchAmounts(after, func(c *columnProfile) bool {
		return c.seen[figureCell] > 0 && (isSameAmount(c.amount, c.sum) || c.amount != 0 && isSameAmount(c.amount, c.groupSum))
	})
}

// hasMeans reports whether the amounts to the right of a column are the means of the table above.
func (p *profile) hasMeans(after int) bool {
	return p.rows > 1 && p.matchAmounts(after, func(c *columnProfile) bool { return isSameAmount(c.amount, c.sum/float64(p.rows)) }).all
}

// isOutOfPlace reports whether the current cell is text in a column of figures.
func (c *columnProfile) isOutOfPlace() bool {
	return (c.kind == wordCell || c.kind == codeCell) && c.seen[figureCell] > 0 && c.seen[wordCell]+c.seen[codeCell] == 0
}

// isVacated reports whether the current cell is the first blank one in its column.
func (c *columnProfile) isVacated() bool {
	return c.kind == blankCell && c.seen[blankCell] == 0 && c.seen[wordCell]+c.seen[figureCell]+c.seen[codeCell] > 0
}
