package request

import (
	"strings"
	"time"
)

// ParseTime parses an upper-case RFC 3339 time. Package time validates the numbers, but it also
// accepts one-digit hours, a comma as the decimal point, any number of decimals and out-of-range
// offsets (https://go.dev/issue/54580), so the format is checked here.
func ParseTime(s string) (t time.Time, valid bool) {
	const shape = "0000-00-00T00:00:00"
	if len(s) < len(shape) || !hasShape(s[:len(shape)], shape) {
		return t, false
	}
	zone := s[len(shape):]
	if strings.HasPrefix(zone, ".") {
		digits := 1
		for digits < len(zone) && '0' <= zone[digits] && zone[digits] <= '9' {
			digits++
		}
		if digits < 2 || digits > 10 {
			return t, false
		}
		zone = zone[digits:]
	}
	if zone != "Z" && ((!hasShape(zone, "+00:00") && !hasShape(zone, "-00:00")) || zone[1:3] > "23" || zone[4:] > "59") {
		return t, false
	}
	t, err := time.Parse(time.RFC3339, s)
	return t, err == nil
}

// hasShape reports whether s matches shape, in which 0 matches any digit.
func hasShape(s, shape string) bool {
	if len(s) != len(shape) {
		return false
	}
	for i := range len(s) {
		if (shape[i] == '0' && (s[i] < '0' || s[i] > '9')) || (shape[i] != '0' && s[i] != shape[i]) {
			return false
		}
	}
	return true
}
