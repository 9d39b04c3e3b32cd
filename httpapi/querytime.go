package httpapi

import (
	"strings"
	"time"
)

// timeOfDay is the cluster's time, by which keys end.
func (c *call) timeOfDay() time.Time { return c.backend.Clock().Now() }

// meansNewest says whether an as_of_time asks for the present in a ledger whose time is ahead. Proofs and filters do not ask: their
// callers compare the times of the entries that they get.
func (c *call) meansNewest(micros int64) (bool, error) {
	now := c.backend.Clock()
	if !now.MeansNewest(time.UnixMicro(micros)) {
		return false, nil
	}
	// A moment just before the clock is not the present if an entry carries it, or a time since.
	before, err := c.backend.SeqAtTime(micros - 1)
	if err != nil {
		return false, err
	}
	past, err := c.backend.SeqAtTime(now.Cluster.UnixMicro() - 1)
	return past <= before, err
}

// time returns a moment in microseconds since the epoch, rounded down: entry times are whole microseconds, so an entry
// is at or before the moment exactly when it is at or before the rounded one.
func (q *query) time(name string) (micros int64, ok bool, err error) {
	t, ok, err := q.moment(name)
	if !ok {
		return 0, false, err
	}
	return t.UnixMicro(), true, nil
}

// timeBound is time for a bound that entries are at or after, and so is rounded up; nil when it is absent.
func (q *query) timeBound(name string) (*int64, error) {
	t, ok, err := q.moment(name)
	if !ok {
		return nil, err
	}
	return new(t.Add(time.Microsecond - 1).UnixMicro()), nil
}

func (q *query) moment(name string) (t time.Time, ok bool, err error) {
	s, ok, err := q.get(name)
	if !ok || err != nil {
		return t, false, err
	}
	if t, ok = parseTime(strings.ToUpper(s)); !ok {
		err = badRequest(name + " is an RFC 3339 time such as 2026-11-22T10:00:00.000001Z")
	}
	return t, ok, err
}

// parseTime reads an RFC 3339 time in upper case. Package time judges the numbers; but it also takes hours of one
// digit, a comma for the point, any number of decimals and offsets of a hundred hours (https://go.dev/issue/54580), so
// the shape is checked here.
func parseTime(s string) (t time.Time, valid bool) {
	const shape = "0000-00-00T00:00:00"
	if len(s) < len(shape) || !shaped(s[:len(shape)], shape) {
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
	if zone != "Z" && (!shaped(zone, "+00:00") && !shaped(zone, "-00:00") || zone[1:3] > "23" || zone[4:] > "59") {
		return t, false
	}
	t, err := time.Parse(time.RFC3339, s)
	return t, err == nil
}

// shaped says that s is the shape with any digits in place of its zeros.
func shaped(s, shape string) bool {
	if len(s) != len(shape) {
		return false
	}
	for i := range len(s) {
		if shape[i] == '0' && (s[i] < '0' || s[i] > '9') || shape[i] != '0' && s[i] != shape[i] {
			return false
		}
	}
	return true
}
