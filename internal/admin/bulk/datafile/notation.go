package datafile

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/scribe-ledger/scribe/internal/base/lazy"
)

// A notation is one way to write the values of a type.
type notation struct {
	of      Type
	variant string // the decimal mark or the date order
	// parse returns the canonical form of trimmed text, or "" if the text has another notation.
	parse func(text string) string
}

var parsePointNumber, parseCommaNumber = numberParser(`\.`, ","), numberParser(",", `\.`)

var notations = []notation{
	{Number, ".", parsePointNumber},
	{Number, ",", parseCommaNumber},
	{Date, "dmy", dateParser("2/1/2006", "2-1-2006", "2.1.2006")},
	{Date, "mdy", dateParser("1/2/2006", "1-2-2006", "1.2.2006")},
	{Date, "ymd", dateParser("2006-Jan-2")}, // differs from the others only for two-digit years
	{Boolean, "", func(text string) string { return booleans[strings.ToLower(text)] }},
}

var booleans = map[string]string{"true": "true", "yes": "true", "1": "true", "false": "false", "no": "false", "0": "false"}

// isMissing reports whether trimmed text is how a spreadsheet, R, pandas or a database writes null.
func isMissing(text string) bool {
	switch text {
	case "", "NA", "N/A", "n/a", "#N/A", "NaN", "NULL", "null", `\N`:
		return true
	}
	return false
}

func isCurrency(c rune) bool { return unicode.Is(unicode.Sc, c) }

// cutSign returns the sign of an amount such as -$5, (5) or 5-, and the rest without its currency.
func cutSign(text string) (sign, rest string) {
	trim := func(text string) string {
		return strings.TrimFunc(text, func(c rune) bool { return unicode.IsSpace(c) || isCurrency(c) })
	}
	text = trim(strings.Map(toASCII, text))
	for _, marks := range [][2]string{{"-", ""}, {"", "-"}, {"(", ")"}} {
		if strings.HasPrefix(text, marks[0]) && strings.HasSuffix(text, marks[1]) {
			return "-", trim(text[len(marks[0]) : len(text)-len(marks[1])])
		}
	}
	return "", trim(strings.TrimPrefix(text, "+"))
}

// numberParser returns a function that rewrites a number as JSON, digit for digit. Its arguments are
// patterns for the decimal mark and the thousands separator.
func numberParser(mark, group string) func(string) string {
	group = `[` + group + `'’ \x{a0}\x{202f}]`
	pattern := lazy.Regexp(`^(\d*|[1-9]\d{0,2}(?:` + group + `\d{3})+|[1-9]\d?(?:` + group + `\d\d)+` + group + `\d{3})` +
		`(?:` + mark + `(\d+))?([eE][-+]?\d{1,3})?$`)
	return func(text string) string {
		sign, text := cutSign(text)
		match := pattern().FindStringSubmatch(text)
		if match == nil || (match[1] == "" && match[2] == "") {
			return ""
		}
		whole := strings.Join(strings.FieldsFunc(match[1], func(c rune) bool { return !unicode.IsDigit(c) }), "")
		return sign + cmp.Or(strings.TrimLeft(whole, "0"), "0") + strings.TrimSuffix("."+match[2], ".") + match[3]
	}
}

// localTime is the layout of a time without a zone.
const localTime = "2006-01-02T15:04:05.999999999"

// timePattern splits a timestamp into its date, time of day and zone.
var timePattern = lazy.Regexp(`^(.+?)(?:T|,? )(\d\d?:\d\d(?::\d\d(?:[.,]\d{1,9})?)?(?: ?[AP]M)?) ?(Z|UTC|[-+][\d:]+)?$`)

// dateParser returns a function that rewrites a date or timestamp in ISO 8601. It accepts the given
// layouts and those that are the same in every region.
func dateParser(regional ...string) func(string) string {
	layouts := append([]string{"2006-1-2", "2006/1/2", "2006.1.2", "20060102",
		"2-Jan-2006", "2 Jan 2006", "2 January 2006", "Jan 2, 2006", "January 2, 2006"}, regional...)
	return func(text string) string {
		match := timePattern().FindStringSubmatch(strings.ToUpper(text))
		if match == nil {
			return reformatTime(text, time.DateOnly, layouts...)
		}
		day := reformatTime(match[1], time.DateOnly, layouts...)
		clock := reformatTime(strings.ReplaceAll(match[2], " ", ""), "T15:04:05.999999999", "15:04:05", "15:04", "3:04:05PM", "3:04PM")
		zone := reformatTime(match[3], "Z07:00", "Z07:00", "Z0700", "Z07", "UTC")
		if day == "" || clock == "" || (zone == "" && match[3] != "") {
			return ""
		}
		return day + clock + zone
	}
}

// These patterns split a date or timestamp around a two-digit year.
var (
	shortYearLast  = lazy.Regexp(`^(\d\d?[-/. ](?:\d\d?|\pL+)[-/. ])(\d\d)([ ,T].*)?$`)
	shortYearFirst = lazy.Regexp(`^()(\d\d)([-/.](?:\d\d?|\pL+)[-/.]\d\d?(?:[ ,T].*)?)$`)
)

// withCentury returns a date notation that also reads two-digit years, as the hundred years from first.
func (n notation) withCentury(first int) notation {
	pattern := shortYearLast
	if n.variant == "ymd" {
		pattern = shortYearFirst
	}
	return notation{n.of, n.variant, func(text string) string {
		if match := pattern().FindStringSubmatch(text); match != nil {
			year, _ := strconv.Atoi(match[2])
			text = match[1] + strconv.Itoa(first+(year+100-first%100)%100) + match[3]
		}
		return n.parse(text)
	}}
}

// reformatTime converts text from the first layout that fits, or returns "" if none does.
func reformatTime(text, to string, from ...string) string {
	for _, layout := range from {
		if t, err := time.Parse(layout, text); err == nil {
			return t.Format(to)
		}
	}
	return ""
}

// addZone adds a zone's offset to a valid time in the layout localTime. It fails if a clock change
// skips or repeats that time.
func addZone(text string, zone *time.Location) (string, error) {
	t, _ := time.ParseInLocation(localTime, text, zone)
	for _, shift := range []time.Duration{0, -time.Hour, time.Hour} {
		if (t.Add(shift).Format(localTime) == text) != (shift == 0) {
			return "", fmt.Errorf("a clock change in %s skips or repeats %s; add its offset in the file, or omit --time-zone", zone, text)
		}
	}
	return t.Format(time.RFC3339Nano), nil
}
