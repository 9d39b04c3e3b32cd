package index

import (
	"strings"
	"time"
)

// parseTime parses an RFC 3339 time, or a date, which means midnight UTC.
//
// This grammar is part of the stored format, and must neither grow nor shrink: auditors of every
// release recompute the rows of a document, and report a difference as tampering. Filters read more
// forms, so NewPlan must not assume that a time that a filter reads has a row.
func parseTime(s string) (time.Time, bool) {
	const date, longest = len(time.DateOnly), 64
	layout := time.RFC3339
	switch {
	case len(s) < date || len(s) > longest:
		return time.Time{}, false
	case len(s) == date:
		layout = time.DateOnly
	case s[date] == ' ': // RFC 3339 §5.6 allows a space
		s = s[:date] + "T" + s[date+1:]
	}
	t, err := time.Parse(layout, strings.ToUpper(s))
	return t, err == nil
}
