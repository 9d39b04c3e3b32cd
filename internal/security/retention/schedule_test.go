package retention

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
)

// runDaily simulates a daily job that starts up to an hour late. On one day the clock jumps, and then
// stays wrong. It returns the true times at which each period was closed and expired.
func runDaily(draw *rand.Rand, months, jumpDay int, jump time.Duration) (closed, expired []time.Time) {
	start := time.Date(2031, 1, 1+draw.IntN(1500), draw.IntN(23), 0, 0, 0, time.UTC)
	var s Schedule
	for n := range 900 {
		now := start.AddDate(0, 0, n).Add(time.Duration(draw.IntN(3600)) * time.Second)
		s.Now = now
		if n >= jumpDay {
			s.Now = now.Add(jump)
		}
		if s.NeedsCut() {
			s.Cuts = append(s.Cuts, erasure.Cut{Period: s.OpenPeriod(), Micros: s.Now.UnixMicro()})
			closed = append(closed, now)
		}
		for s.FindDue(access.Retention{Months: months}).Covers(erasure.Period(len(expired))) {
			expired = append(expired, now)
		}
	}
	return closed, expired
}

func TestValuesExpireOnTime(t *testing.T) {
	for seed := range uint64(100) {
		months := 1 + int(seed%14)
		closed, expired := runDaily(rand.New(rand.NewPCG(seed, 0)), months, 0, 0)
		if len(expired) < len(closed)-months-1 {
			t.Fatalf("seed %d: only %d of %d periods have expired", seed, len(expired), len(closed))
		}
		for p := 1; p < len(expired); p++ {
			earliest, latest := closed[p].AddDate(0, months, 0), closed[p-1].AddDate(0, months+1, 2)
			if expired[p].Before(earliest) || expired[p].After(latest) {
				t.Fatalf("seed %d: period %d expired at %v, want from %v to %v", seed, p, expired[p], earliest, latest)
			}
		}
	}
}

func TestOneJumpCostsAtMostAMonth(t *testing.T) {
	for seed := range uint64(300) {
		draw := rand.New(rand.NewPCG(seed, 0))
		months := 1 + int(seed%14)
		jump := time.Duration(draw.IntN(1<<(5+seed%8))) * day
		closed, expired := runDaily(draw, months, draw.IntN(500), jump)
		for p := range expired {
			if early := addMonths(closed[p], months).Sub(expired[p]); early > 31*day {
				t.Fatalf("seed %d: a jump of %v expired period %d early by %v", seed, jump, p, early)
			}
		}
	}
}

func TestOverdue(t *testing.T) {
	date := func(month time.Month, day int) time.Time { return time.Date(2031, month, day, 3, 0, 0, 0, time.UTC) }
	cuts := []erasure.Cut{{Period: 0, Micros: date(1, 1).UnixMicro()}, {Period: 1, Micros: date(2, 1).UnixMicro()}}
	for _, c := range []struct {
		name    string
		now     time.Time
		cuts    int
		visited uint32
		want    bool
	}{
		{name: "a new retention", now: date(1, 3)},
		{name: "a job that never ran", now: date(1, 5), want: true},
		{name: "a job with nothing to do", now: date(1, 31), cuts: 1},
		{name: "two missed runs", now: date(2, 3), cuts: 1},
		{name: "a missed cut", now: date(2, 4), cuts: 1, want: true},
		{name: "a missed expiry", now: date(2, 5), cuts: 2, want: true},
		{name: "an expiry that a hold left unfinished", now: date(2, 5), cuts: 2, visited: 1},
	} {
		s := Schedule{Retention: erasure.Retention{Cuts: cuts[:c.cuts]}, Now: c.now}
		if got := s.IsOverdue(access.Retention{Months: 1, Since: date(1, 1), Visited: c.visited}); got != c.want {
			t.Errorf("%s: overdue is %t", c.name, got)
		}
	}
}
