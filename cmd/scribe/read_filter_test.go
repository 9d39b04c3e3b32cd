package main

import (
	"testing"
	"time"
)

func TestDateStartsAtItsFirstInstant(t *testing.T) {
	for _, name := range []string{"UTC", "Europe/Paris", "America/Santiago", "America/Havana", "Atlantic/Azores", "Asia/Beirut", "Asia/Amman"} {
		zone, err := time.LoadLocation(name)
		if err != nil {
			t.Fatal(err)
		}
		for day := time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC); day.Year() < 2026; day = day.AddDate(0, 0, 1) {
			date := day.Format(time.DateOnly)
			start, _, _ := parseTime(date, zone)
			if start.Format(time.DateOnly) != date || start.Add(-time.Second).Format(time.DateOnly) >= date {
				t.Errorf("%s in %s starts at %v", date, name, start)
			}
			if midnight, _, _ := parseTime(date+" 00:00", zone); midnight.Before(start) {
				t.Errorf("00:00 of %s in %s is %v", date, name, midnight)
			}
		}
	}
}

func TestParseTime(t *testing.T) {
	for text, want := range map[string]string{
		"2026-12-18":                  "2026-12-17T23:00:00Z local",
		" 2026-12-18 10:30 ":          "2026-12-18T09:30:00Z local",
		"2026-12-18t10:30:05.25":      "2026-12-18T09:30:05.25Z local",
		"2026-12-18T10:30:00.000001z": "2026-12-18T10:30:00.000001Z",
		"2026-12-18 10:30:00 +0200":   "2026-12-18T08:30:00Z",
		"2026-12-18 10:30:00-05":      "2026-12-18T15:30:00Z",
		"2026-12-18 10:30 UTC":        "2026-12-18T10:30:00Z",
		"2026-12-18 10:30 CET":        "",
		"2026-12-18-10:30":            "",
		"03/04/2026":                  "",
		"2026-02-30":                  "",
	} {
		got := ""
		if at, local, ok := parseTime(text, time.FixedZone("CET", 3600)); ok {
			if got = at.UTC().Format(time.RFC3339Nano); local {
				got += " local"
			}
		}
		if got != want {
			t.Errorf("%q is read as %q, want %q", text, got, want)
		}
	}
}
