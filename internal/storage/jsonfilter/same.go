package jsonfilter

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
)

// IsSameDocument reports whether a and b are valid JSON and have the same value, however they were
// encoded. The order of an object's fields does not matter, and numbers are compared exactly.
func IsSameDocument(a, b []byte) bool {
	left, isLeftValid := decodeDocument(a)
	right, isRightValid := decodeDocument(b)
	return isLeftValid && isRightValid && isSameValue(left, right)
}

// decodeDocument decodes JSON without rounding its numbers.
func decodeDocument(text []byte) (value any, isValid bool) {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	err := decoder.Decode(&value)
	return value, err == nil && json.Valid(text)
}

func isSameValue(a, b any) bool {
	switch a := a.(type) {
	case map[string]any:
		b, isObject := b.(map[string]any)
		return isObject && maps.EqualFunc(a, b, isSameValue)
	case []any:
		b, isArray := b.([]any)
		return isArray && slices.EqualFunc(a, b, isSameValue)
	case json.Number:
		b, isNumber := b.(json.Number)
		return isNumber && isSameNumber(a, b)
	default:
		return a == b
	}
}

func isSameNumber(a, b json.Number) bool {
	left, isLeftInRange := parseDecimal(string(a))
	right, isRightInRange := parseDecimal(string(b))
	if !isLeftInRange || !isRightInRange {
		return a == b
	}
	return left == right
}
