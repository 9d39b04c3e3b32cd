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
func (a *Attestation) AddTotals() []Total {
	var totals []Total
	for _, path := range a.Totals {
		totals = append(totals, a.sumField(path))
	}
	return totals
}

// sumField adds up the numbers that the records have at a dotted path.
func (a *Attestation) sumField(path string) Total {
	steps := strings.Split(path, ".")
	sum := new(big.Rat)
	var count, sumDecimals int
	for i := range a.Records {
		summand, decimals, ok := parseSummand(findNumber(a.Records[i].Value, steps))
		if !ok {
			continue
		}
		sum.Add(sum, summand)
		sumDecimals = max(sumDecimals, decimals)
		count++
	}
	return Total{Path: path, Sum: sum.FloatString(sumDecimals), Count: count}
}

// parseSummand returns the value of a JSON number and its decimal places: 2 for 1.50, and -3 for 1e3.
// It rejects an empty literal, and a number such as 1e999999, whose exact value is costly to compute.
func parseSummand(literal string) (value *big.Rat, decimals int, ok bool) {
	if literal == "" {
		return nil, 0, false
	}
	mantissa, exponentText, _ := strings.Cut(strings.ToLower(literal), "e")
	exponent, _ := strconv.Atoi(exponentText) // 0 if it is absent, and clamped if it is huge
	hasTooManyDigits := len(mantissa) > maxSummandDigits || exponent > maxSummandDigits || exponent < -maxSummandDigits
	if hasTooManyDigits {
		return nil, 0, false
	}
	value, ok = new(big.Rat).SetString(literal)
	_, fraction, _ := strings.Cut(mantissa, ".")
	return value, len(fraction) - exponent, ok
}

// findNumber returns the literal of the number at a path of member names and array positions. It
// returns "" if there is none, or if value is invalid, ambiguous or too deeply nested.
func findNumber(value []byte, path []string) string {
	if !utf8.Valid(value) || !json.Valid(value) {
		return ""
	}
	finder := numberFinder{decoder: json.NewDecoder(bytes.NewReader(value)), target: path}
	finder.decoder.UseNumber()
	if !finder.readValue(nil) {
		return ""
	}
	return finder.literal
}

// A numberFinder searches valid JSON for the number at one path. It reads on after a match, because a
// repeated member name anywhere makes the value ambiguous: parsers disagree on which member counts.
type numberFinder struct {
	decoder *json.Decoder
	target  []string
	literal string // the number at target, once it is found
}

// readValue consumes the next value, which is at path. It reports whether that value has unique member
// names and stays within maxSummandDepth.
func (f *numberFinder) readValue(path []string) bool {
	token, _ := f.decoder.Token() // the JSON is valid
	switch token := token.(type) {
	case json.Delim:
		return f.readChildren(path, token)
	case json.Number:
		if slices.Equal(path, f.target) {
			f.literal = token.String()
		}
	case string:
		if slices.Equal(path, f.target) && decimalText.MatchString(token) {
			f.literal = token
		}
	}
	return true
}

// readChildren is like readValue for the rest of an object or array, after its opening delimiter.
func (f *numberFinder) readChildren(path []string, opening json.Delim) bool {
	seen := make(map[string]bool)
	for position := 0; f.decoder.More(); position++ {
		name := strconv.Itoa(position)
		if opening == '{' {
			member, _ := f.decoder.Token()
			name, _ = member.(string)
		}
		if seen[name] || len(path) >= maxSummandDepth {
			return false
		}
		seen[name] = true
		if !f.readValue(append(path, name)) {
			return false
		}
	}
	_, err := f.decoder.Token() // the closing delimiter
	return err == nil
}
