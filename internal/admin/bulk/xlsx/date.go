package xlsx

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"time"
)

const oneDay = 24 * time.Hour

var errNoDate = errors.New("has a date or time format, but its number is not a valid date; correct the cell or its format")

// calendar converts serial numbers, which count days, to dates.
type calendar struct {
	from1904  bool
	noLeapDay bool // LibreOffice wrote the workbook; Excel counts February 29, 1900
}

func (c calendar) epoch() time.Time {
	if c.from1904 {
		return time.Date(1904, 1, 1, 0, 0, 0, 0, time.UTC)
	}
	return time.Date(1899, 12, 30, 0, 0, 0, 0, time.UTC)
}

func (c calendar) hasLeapDay() bool { return !c.from1904 && !c.noLeapDay }

// timeOf returns the time of a serial number, to the millisecond, and reports whether it exists.
func (c calendar) timeOf(serial float64) (time.Time, bool) {
	isLeapDay := c.hasLeapDay() && math.Floor(serial) == 60
	if c.hasLeapDay() && serial >= 1 && serial < 60 {
		serial++
	}
	t := time.UnixMilli(c.epoch().UnixMilli() + int64(math.Round(serial*float64(oneDay.Milliseconds())))).UTC()
	return t, !isLeapDay && math.Abs(serial) < 1e7 && t.Year() >= 1 && t.Year() <= 9999
}

// durationOf returns the magnitude of a number of days as a time after the Unix epoch.
func durationOf(serial float64) time.Time {
	return time.UnixMilli(int64(math.Round(math.Abs(serial) * float64(oneDay.Milliseconds())))).UTC()
}

// parseISO returns the serial number of an ISO 8601 date or time, ignoring its zone.
func (c calendar) parseISO(text string) (float64, bool) {
	text = strings.TrimPrefix(strings.TrimSuffix(text, "Z"), "T")
	for _, layout := range []string{"2006-01-02T15:04:05", "2006-01-02T15:04", time.DateOnly, time.TimeOnly} {
		t, err := time.Parse(layout, text)
		if err != nil {
			continue
		}
		epoch := c.epoch()
		if layout == time.TimeOnly {
			epoch = t.Truncate(oneDay)
		}
		serial := float64(t.UnixMilli()-epoch.UnixMilli()) / float64(oneDay.Milliseconds())
		if c.hasLeapDay() && serial >= 2 && serial < 61 {
			serial--
		}
		return serial, true
	}
	return 0, false
}

// resolveDate detects a date or time. "m" means minutes after hours or before seconds.
func (s *section) resolveDate(isForeign bool) {
	var fields []*token
	for i, t := range s.tokens {
		switch {
		case t.kind == era && (s.has(digit) || s.has(general)): // a letter of a unit
			s.tokens[i].kind = literal
		case t.kind >= year:
			fields = append(fields, &s.tokens[i])
		}
	}
	for i, t := range fields {
		afterHours := i > 0 && strings.EqualFold(fields[i-1].text[:1], "h")
		beforeSeconds := i+1 < len(fields) && fields[i+1].kind == second
		if t.kind == month && len(t.text) <= 2 && (afterHours || beforeSeconds) {
			t.kind = minute
		}
		isName := ((t.kind == month || t.kind == day) && len(t.text) > 2) || t.kind == meridiem
		s.needsLibrary = s.needsLibrary || t.kind == era || (isForeign && isName)
	}
	s.isDate = fields != nil
}

func (s *section) showsDay() bool { return s.has(year) || s.has(month) || s.has(day) || s.has(era) }

// displayedTime returns the time that the section shows for a serial number. Like a clock, it drops
// fractions of a second unless the section has places for them.
func (s *section) displayedTime(serial float64, c calendar) (time.Time, error) {
	t, exists := c.timeOf(serial)
	if !exists && (s.showsDay() || math.Abs(serial) >= 1e7) {
		return t, errNoDate
	}
	rounded := t.Round(s.resolution())
	if s.has(digit) || (s.showsDay() && s.has(hour) && rounded.Day() != t.Day()) {
		return rounded, nil
	}
	return t.Truncate(time.Second), nil
}

func (s *section) resolution() time.Duration {
	return time.Second / time.Duration(math.Pow10(min(countDigits(s.tokens), 3)))
}

// renderDate renders a date, time or duration in English.
func (s *section) renderDate(serial float64, c calendar) (string, error) {
	var out strings.Builder
	t, err := s.displayedTime(serial, c)
	if s.has(elapsed) {
		t = durationOf(serial).Round(s.resolution())
		if serial < 0 {
			out.WriteByte('-')
		}
	}
	milliseconds := fmt.Sprintf("%03d", t.Nanosecond()/1e6)
	for _, field := range s.tokens {
		if field.kind == digit {
			field.text, milliseconds = milliseconds[:1], milliseconds[1:]+"0"
		} else if field.kind >= year {
			field.text = renderField(field, t, s.has(meridiem))
		}
		out.WriteString(field.text)
	}
	return out.String(), err
}

var secondsPer = map[byte]int64{'h': 3600, 'm': 60, 's': 1}

func renderField(field token, t time.Time, is12Hour bool) string {
	width := len(field.text)
	number := func(n int) string { return fmt.Sprintf("%0*d", min(width, 2), n) }
	switch field.kind {
	case year:
		if width <= 2 {
			return t.Format("06")
		}
		return t.Format("2006")
	case month:
		name := t.Month().String()
		return []string{number(int(t.Month())), name[:3], name, name[:1]}[min(max(width-2, 0), 3)]
	case day:
		name := t.Weekday().String()
		return []string{number(t.Day()), name[:3], name}[min(max(width-2, 0), 2)]
	case hour:
		if is12Hour {
			return number((t.Hour()+11)%12 + 1)
		}
		return number(t.Hour())
	case minute:
		return number(t.Minute())
	case second:
		return number(t.Second())
	case elapsed:
		return fmt.Sprintf("%0*d", width, t.Unix()/secondsPer[field.text[0]])
	}
	if width == len("a/p") {
		return t.Format("pm")[:1]
	}
	return t.Format("PM")
}
