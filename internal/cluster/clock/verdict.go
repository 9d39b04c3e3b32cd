package clock

import (
	"slices"
	"time"
)

const (
	// Tolerance is how far two times may differ and still agree.
	Tolerance = 5 * time.Second
	// refuted is how far a clock must be behind the newest entry to lose a tie. Clocks that agree never cause so much.
	refuted = time.Minute
	// firstSetSecond is the beginning of 2020. A clock before it was never set, as on a board without a battery.
	firstSetSecond = 1_577_836_800
)

// Reading is what the two clocks of a machine show at one moment.
type Reading struct {
	Elapsed time.Duration // by the monotonic clock, since the process began
	Wall    time.Time     // without a monotonic part
}

// origin is when the process began by this wall clock. It changes only when the clock is set, or the machine has slept.
func (r Reading) origin() time.Time { return r.Wall.Add(-r.Elapsed) }

func isSet(t time.Time) bool { return t.Unix() >= firstSetSecond }

// sample is a member's wall clock. By that clock this process began at origin, or up to spread later.
type sample struct {
	origin time.Time
	spread time.Duration // the round trip of the question
}

func (s sample) agrees(o sample) bool {
	d := o.origin.Sub(s.origin)
	return -Tolerance-o.spread <= d && d <= Tolerance+s.spread
}

// Verdict is the outcome of comparing clocks. The zero value goes by the member's own clock.
type Verdict struct {
	Others   int  // how many clocks of other voters were compared
	Disputed bool // no majority of the compared clocks agrees with the median
	median   sample
}

// judge finds the median of this member's clock and the others. Clocks that were never set have no say. Of two in the middle the
// earlier one counts, unless the ledger's newest entry is far ahead of it.
func judge(now Reading, others []sample, newest time.Time) Verdict {
	all := slices.DeleteFunc(others, func(s sample) bool { return !isSet(s.origin.Add(now.Elapsed)) })
	v := Verdict{Others: len(all)}
	if v.Others == 0 {
		return v
	}
	if isSet(now.Wall) {
		all = append(all, sample{origin: now.origin()})
	}
	slices.SortStableFunc(all, func(a, b sample) int { return a.origin.Compare(b.origin) })
	v.median = all[(len(all)-1)/2]
	if newest.Sub(v.median.origin.Add(now.Elapsed)) > refuted {
		v.median = all[len(all)/2]
	}
	agreeing := 0
	for _, s := range all {
		if v.median.agrees(s) {
			agreeing++
		}
	}
	v.Disputed = agreeing <= len(all)/2
	return v
}

// Time is the cluster's time. It does not follow a wall clock that has leapt since the verdict.
func (v Verdict) Time(now Reading) time.Time {
	if v.Others == 0 || v.median.agrees(sample{origin: now.origin()}) {
		return now.Wall
	}
	return v.median.origin.Add(now.Elapsed)
}

// Report compares the times of a member whose ledger's newest entry has the time newest.
func (v Verdict) Report(now Reading, newest time.Time) Report {
	return Report{Wall: now.Wall, Cluster: v.Time(now), Newest: newest, Others: v.Others, Disputed: v.Disputed}
}
