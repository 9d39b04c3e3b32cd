package httpapi

import (
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/server/request"
)

// clusterTime returns the cluster's time, which determines when keys expire.
func (az *authorization) clusterTime() time.Time { return az.backend.Clock().Now() }

// meansNewest reports whether an as_of_time should select the newest state because it refers to the
// present and the ledger's time is ahead of the clock. Proofs and filters do not use this rule,
// because their callers check the times of the entries that they receive.
func (rs *readState) meansNewest(micros int64) (bool, error) {
	now := rs.backend.Clock()
	if !now.MeansNewest(time.UnixMicro(micros)) {
		return false, nil
	}
	// A time just before the clock does not mean the present if any entry's time lies between that
	// time (inclusive) and the clock.
	before, err := rs.backend.SeqAtTime(micros - 1)
	if err != nil {
		return false, err
	}
	past, err := rs.backend.SeqAtTime(now.Cluster.UnixMicro() - 1)
	return past <= before, err
}

// getMicros returns a time parameter in microseconds since the epoch, rounded down. Entry times are
// whole microseconds, so rounding does not change which entries are at or before the time.
func (q *query) getMicros(name string) (micros int64, ok bool, err error) {
	t, ok, err := q.getTime(name)
	if !ok {
		return 0, false, err
	}
	return t.UnixMicro(), true, nil
}

// getTimeBound is like getMicros, but rounds up, for bounds that entries are compared to with >=.
// It returns nil if the parameter is absent.
func (q *query) getTimeBound(name string) (*int64, error) {
	t, ok, err := q.getTime(name)
	if !ok {
		return nil, err
	}
	return new(t.Add(time.Microsecond - 1).UnixMicro()), nil
}

func (q *query) getTime(name string) (t time.Time, ok bool, err error) {
	s, ok, err := q.get(name)
	if !ok || err != nil {
		return t, false, err
	}
	if t, ok = request.ParseTime(strings.ToUpper(s)); !ok {
		err = badRequest(name + " must be an RFC 3339 time such as 2026-11-22T10:00:00.000001Z or 2026-11-22T12:00:00%2B02:00")
	}
	return t, ok, err
}
