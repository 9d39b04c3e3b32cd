package clock

import (
	"slices"
	"time"
)

const (
	// Tolerance is the largest difference at which two times still agree.
	Tolerance = 5 * time.Second
	// tieBreakLag is how far a clock must be behind the newest entry to lose a tie. Clocks that
	// agree never differ by that much.
	tieBreakLag = time.Minute
	// firstSetSecond is the start of 2020. An earlier clock was never set, as on a board without a
	// battery.
	firstSetSecond = 1_577_836_800
)

// A Reading holds a machine's two clocks at one moment.
type Reading struct {
	Elapsed time.Duration // monotonic time since the process started
	Wall    time.Time     // without a monotonic reading
}

// origin returns the process's start time by the wall clock. It changes only if the clock is set or
// the machine sleeps.
func (r Reading) origin() time.Time { return r.Wall.Add(-r.Elapsed) }

func isSet(t time.Time) bool { return t.Unix() >= firstSetSecond }

// A sample describes a member's wall clock. By that clock, this process started between origin and
// origin+spread.
type sample struct {
	origin time.Time
	spread time.Duration // round-trip time of the query
}

func (s sample) agreesWith(o sample) bool {
	d := o.origin.Sub(s.origin)
	return -Tolerance-o.spread <= d && d <= Tolerance+s.spread
}

// A Verdict is the result of comparing clocks. The zero value uses the local clock.
type Verdict struct {
	Others   int  // number of other voters' clocks compared
	Disputed bool // no majority of the compared clocks agrees with the median
	median   sample
}

// compareClocks finds the median of the local clock and the others, ignoring clocks that were never
// set. If there are two middle clocks, it picks the earlier clock. It picks the later clock only if
// the ledger's newest entry is far ahead of the earlier one.
func compareClocks(now Reading, others []sample, newest time.Time) Verdict {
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
	if newest.Sub(v.median.origin.Add(now.Elapsed)) > tieBreakLag {
		v.median = all[len(all)/2]
	}
	agreeing := 0
	for _, s := range all {
		if v.median.agreesWith(s) {
			agreeing++
		}
	}
	v.Disputed = agreeing <= len(all)/2
	return v
}

// Time returns the cluster time. It ignores a wall clock that has jumped since the verdict.
func (v Verdict) Time(now Reading) time.Time {
	if v.Others == 0 || v.median.agreesWith(sample{origin: now.origin()}) {
		return now.Wall
	}
	return v.median.origin.Add(now.Elapsed)
}

// Report returns the member's report. newest is the timestamp of the ledger's newest entry.
func (v Verdict) Report(now Reading, newest time.Time) Report {
	return Report{Wall: now.Wall, Cluster: v.Time(now), Newest: newest, Others: v.Others, Disputed: v.Disputed}
}
