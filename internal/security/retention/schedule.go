package retention

import (
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
)

const (
	day = 24 * time.Hour
	// margin is added to each retention, to cover small errors of clocks. It is half a day, so that
	// a daily job finds a period due on the same day, even if the job starts a little early or late.
	margin = 12 * time.Hour
	// maxInterval limits the time that counts from one cut to the next. Daily runs never exceed it,
	// so any excess may be a jump of the clock.
	maxInterval = 31*day + margin
	// overdueAfter allows for two daily runs that fail.
	overdueAfter = 3 * day
)

// A Schedule is the state of expiry at one time.
type Schedule struct {
	erasure.Retention
	Now                 time.Time
	LedgerTime          time.Time // of the newest entry
	ClusterID, LedgerID string
}

// IsPaused reports whether the ledger may have lost its latest holds and retentions, and no admin has
// resumed expiry since. That follows a restore, a recovery or a failover, each of which creates a new
// cluster, and an operator's takeover of the key store, which records the marker of no cluster.
func (s Schedule) IsPaused() bool {
	if s.Resumed == (erasure.SubjectID{}) {
		return s.ClusterID != s.LedgerID
	}
	return s.Resumed != erasure.ResumeMarker(s.ClusterID)
}

// StalledUntil returns the time until which nothing may expire, or zero. The ledger's time never
// decreases, so a cut cannot record the present while that time is ahead of the clock.
func (s Schedule) StalledUntil() time.Time {
	if until := s.LedgerTime.Add(-margin); until.After(s.Now) {
		return until.UTC().Truncate(time.Second)
	}
	return time.Time{}
}

// NeedsCut reports whether no period was closed in the present calendar month.
func (s Schedule) NeedsCut() bool {
	if len(s.Cuts) == 0 {
		return true
	}
	return timeOf(s.Cuts[len(s.Cuts)-1]).Before(startOfMonth(s.Now, 0))
}

// Due is the work that a retention demands.
type Due struct {
	// Cut has closed the newest period that is due. It is nil if none is.
	Cut *erasure.Cut
	// Delay is the time that does not count toward the age of the next period to expire.
	Delay time.Duration
}

// Covers reports whether a period is due.
func (d Due) Covers(p erasure.Period) bool { return d.Cut != nil && p <= d.Cut.Period }

// FindDue returns the periods that have expired under r, whether or not their keys are destroyed.
func (s Schedule) FindDue(r access.Retention) Due {
	var due Due
	if !r.IsSet() {
		return due
	}
	months := r.At(s.Now).Months
	intervalEnd := s.Now
	for _, cut := range slices.Backward(s.Cuts) {
		closedAt := timeOf(cut)
		if cut.Period < erasure.Period(r.FirstPeriod) {
			break
		}
		if closedAt.After(s.Now) {
			continue
		}
		delay := due.Delay + max(0, intervalEnd.Sub(closedAt)-maxInterval)
		if !addMonths(closedAt, months).Add(margin).Add(delay).After(s.Now) {
			due.Cut = &cut
			break
		}
		due.Delay = delay
		intervalEnd = closedAt
	}
	return due
}

// FindFinished returns the seq and the time before which all values have expired under r, or zeros.
func (s Schedule) FindFinished(r access.Retention) (uint64, time.Time) {
	for _, cut := range slices.Backward(s.Cuts) {
		if cut.Period < erasure.Period(r.Finished) {
			return cut.Seq, timeOf(cut)
		}
	}
	return 0, time.Time{}
}

// IsOverdue reports whether expiry is stalled, or has not done work for r that was due some days ago.
// Values that a legal hold keeps do not count.
func (s Schedule) IsOverdue(r access.Retention) bool {
	if !s.StalledUntil().IsZero() {
		return true
	}
	earlier := s
	earlier.Now = s.Now.Add(-overdueAfter)
	if r.Since.After(earlier.Now) {
		return false
	}
	return earlier.NeedsCut() || earlier.FindDue(r).Covers(erasure.Period(r.Visited))
}

func timeOf(cut erasure.Cut) time.Time { return time.UnixMicro(cut.Micros).UTC() }

// startOfMonth returns the start in UTC of the month that is offset months after that of t.
func startOfMonth(t time.Time, offset int) time.Time {
	year, month, _ := t.UTC().Date()
	return time.Date(year, month+time.Month(offset), 1, 0, 0, 0, 0, time.UTC)
}

// addMonths returns the same day and time in a later month, or the end of that month if it is too short.
func addMonths(t time.Time, months int) time.Time {
	sameDay := t.AddDate(0, months, 0)
	if end := startOfMonth(t, months+1); sameDay.After(end) {
		return end
	}
	return sameDay
}
