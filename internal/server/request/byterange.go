package request

import (
	"math"
	"strconv"
	"strings"
)

// ByteRange is the part of a value to send.
type ByteRange struct {
	From, Length int
	Partial      bool
}

// PickRange evaluates a Range header for a value of size bytes (RFC 9110 §14.2). It ignores
// anything other than a single well-formed byte range, because sending the whole value is always a
// valid response. ok is false if the range is outside the value. An empty value is always sent
// whole.
func PickRange(field string, size int) (r ByteRange, ok bool) {
	whole := ByteRange{Length: size}
	unit, spec, found := strings.Cut(field, "=")
	if size == 0 || !found || !strings.EqualFold(unit, "bytes") {
		return whole, true
	}
	first, last, found := strings.Cut(strings.Trim(spec, " \t"), "-")
	if !found {
		return whole, true
	}
	if first == "" {
		n, valid := parsePosition(last)
		switch {
		case !valid:
			return whole, true
		case n == 0:
			return whole, false
		}
		n = min(n, size)
		return ByteRange{From: size - n, Length: n, Partial: true}, true
	}
	from, valid := parsePosition(first)
	if !valid {
		return whole, true
	}
	to := math.MaxInt
	if last != "" {
		if to, valid = parsePosition(last); !valid || to < from {
			return whole, true
		}
	}
	if from >= size {
		return whole, false
	}
	return ByteRange{From: from, Length: min(to, size-1) - from + 1, Partial: true}, true
}

// parsePosition parses a byte position, saturating at math.MaxInt.
func parsePosition(s string) (n int, valid bool) {
	if s == "" {
		return 0, false
	}
	for i := 0; i < len(s); i++ {
		if s[i] < '0' || s[i] > '9' {
			return 0, false
		}
	}
	n, err := strconv.Atoi(s)
	if err != nil {
		return math.MaxInt, true
	}
	return n, true
}

// RangeApplies evaluates If-Range (RFC 9110 §13.1.5). Only the entry's strong ETag allows a partial
// response. A date never allows one, because two versions can be written in the same second.
func RangeApplies(ifRange []string, seq uint64) bool {
	if len(ifRange) == 0 {
		return true
	}
	return len(ifRange) == 1 && ifRange[0] == `"`+strconv.FormatUint(seq, 10)+`"`
}
