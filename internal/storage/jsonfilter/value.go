package jsonfilter

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"github.com/tidwall/gjson"
)

// Kind is the type of a Value.
type Kind uint8

// The kinds of values.
const (
	Null Kind = iota // null, or a missing field
	Bool
	Number
	String
	Time
	Other // an array, an object or the result of a failed conversion; it equals nothing
)

// A Value is a literal or the content of a field.
type Value struct {
	Kind   Kind
	Text   string // the content of a string, or "true" or "false"
	Number Decimal
	Time   time.Time
}

func valueOf(r gjson.Result) Value {
	switch r.Type {
	case gjson.Null:
		return Value{}
	case gjson.True, gjson.False:
		return Value{Kind: Bool, Text: r.Raw}
	case gjson.Number:
		return Value{Kind: String, Text: r.Raw}.convert(Number)
	case gjson.String:
		return Value{Kind: String, Text: r.Str}
	}
	return Value{Kind: Other}
}

// convert parses a string as a Number or a Time. It leaves null and values of that kind unchanged.
func (v Value) convert(to Kind) Value {
	out, ok := Value{Kind: to}, false
	switch {
	case v.Kind == to, v.Kind == Null:
		return v
	case v.Kind == String && to == Number:
		out.Number, ok = parseDecimal(v.Text)
	case v.Kind == String && to == Time:
		out.Time, ok = parseTime(v.Text)
	}
	if !ok {
		return Value{Kind: Other}
	}
	return out
}

// compare orders two values, and reports false if they cannot be compared.
func compare(a, b Value) (order int, ok bool) {
	switch {
	case a.Kind != b.Kind, a.Kind == Other:
		return 0, false
	case a.Kind == Number:
		return a.Number.Compare(b.Number), true
	case a.Kind == Time:
		return a.Time.Compare(b.Time), true
	}
	return strings.Compare(a.Text, b.Text), true
}

func (v Value) equals(w Value) bool {
	order, ok := compare(v, w)
	return ok && order == 0
}

// A Decimal is the exact number Sign × 0.Digits × 10^Exponent. Equal numbers have equal fields.
type Decimal struct {
	Sign     int    // -1, 0 or 1
	Digits   string // without leading or trailing zeros
	Exponent int64
}

// parseDecimal parses a decimal number with an optional sign, fraction and exponent. The exponent
// must fit in 32 bits. The work is linear in the length of s, whatever the exponent is.
func parseDecimal(s string) (d Decimal, ok bool) {
	d.Sign = 1
	if s != "" && (s[0] == '-' || s[0] == '+') {
		if s[0] == '-' {
			d.Sign = -1
		}
		s = s[1:]
	}
	if i := strings.IndexAny(s, "eE"); i >= 0 {
		var err error
		if d.Exponent, err = strconv.ParseInt(s[i+1:], 10, 32); err != nil {
			return Decimal{}, false
		}
		s = s[:i]
	}
	whole, fraction, _ := strings.Cut(s, ".")
	digits := whole + fraction
	if !isDigits(digits) {
		return Decimal{}, false
	}
	digits = strings.TrimLeft(digits, "0")
	if digits == "" {
		return Decimal{}, true
	}
	d.Exponent += int64(len(digits) - len(fraction))
	d.Digits = strings.TrimRight(digits, "0")
	return d, true
}

// Compare returns -1, 0 or 1 if d is less than, equal to or greater than e.
func (d Decimal) Compare(e Decimal) int {
	if d.Sign != e.Sign {
		return cmp.Compare(d.Sign, e.Sign)
	}
	return d.Sign * cmp.Or(cmp.Compare(d.Exponent, e.Exponent), strings.Compare(d.Digits, e.Digits))
}

func isDigits(s string) bool {
	return s != "" && !strings.ContainsFunc(s, func(r rune) bool { return r < '0' || r > '9' })
}
