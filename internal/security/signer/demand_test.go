package signer

import (
	"testing"
	"time"
)

func TestIntervalDependsOnWhoWaits(t *testing.T) {
	const round = 2 * time.Millisecond
	busy := pacer{congestion: time.Second, round: round, writes: 64}
	for name, tc := range map[string]struct {
		pacer                  pacer
		proven, plain, readers int
		want                   time.Duration
	}{
		"a lone proven write":             {pacer: busy, proven: 1},
		"proven writes on busy members":   {pacer: busy, proven: 64},
		"a proven write among plain ones": {pacer: busy, proven: 1, plain: 8, want: 3 * round},
		"the same on a slow disk":         {pacer: pacer{round: 4 * round}, proven: 1, plain: 8, want: maxRoundInterval},
		"a reader for every second write": {plain: 64, readers: 32, want: readRoundInterval},
		"a few readers among many writes": {plain: 1000, readers: 32, want: maxRoundInterval},
	} {
		d := Daemon{pacer: tc.pacer}
		for i := range tc.proven + tc.plain {
			d.CountProposed(i < tc.proven)
		}
		for range tc.readers {
			d.waiters.addDemand(1, time.Time{})
		}

		if got := d.demandInterval(); got != tc.want {
			t.Errorf("%s: the interval is %v, want %v", name, got, tc.want)
		}
	}
}
