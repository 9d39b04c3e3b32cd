package main

import (
	"strings"
	"time"
	_ "time/tzdata" // The container image has no zone files.
)

// parseTime parses a date with an optional time of day. Seconds and the zone are optional. A date
// alone means the first instant of that day.
func parseTime(text string, zone *time.Location) (t time.Time, local, ok bool) {
	text = strings.ToUpper(strings.TrimSpace(text))
	if date := len(time.DateOnly); len(text) > date && text[date] == ' ' {
		text = text[:date] + "T" + text[date+1:]
	}
	text = strings.NewReplacer(" ", "", "UTC", "Z").Replace(text)
	for _, clock := range []string{"T15:04:05", "T15:04"} {
		for _, offset := range []string{"Z07:00", "Z0700", "Z07", ""} {
			layout := time.DateOnly + clock + offset
			t, err := time.ParseInLocation(layout, text, zone)
			if err != nil {
				continue
			}
			wall, _ := time.Parse(layout, text)
			if t.Day() != wall.Day() {
				// A clock change skips this time, and the earlier offset has put it on the day before.
				_, t = t.ZoneBounds()
			}
			return t, offset == "", true
		}
	}
	day, err := time.Parse(time.DateOnly, text)
	return startOfDay(day, zone), true, err == nil
}

// startOfDay returns the first instant in zone of the day that begins at midnight, which is in UTC.
// A clock change can skip or repeat midnight, and time.Date may then choose either offset.
func startOfDay(midnight time.Time, zone *time.Location) time.Time {
	year, month, day := midnight.Date()
	t := time.Date(year, month, day, 0, 0, 0, 0, zone)
	offsetStart, offsetEnd := t.ZoneBounds()
	if t.Day() != day {
		// Midnight is skipped, so the day starts with the clock change.
		return offsetEnd
	}
	if offsetStart.IsZero() {
		return t
	}
	_, earlierOffset := offsetStart.Add(-time.Second).Zone()
	earlier := midnight.Add(-time.Duration(earlierOffset) * time.Second).In(zone)
	if isRepeated := earlier.Before(offsetStart); isRepeated {
		return earlier
	}
	return t
}
