package httpapi

import (
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/server/request"
)

// timeOfDay is the cluster's time, by which keys end.
func (az *authorization) clusterTime() time.Time { return az.backend.Clock().Now() }

// meansNewest says whether an as_of_time asks for the present in a ledger whose time is ahead. Proofs and filters do not ask: their
// callers compare the times of the entries that they get.
func (rs *readState) meansNewest(micros int64) (bool, error) {
	now := rs.backend.Clock()
	if !now.MeansNewest(time.UnixMicro(micros)) {
		return false, nil
	}
	// A moment just before the clock is not the present if an entry carries it, or a time since.
	before, err := rs.backend.SeqAtTime(micros - 1)
	if err != nil {
		return false, err
	}
	past, err := rs.backend.SeqAtTime(now.Cluster.UnixMicro() - 1)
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
	if t, ok = request.ParseTime(strings.ToUpper(s)); !ok {
		err = badRequest(name + " is an RFC 3339 time such as 2026-11-22T10:00:00.000001Z")
	}
	return t, ok, err
}
