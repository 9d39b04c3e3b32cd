package xlsx

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

// maxExactInteger is the first integer that a spreadsheet cannot distinguish from its successor.
const maxExactInteger = 1 << 53

// decimal is the number 0.digits × 10^point. As a decimal, 1.005 rounds to 1.01, whereas as a
// float64 it rounds down.
type decimal struct {
	digits string // without trailing zeros; empty for 0
	point  int
}

// newDecimal returns the magnitude of v with a spreadsheet's precision: 15 digits, or an exact
// integer.
func newDecimal(v float64) decimal {
	precision := 14
	if v = math.Abs(v); v == 0 {
		return decimal{}
	} else if v < maxExactInteger && v == math.Trunc(v) {
		precision = -1
	}
	mantissa, power, _ := strings.Cut(strconv.FormatFloat(v, 'e', precision, 64), "e")
	n, _ := strconv.Atoi(power) // FormatFloat wrote it
	return decimal{strings.TrimRight(strings.Replace(mantissa, ".", "", 1), "0"), n + 1}
}

// round rounds half away from zero.
func (d decimal) round(places int) decimal {
	keep := d.point + places
	switch {
	case keep >= len(d.digits):
		return d
	case keep < 0:
		return decimal{}
	case d.digits[keep] < '5':
		return decimal{strings.TrimRight(d.digits[:keep], "0"), d.point}
	}
	head := []byte(strings.TrimRight(d.digits[:keep], "9"))
	if len(head) == 0 {
		return decimal{"1", d.point + 1}
	}
	head[len(head)-1]++
	return decimal{string(head), d.point}
}

// split returns the digits before and after the point, without leading and trailing zeros.
func (d decimal) split() (whole, fraction string) {
	switch {
	case d.digits == "":
		return "", ""
	case d.point <= 0:
		return "", strings.Repeat("0", -d.point) + d.digits
	case d.point >= len(d.digits):
		return d.digits + strings.Repeat("0", d.point-len(d.digits)), ""
	}
	return d.digits[:d.point], d.digits[d.point:]
}

// renderGeneral renders the magnitude of v in the General format.
func renderGeneral(v float64) string {
	d := newDecimal(v)
	power := d.point - 1
	mantissa := func() string { return strings.TrimSuffix(d.digits[:1]+"."+d.digits[1:], ".") }
	switch {
	case math.Abs(v) >= maxExactInteger:
		return fmt.Sprintf("%sE+%03d", mantissa(), power)
	case power < -9, power < -4 && len(d.digits)-d.point > 16:
		return fmt.Sprintf("%sE-%02d", mantissa(), -power)
	}
	whole, fraction := d.split()
	if whole == "" {
		whole = "0"
	}
	return strings.TrimSuffix(whole+"."+fraction, ".")
}

// resolveNumber interprets commas: one between digits groups thousands, and one after the digits
// divides by a thousand.
func (s *section) resolveNumber() {
	previous := literal
	for i, t := range s.tokens {
		switch {
		case t.kind != comma:
			previous = t.kind
			continue
		case previous != digit:
			s.tokens[i].kind = literal
			continue
		case i+1 < len(s.tokens) && s.tokens[i+1].kind == digit:
			s.isGrouped = true
		default:
			s.shift -= 3
		}
		s.tokens[i] = token{literal, ""}
	}
}

// renderNumber renders v, and reports whether it did so without rounding.
func (s *section) renderNumber(v float64) (text string, isExact bool) {
	var out strings.Builder
	if !s.has(digit) {
		if v < 0 && s.has(general) {
			out.WriteByte('-')
		}
		for _, t := range s.tokens {
			if t.kind == general {
				t.text = renderGeneral(v)
			}
			out.WriteString(t.text)
		}
		return out.String(), s.has(general) || v == 0 || v == 1 // words can stand for a boolean
	}
	mantissaTokens, powerTokens := cutTokens(s.tokens, exponent)
	wholeTokens, fractionTokens := cutTokens(mantissaTokens, point)
	exact := newDecimal(v)
	exact.point += s.shift
	d, power := exact.round(countDigits(fractionTokens)), 0
	if powerTokens != nil {
		d, power = exact.normalize(max(countDigits(wholeTokens), 1), countDigits(fractionTokens))
	}
	if v < 0 && d.digits != "" {
		out.WriteByte('-')
	}
	whole, fraction := d.split()
	out.WriteString(fillWhole(wholeTokens, whole, s.isGrouped))
	out.WriteString(fillFraction(fractionTokens, fraction))
	if powerTokens != nil {
		sign := strings.TrimPrefix(powerTokens[0].text[1:], "-")
		if power < 0 {
			sign, power = "-", -power
		}
		out.WriteString(powerTokens[0].text[:1] + sign + fillWhole(powerTokens[1:], strconv.Itoa(power), false))
	}
	return out.String(), d.digits == exact.digits
}

// normalize returns d as a rounded mantissa and a power of ten that is a multiple of step.
func (d decimal) normalize(step, places int) (mantissa decimal, power int) {
	if d.digits == "" {
		return d, 0
	}
	power = int(math.Floor(float64(d.point-1)/float64(step))) * step
	if mantissa = (decimal{d.digits, d.point - power}).round(places); mantissa.point > step {
		return decimal{mantissa.digits, mantissa.point - step}, power + step
	}
	return mantissa, power
}

// cutTokens splits tokens before the first one of a kind.
func cutTokens(tokens []token, kind tokenKind) (before, rest []token) {
	if i := slices.IndexFunc(tokens, func(t token) bool { return t.kind == kind }); i >= 0 {
		return tokens[:i], tokens[i:]
	}
	return tokens, nil
}

func countDigits(tokens []token) (n int) {
	for _, t := range tokens {
		if t.kind == digit {
			n++
		}
	}
	return n
}

// padding maps a placeholder to what it shows in the absence of a digit.
var padding = map[string]string{"0": "0", "?": " ", paddingMark: paddingMark}

// fillWhole puts digits into the placeholders, aligned to the right. The first placeholder takes any
// excess.
func fillWhole(tokens []token, digits string, isGrouped bool) string {
	var out strings.Builder
	places := countDigits(tokens)
	left := max(places, len(digits)) // positions still to write
	for _, t := range tokens {
		if t.kind != digit {
			out.WriteString(t.text)
			continue
		}
		for places--; left > places; left-- {
			shown := padding[t.text]
			if left <= len(digits) {
				shown = digits[len(digits)-left:][:1]
			}
			out.WriteString(shown)
			if isGrouped && left > 1 && left%3 == 1 && shown >= "0" {
				out.WriteByte(',')
			}
		}
	}
	return out.String() + digits[len(digits)-left:]
}

// fillFraction puts digits into the placeholders after a point, which is dropped if nothing follows.
func fillFraction(tokens []token, digits string) string {
	var out strings.Builder
	isShown := digits != "" || slices.ContainsFunc(tokens, func(t token) bool { return t.kind == digit && t.text != "#" })
	for _, t := range tokens {
		switch {
		case t.kind == point && !isShown && hasKind(tokens, digit):
			continue
		case t.kind == digit && digits != "":
			t.text, digits = digits[:1], digits[1:]
		case t.kind == digit:
			t.text = padding[t.text]
		}
		out.WriteString(t.text)
	}
	return out.String()
}
