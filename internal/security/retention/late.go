package retention

import (
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
)

// After missed runs, a period spans several months, and only part of that time counts toward its age.
// This file compares values with the calendar instead. It serves reports, and never decides what is due.

// runDays is the time that daily runs can take into a month to expire a period.
const runDays = 2 * day

// MeasureLateness returns how long ago daily runs would have expired a value that was written at the
// given time. The result is negative before that.
func (s Schedule) MeasureLateness(r access.Retention, written time.Time) time.Duration {
	if written.Before(r.Since) {
		written = r.Since
	}
	current := r.At(s.Now)
	limit := startOfMonth(written, current.Months+1)
	wasShortened := current.Months < r.Months
	if wasShortened && r.NextAt.After(limit) {
		// The former months applied until the shortening.
		limit = slices.MinFunc([]time.Time{r.NextAt, startOfMonth(written, r.Months+1)}, time.Time.Compare)
	}
	return s.Now.Sub(limit) - runDays
}

// FindStart returns the seq and the time at which a period began under r. The first period includes
// all earlier entries.
func (s Schedule) FindStart(r access.Retention, p erasure.Period) (uint64, time.Time) {
	for _, cut := range slices.Backward(s.Cuts) {
		if cut.Period < p && cut.Period >= erasure.Period(r.FirstPeriod) {
			return cut.Seq, timeOf(cut)
		}
	}
	return 0, r.Since
}

// FindLate returns the cut of the newest period that is old enough to have late values, or nil.
func (s Schedule) FindLate(r access.Retention) *erasure.Cut {
	var newest *erasure.Cut
	began := r.Since
	for _, cut := range s.Cuts {
		if cut.Period < erasure.Period(r.FirstPeriod) {
			continue
		}
		if s.MeasureLateness(r, began) <= 0 {
			break
		}
		newest = &cut
		began = timeOf(cut)
	}
	return newest
}

// IsLate reports whether a tenant has values that are readable past their date, as far as its record
// shows. It allows time for a daily run to find out that a period has only held values, or none.
func (s Schedule) IsLate(tenant string, r access.Retention) bool {
	_, began := s.FindStart(r, erasure.Period(r.Visited))
	return r.IsSet() && s.MeasureLateness(r, began) > day+margin && !s.IsHeld(tenant)
}
