package verify

import (
	"bytes"
	"encoding/json"
	"math/big"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// These limits and rules equal those of the page, in sdk/typescript/page/totals.ts.
const (
	maxSummandDigits = 400
	maxSummandDepth  = 2000
)

// decimalText matches the strings that count as numbers. Amounts are often stored that way.
var decimalText = regexp.MustCompile(`^-?(0|[1-9][0-9]*)(\.[0-9]+)?$`)

// A Total is the exact sum of a JSON field, with the fractional digits of its most precise summand.
type Total struct {
	Path, Sum string
	Count     int // the records that have a number at Path
}

// AddTotals adds up the fields that the document names. It skips a value with a repeated member name.
func (a *Attestation) AddTotals() (totals []Total) {
	for _, path := range a.Totals {
		sum, scale, count, steps := new(big.Rat), 0, 0, strings.Split(path, ".")
		for i := range a.Records {
			text := findNumber(a.Records[i].Value, steps)
			mantissa, power, _ := strings.Cut(strings.ToLower(text), "e")
			exponent, _ := strconv.Atoi(power) // 0 if it is absent, and clamped if it is huge
			if text == "" || max(len(mantissa), exponent) > maxSummandDigits || exponent < -maxSummandDigits {
				continue
			}
			if n, ok := new(big.Rat).SetString(text); ok {
				_, fraction, _ := strings.Cut(mantissa, ".")
				sum, scale, count = sum.Add(sum, n), max(scale, len(fraction)-exponent), count+1
			}
		}
		totals = append(totals, Total{path, sum.FloatString(scale), count})
	}
	return totals
}

// findNumber returns the literal of the number at a path of member names and array positions, or "".
func findNumber(value []byte, path []string) (literal string) {
	d := json.NewDecoder(bytes.NewReader(value))
	d.UseNumber()
	var walk func(at []string) bool
	walk = func(at []string) bool {
		token, _ := d.Token() // the value is valid
		if n, ok := token.(json.Number); ok && slices.Equal(at, path) {
			literal = n.String()
		} else if text, ok := token.(string); ok && slices.Equal(at, path) && decimalText.MatchString(text) {
			literal = text
		}
		if _, isNested := token.(json.Delim); !isNested {
			return true
		}
		for names := make(map[string]bool); d.More(); {
			name := strconv.Itoa(len(names))
			if token == json.Delim('{') {
				member, _ := d.Token()
				name, _ = member.(string)
			}
			if names[name] || len(at) >= maxSummandDepth || !walk(append(at, name)) {
				return false
			}
			names[name] = true
		}
		_, err := d.Token()
		return err == nil
	}
	if !utf8.Valid(value) || !json.Valid(value) || !walk(nil) {
		return ""
	}
	return literal
}
