package datafile

import (
	"math"
	"slices"
	"strconv"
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
			digits++
			if digits == 1 && letters > 0 {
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

// toASCII maps the minus sign and full-width characters to ASCII.
func toASCII(c rune) rune {
	switch {
	case c == '−':
		return '-'
	case '！' <= c && c <= '～':
		return c - '！' + '!'
	}
	return c
}

// amountOf estimates the value of a number that is formatted for any locale, or of a duration such
// as 7:30. It also returns the value of the last digit, which is 0 for a date.
func amountOf(figure string) (value, unit float64) {
	if strings.ContainsAny(figure, "eE") {
		if value, err := strconv.ParseFloat(figure, 64); err == nil {
			return value, 1
		}
	}
	sign, hours, scale := 1.0, 0.0, 1.0
	decimals, hasMark, hasDigit, isWhole := 0, false, false, true
	for i, c := range []byte(figure) {
		switch {
		case '0' <= c && c <= '9':
			value, decimals, hasDigit = value*10+float64(c-'0'), decimals+1, true
		case c == '.' || c == ',':
			decimals, hasMark, isWhole = 0, true, value > 0
		case c == '(' || (c == '-' && (!hasDigit || i == len(figure)-1)):
			sign = -1
		case c == ':':
			hours, value, scale = hours+value*scale, 0, scale/60
		case c == '-' || c == '/':
			return 0, 0
		}
	}
	if hasMark && (decimals != 3 || !isWhole) { // otherwise the mark separates thousands
		scale /= math.Pow10(decimals)
	}
	return sign * (hours + value*scale), scale
}

// profile summarizes the records of a table so far, for comparison with the current row.
type profile struct {
	columns    []columnProfile
	rows       int
	loneRows   int  // records that have only one filled cell
	hasFigures bool // in the current row
	isLone     bool // the current row has only one filled cell
}

type columnProfile struct {
	seen  [codeCell + 1]int // cells of each kind
	all   series
	group series // since the last skipped total or header
	rest  series // without the rows that resemble totals, such as an opening balance

	// The cell of the current row.
	kind         cellKind
	amount, unit float64 // see amountOf
}

// A series summarizes amounts other than zero.
type series struct {
	count        int
	sum, largest float64 // largest is a magnitude
}

func (s *series) add(amount float64) {
	if amount != 0 {
		s.count, s.sum, s.largest = s.count+1, s.sum+amount, max(s.largest, math.Abs(amount))
	}
}

// maxRounding is the largest share of a total that is attributed to rounded addends.
const maxRounding = 0.02

// hasSum reports whether an amount is the sum of at least two addends. unit is the value of its last
// digit.
func (s series) hasSum(amount, unit float64) bool {
	tolerance := unit / 1000 // floating-point error
	if size := math.Abs(amount); size > s.largest {
		tolerance += min(float64(s.count)*unit/2, size*maxRounding)
	}
	return s.count > 1 && math.Abs(amount-s.sum) <= tolerance
}

// measure makes r the current row.
func (p *profile) measure(r row) {
	p.hasFigures = false
	filled := 0
	for i := range p.columns {
		c, cell := &p.columns[i], strings.Map(toASCII, r.cell(i))
		c.kind, c.amount, c.unit = kindOf(cell), 0, 0
		if c.kind == figureCell {
			c.amount, c.unit = amountOf(cell)
			p.hasFigures = true
		}
		if c.kind != blankCell {
			filled++
		}
	}
	p.isLone = filled == 1
}

// add counts the current row as a record. isLabeled indicates that it resembles a total.
func (p *profile) add(isLabeled bool) {
	p.rows++
	if p.isLone {
		p.loneRows++
	}
	for i := range p.columns {
		c := &p.columns[i]
		c.seen[c.kind]++
		c.all.add(c.amount)
		c.group.add(c.amount)
		if !isLabeled {
			c.rest.add(c.amount)
		}
	}
}

// matchAmounts counts the amounts to the right of a column that match, and those that do not. A
// column with fewer than two addends is no evidence either way, unless it contradicts the sum.
func (p *profile) matchAmounts(after int, matches func(*columnProfile) bool) (same, different int) {
	for i := after + 1; i < len(p.columns); i++ {
		switch c := &p.columns[i]; {
		case c.unit == 0:
		case matches(c):
			same++
		case c.all.count > 1 || c.amount != c.all.sum:
			different++
		}
	}
	return same, different
}

// hasOnly reports whether there are amounts to the right of a column, and all of them match.
func (p *profile) hasOnly(after int, matches func(*columnProfile) bool) bool {
	same, different := p.matchAmounts(after, matches)
	return same > 0 && different == 0
}

// isSum reports whether the current cell is the sum of the table or of the group above.
func (c *columnProfile) isSum() bool {
	return c.all.hasSum(c.amount, c.unit) || c.group.hasSum(c.amount, c.unit) || c.rest.hasSum(c.amount, c.unit)
}

// isNovel reports whether the current cell is the first of its kind in a column that has cells.
func (c columnProfile) isNovel() bool { return c.seen[c.kind] == 0 && slices.Max(c.seen[:]) > 0 }
