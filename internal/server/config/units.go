package config

import (
	"errors"
	"math"
	"math/big"
	"strconv"
	"strings"
	"time"
)

const numerals = "0123456789."

// cutNumber splits s after its leading digits and decimal points.
func cutNumber(s string) (number, rest string) {
	rest = strings.TrimLeft(s, numerals)
	return s[:len(s)-len(rest)], strings.TrimSpace(rest)
}

// multiplyByUnit multiplies a decimal number by unit. It fails unless the product is an integer
// that fits in an int64.
func multiplyByUnit(number string, unit int64) (int64, bool) {
	const longest = 64
	if unit == 0 || len(number) > longest {
		return 0, false
	}
	n, ok := new(big.Rat).SetString(number)
	if !ok {
		return 0, false
	}
	n.Mul(n, big.NewRat(unit, 1))
	return n.Num().Int64(), n.IsInt() && n.Num().IsInt64()
}

var errSize = errors.New("config: a size is a whole number of bytes, or has one of the units KiB, MiB, GiB, TiB, KB, MB, GB, TB")

// ParseSize parses a number of bytes with an optional unit. KiB, MiB, GiB and TiB are powers of
// 1,024, and so are K, M, G and T; KB, MB, GB and TB are powers of 1,000.
func ParseSize(s string) (int64, error) {
	number, name := cutNumber(strings.TrimSpace(s))
	unit := map[string]int64{
		"": 1, "b": 1,
		"k": 1 << 10, "ki": 1 << 10, "kib": 1 << 10, "kb": 1e3,
		"m": 1 << 20, "mi": 1 << 20, "mib": 1 << 20, "mb": 1e6,
		"g": 1 << 30, "gi": 1 << 30, "gib": 1 << 30, "gb": 1e9,
		"t": 1 << 40, "ti": 1 << 40, "tib": 1 << 40, "tb": 1e12,
	}[strings.ToLower(name)]
	n, ok := multiplyByUnit(number, unit)
	if !ok || (unit == 1 && strings.Contains(number, ".")) { // 4.000 means four thousand in many locales
		return 0, errSize
	}
	return n, nil
}

// parseDuration extends time.ParseDuration with days, weeks, spelled-out units and spaces: 1d,
// 5min, "1h 30m".
func parseDuration(s string) (time.Duration, bool) {
	s = strings.TrimSpace(s)
	if d, err := time.ParseDuration(s); err == nil || s == "" {
		return d, err == nil
	}
	var sum int64
	for s != "" {
		number, rest := cutNumber(s)
		end := strings.IndexAny(rest, numerals)
		if end < 0 {
			end = len(rest)
		}
		n, ok := multiplyByUnit(number, int64(timeUnit(strings.TrimSpace(rest[:end]))))
		if !ok || n > math.MaxInt64-sum {
			return 0, false
		}
		sum, s = sum+n, rest[end:]
	}
	return time.Duration(sum), true
}

// timeUnit returns the named unit. It returns 0 for an unknown name and for M, which could mean
// minutes or months.
func timeUnit(name string) time.Duration {
	if name == "M" {
		return 0
	}
	switch strings.ToLower(name) {
	case "ms", "msec", "millisecond", "milliseconds":
		return time.Millisecond
	case "s", "sec", "secs", "second", "seconds":
		return time.Second
	case "m", "min", "mins", "minute", "minutes":
		return time.Minute
	case "h", "hr", "hrs", "hour", "hours":
		return time.Hour
	case "d", "day", "days":
		return 24 * time.Hour
	case "w", "week", "weeks":
		return 7 * 24 * time.Hour
	}
	return 0
}

// formatDuration is d.String without the zero minutes and seconds at its end.
func formatDuration(d time.Duration) string {
	s := d.String()
	if d != 0 && strings.HasSuffix(s, "m0s") {
		s = strings.TrimSuffix(s, "0s")
	}
	if d != 0 && strings.HasSuffix(s, "h0m") {
		s = strings.TrimSuffix(s, "0m")
	}
	return s
}

// FormatSize formats n in the largest unit that divides it. ParseSize accepts the result.
func FormatSize(n int64) string {
	for _, u := range []struct {
		bytes int64
		name  string
	}{{1 << 40, "TiB"}, {1 << 30, "GiB"}, {1 << 20, "MiB"}, {1 << 10, "KiB"}} {
		if n != 0 && n%u.bytes == 0 {
			return strconv.FormatInt(n/u.bytes, 10) + u.name
		}
	}
	return strconv.FormatInt(n, 10)
}
