package evidence

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// WholeValue is the path of a value that is itself a number, such as a balance.
const WholeValue = "$"

// These limits and rules equal those of the page, in sdk/typescript/src/evidence/totals.ts.
const (
	maxSummandDigits = 400
	maxSummandDepth  = 2000
)

// decimalText matches the strings that count as numbers. Amounts are often stored that way.
var decimalText = regexp.MustCompile(`^-?(0|[1-9][0-9]*)(\.[0-9]+)?$`)

// CheckTotals validates the paths of the JSON fields that a document of version 2 adds up.
func CheckTotals(paths []string) error {
	for i, path := range paths {
		if i == 16 || path == "" || len(path) > 256 || !utf8.ValidString(path) || slices.Contains(paths[:i], path) {
			return errors.New("totals must be at most 16 distinct paths of JSON fields, each of 1 to 256 bytes of UTF-8")
		}
	}
	return nil
}

// Summand returns the number that a value has at a dotted path, and its decimal places. ok is false if
// the value has none there.
func Summand(value []byte, path string) (number *big.Rat, decimals int, ok bool) {
	var steps []string
	if path != WholeValue {
		steps = strings.Split(path, ".")
	}
	return parseSummand(findNumber(value, steps))
}

// NoSummandError returns the error for a total to which none of the readable values contributes. Its sum
// of 0 would pass for a result.
func NoSummandError(path string) error {
	return fmt.Errorf("none of the readable values has a number at %q, so there is nothing to total; check the path "+
		"and that the values are JSON without repeated names, or use %q for plain numbers, such as balances", path, WholeValue)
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
