package xlsx

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/lazy"
)

// Kind is the type of a Value.
type Kind uint8

const (
	Other  Kind = iota // text, a boolean, an error, a time of day or a duration
	Number             // in decimal notation
	Date               // in ISO 8601, possibly with a time of day
)

// Value is the content of a numeric cell, whatever its format. Other cells set only IsPadded and
// Unpadded.
type Value struct {
	Kind     Kind
	Text     string
	Unit     string // the currency or unit in the format of a Number
	IsHidden bool   // the cell displays only a part of it, and the options do not ask for the display

	IsPadded bool   // the format adds spaces to align the cell
	Unpadded string // if IsPadded, the displayed text without those spaces
}

const (
	// A two-digit year identifies a year of the century that starts here.
	firstShortYear = 1950
	// A larger number in a time format is a date, not a duration.
	maxDurationDays = 3650
)

var (
	denominatorPattern = lazy.Regexp(`/ *(\d+)`)
	unitPattern        = lazy.Regexp(`[\pL\p{Sc}°](.*[\pL\p{Sc}\pN])?`)
	currencyPattern    = lazy.Regexp(`\p{Sc}|\b[A-Z]{3}\b`)
	// scalePattern matches a displayed number that names its scale, such as 98K.
	scalePattern = lazy.Regexp(`\d ?[kKMB]\b`)
)

// resolveUnit finds the currency or unit that accompanies a section's digits.
func (s *section) resolveUnit() {
	var literals strings.Builder
	for _, t := range s.tokens {
		if t.kind == literal {
			literals.WriteString(t.text)
		} else {
			literals.WriteByte(' ')
		}
	}
	switch text := strings.Join(strings.Fields(literals.String()), " "); {
	case s.shift != 0: // other words may apply only to the scaled number
		s.unit = currencyPattern().FindString(text)
	case s.has(digit) || s.has(general):
		s.unit = unitPattern().FindString(text)
	}
}

// unitOf returns the unit of a signed number that is displayed by s.
func (f *format) unitOf(s *section) string {
	if first := f.sections[0]; first.operator == "" {
		return first.unit // in another section, a word such as DR may stand for the sign
	}
	return s.unit
}

// numberValue returns v, which the workbook spells as raw, with a spreadsheet's precision of 15
// digits. That removes the binary error of a result such as 0.1+0.2.
func numberValue(v float64, raw string) Value {
	if v != math.Trunc(v) {
		v, _ = strconv.ParseFloat(strconv.FormatFloat(v, 'e', 14, 64), 64) // FormatFloat wrote it
	}
	return Value{Kind: Number, Text: storedText(v, raw)}
}

// isExactFraction reports whether text, which displays v as a fraction, is not rounded.
func isExactFraction(v float64, text string) bool {
	if match := denominatorPattern().FindStringSubmatch(text); match != nil {
		denominator, _ := strconv.ParseFloat(match[1], 64) // it has only digits
		v *= denominator
	}
	return math.Abs(v-math.Round(v)) <= 1e-14*math.Abs(v)
}

// dateValue returns the date, time or duration that a serial number represents in this section.
func (s *section) dateValue(serial float64, c calendar) Value {
	t, exists := c.timeOf(serial)
	if !exists || s.has(elapsed) || (!s.showsDay() && serial < maxDurationDays) {
		t = durationOf(serial)
		text := fmt.Sprintf("%02d:%s", t.Unix()/3600, t.Format("04:05.999"))
		if serial < 0 {
			text = "-" + text
		}
		return Value{Text: text}
	}
	if s.has(hour) || !t.Equal(t.Truncate(oneDay)) {
		return Value{Kind: Date, Text: t.Format("2006-01-02T15:04:05.999")}
	}
	return Value{Kind: Date, Text: t.Format(time.DateOnly)}
}

// showsAllOf reports whether a date section displays every part of a serial number.
func (s *section) showsAllOf(serial float64, c calendar) bool {
	t, _ := c.timeOf(serial)
	hasField := func(kind tokenKind, shortest, longest int) bool {
		return slices.ContainsFunc(s.tokens, func(f token) bool {
			return f.kind == kind && shortest <= len(f.text) && len(f.text) <= longest
		})
	}
	hasYear := hasField(year, 3, maxFormatBytes) ||
		(s.has(year) && firstShortYear <= t.Year() && t.Year() < firstShortYear+100) ||
		slices.ContainsFunc(s.tokens, func(f token) bool { return f.kind == era && strings.ContainsAny(f.text, "ebEB") })
	unit := int64(math.MaxInt64) // an elapsed field includes all parts of at least this many seconds
	if _, rest := cutTokens(s.tokens, elapsed); rest != nil {
		unit, t = secondsPer[rest[0].text[0]], durationOf(serial)
	} else if (s.showsDay() || serial < 0 || serial >= 1) && !(hasYear && hasField(month, 1, 4) && hasField(day, 1, 2)) {
		return false
	}
	return (t.Hour() == 0 || s.has(hour) || unit <= 3600) && (t.Minute() == 0 || s.has(minute) || unit <= 60) &&
		(t.Second() == 0 || s.has(second) || unit == 1) && t.Equal(t.Truncate(s.resolution()))
}
