package signer

import (
	"testing"
	"time"
)

func TestOnlyManyWritersOnBusyMembersAreDelayed(t *testing.T) {
	const us, ms = time.Microsecond, time.Millisecond
	busy := []time.Duration{150 * us, 2 * ms, 3 * ms}
	for name, tc := range map[string]struct {
		roots  []time.Duration // repeated
		round  time.Duration
		writes uint64
		want   time.Duration // 0 means that the next round starts as early as without a pacer
	}{
		"many writers on busy members": {busy, 4 * ms, 32, maxRoundInterval},
		"a dozen writers":              {busy, 4 * ms, 12, 8 * ms},
		"one more than a round's":      {busy, 6 * ms, writesPerRound + 1, 7 * ms},
		"a round's writers":            {busy, 6 * ms, writesPerRound, 0},
		"a lone caller":                {busy, 4 * ms, 1, 0},
		"fast members":                 {[]time.Duration{100 * us, 180 * us}, 700 * us, 32, 0},
		"a slow disk":                  {[]time.Duration{100 * us, 180 * us}, 5 * ms, 32, 0},
		"distant members":              {[]time.Duration{2 * ms, 2100 * us}, 5 * ms, 32, 0},
		"a single member":              {[]time.Duration{0}, 2 * ms, 32, 0},
	} {
		var p pacer
		for i := range 300 {
			p.recordWrites(tc.writes)
			p.recordRound(tc.round)
			p.recordRoots(tc.roots[i%len(tc.roots)])
		}
		got := p.interval(tc.writes).Round(10 * us)
		if got <= tc.round {
			got = 0
		}
		if got != tc.want {
			t.Errorf("%s: the interval is %v, want %v", name, got, tc.want)
		}
	}
}

func TestPacingEndsWithTheCongestion(t *testing.T) {
	for name, tc := range map[string]struct {
		first, later time.Duration
		rounds       int
	}{
		"after a stall":       {time.Second, 0, 40},
		"on a slower network": {0, 2 * time.Millisecond, 3000},
	} {
		p := pacer{round: time.Millisecond, writes: 64}
		p.recordRoots(0)
		p.recordRoots(tc.first)
		for range tc.rounds {
			p.recordRoots(tc.later)
		}
		if got := p.interval(64); got > p.round {
			t.Errorf("%s, the interval is %v", name, got)
		}
	}
}
