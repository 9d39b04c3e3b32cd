package bulk

import (
	"math"
	"slices"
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

// amountOf estimates the value of a number that is formatted for any locale. It returns 0 for a
// date or time.
func amountOf(figure string) float64 {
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
			return 0
		}
	}
	if hasMark && (decimals != 3 || !isWhole) { // otherwise the mark separates thousands
		value /= math.Pow10(decimals)
	}
	return sign * value
}

// isSameAmount reports whether a is not zero and equals b, give or take a rounded cent.
func isSameAmount(a, b float64) bool { return a != 0 && math.Abs(a-b) < 0.015 }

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
	groupRows  int  // rows since the last subtotal
	hasFigures bool // in the current row
}

type columnProfile struct {
	seen          [codeCell + 1]int // cells of each kind
	sum, groupSum float64

	// The cell of the current row.
	kind   cellKind
	amount float64
}

// measure makes r the current row.
func (p *profile) measure(r row) {
	p.hasFigures = false
	for i := range p.columns {
		c := &p.columns[i]
		if c.kind, c.amount = kindOf(r.cell(i)), 0; c.kind == figureCell {
			c.amount, p.hasFigures = amountOf(r.cells[i]), true
		}
	}
}

// add counts the current row as a record.
func (p *profile) add() {
	p.rows, p.groupRows = p.rows+1, p.groupRows+1
	for i := range p.columns {
		c := &p.columns[i]
		c.seen[c.kind]++
		c.sum, c.groupSum = c.sum+c.amount, c.groupSum+c.amount
	}
}

func (p *profile) beginGroup() {
	p.groupRows = 0
	for i := range p.columns {
		p.columns[i].groupSum = 0
	}
}

// countSums returns the number of amounts in the current row to the right of a column, and how many
// of them equal the sum of the table or the group above.
func (p *profile) countSums(after int) (amounts, sums int) {
	for i := after + 1; i < len(p.columns); i++ {
		c := &p.columns[i]
		if c.amount != 0 {
			amounts++
		}
		if isSameAmount(c.amount, c.sum) || isSameAmount(c.amount, c.groupSum) {
			sums++
		}
	}
	return amounts, sums
}

// hasMean reports whether an amount in the current row to the right of a column is the mean of the
// table above.
func (p *profile) hasMean(after int) bool {
	return p.rows > 1 && slices.ContainsFunc(p.columns[after+1:], func(c columnProfile) bool {
		return isSameAmount(c.amount, c.sum/float64(p.rows))
	})
}

func (p *profile) hasVacatedCell() bool {
	for i := range p.columns {
		if p.columns[i].isVacated() {
			return true
		}
	}
	return false
}

// isOutOfPlace reports whether the current cell is text in a column of figures.
func (c *columnProfile) isOutOfPlace() bool {
	return (c.kind == wordCell || c.kind == codeCell) && c.seen[figureCell] > 0 && c.seen[wordCell]+c.seen[codeCell] == 0
}

// isVacated reports whether the current cell is the first blank one in its column.
func (c *columnProfile) isVacated() bool {
	return c.kind == blankCell && c.seen[blankCell] == 0 && c.seen[wordCell]+c.seen[figureCell]+c.seen[codeCell] > 0
}
