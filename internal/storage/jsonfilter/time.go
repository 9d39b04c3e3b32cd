package jsonfilter

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"
)

// timePattern is the grammar of a filter's times. The Python and TypeScript clients have the same
// one, which sdk/testdata/times.json checks. Indexes have a narrower grammar, which cannot grow.
var timePattern = sync.OnceValue(func() *regexp.Regexp {
	const (
		date  = `(\d{4}-\d\d-\d\d|\d{8})`
		clock = `[Tt ](\d\d?:|\d\d)(\d\d)(?::?(\d\d)(?:[.,](\d+))?)?`
		// The limits of 24 hours and 60 minutes are those of time.Parse.
		offset = `([+-])([01]\d|2[0-4])(?::?([0-5]\d|60)(?::?([0-5]\d))?)?`
		// The offset decides, so the name of a zone after it is ignored. PostgreSQL's BC is too
		// short to be taken for one.
		// Go prints a name such as +04 if a zone has no other, and may add its monotonic clock.
		zoneName   = `(?: (?:[A-Z]{3,5}|[+-]\d\d|[+-]\d{4})(?: m=[+-][\d.]{1,24})?)?`
		zone       = ` ?(?:[Zz]|UTC|GMT|` + offset + zoneName + `)`
		annotation = `\[[\w!/+:=.-]{1,64}\]`
	)
	return regexp.MustCompile(`^` + date + `(?:` + clock + zone + `(?:` + annotation + `){0,2})?$`)
})

// nanosecondDigits is the number of decimals of a second that a comparison sees.
const nanosecondDigits = 9

// parseTime parses an ISO 8601 time with a zone, or a date, which means midnight UTC.
func parseTime(text string) (time.Time, bool) {
	text = truncateFraction(text)
	// The two most common forms need no regular expression, which is several times slower.
	layout := time.RFC3339
	if len(text) == len(time.DateOnly) {
		layout = time.DateOnly
	}
	if len(text) <= len(time.RFC3339Nano) {
		if t, err := time.Parse(layout, text); err == nil {
			return t, true
		}
	}

	parts := timePattern().FindStringSubmatch(text)
	if parts == nil {
		return time.Time{}, false
	}
	date := strings.ReplaceAll(parts[1], "-", "")
	hour := cmp.Or(strings.TrimSuffix(parts[2], ":"), "00")
	minute, second, fraction := cmp.Or(parts[3], "00"), cmp.Or(parts[4], "00"), cmp.Or(parts[5], "0")
	local, err := time.Parse("20060102 15:04:05", date+" "+hour+":"+minute+":"+second+"."+fraction)
	if err != nil {
		return time.Time{}, false
	}
	offset := durationOf(parts[7], time.Hour) + durationOf(parts[8], time.Minute) + durationOf(parts[9], time.Second)
	if parts[6] == "-" {
		offset = -offset
	}
	return local.Add(-offset), true
}

// truncateFraction drops the decimals beyond nanoseconds. They are the only part of a time that has
// no limit on its length, so this bounds the work of timePattern.
func truncateFraction(text string) string {
	head := text[:min(len(text), len("2006-01-02T15:04:05."))]
	start := strings.IndexAny(head, ".,") + 1
	if start == 0 {
		return text
	}
	rest := strings.TrimLeft(text[start:], "0123456789")
	if len(text)-len(rest) <= start+nanosecondDigits {
		return text
	}
	return text[:start+nanosecondDigits] + rest
}

// durationOf returns a number of units. Empty digits stand for a part that a time omits.
func durationOf(digits string, unit time.Duration) time.Duration {
	n, _ := strconv.Atoi(cmp.Or(digits, "0")) // timePattern admits only two digits
	return time.Duration(n) * unit
}
