package signer

import (
	"testing"
	"time"
)

func TestOnlyManyWritersOnBusyMembersAreHeld(t *testing.T) {
	const us, ms = time.Microsecond, time.Millisecond
	busy := []time.Duration{150 * us, 2 * ms, 3 * ms}
	for name, tc := range map[string]struct {
		roots  []time.Duration // repeated
		round  time.Duration
		writes uint64
		want   int64 // the number of writes to wait for; 0 means that the checkpoint does not wait
	}{
		"many writers on busy members": {busy, 4 * ms, 34, 25},
		"the smallest group":           {busy, 6 * ms, maxUnheldWrites + 1, 5},
		"a smaller one":                {busy, 6 * ms, maxUnheldWrites, 0},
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

		got, limit := p.hold(tc.writes)
		if limit == 0 {
			got = 0
		}
		if got != tc.want || limit > maxHold {
			t.Errorf("%s: waits %v for %d writes, want %d writes", name, limit, got, tc.want)
		}
	}
}

func TestHoldEndsWhenTheWritersHaveReturned(t *testing.T) {
	for name, tc := range map[string]struct {
		covered  uint64 // the proven writes of the checkpoint
		held     int
		hasPlain bool
		waited   time.Duration
		isHeld   bool
	}{
		"most writers are missing":     {covered: 32, held: 23, waited: maxHold - 1, isHeld: true},
		"three quarters are back":      {covered: 32, held: 24},
		"the writers do not return":    {covered: 32, held: 1, waited: maxHold},
		"a plain write has arrived":    {covered: 32, held: 1, hasPlain: true},
		"a lone writer after the load": {covered: 1},
	} {
		d := Daemon{pacer: pacer{congestion: time.Second, writes: 32}}
		r := &round{writes: tc.covered, signedAt: time.Unix(1, 0)}
		d.CountHeld(tc.held)
		if tc.hasPlain {
			d.CountProposed(false)
		}

		if got := d.awaitsWriters(r, r.signedAt.Add(tc.waited)); got != tc.isHeld {
			t.Errorf("%s: the checkpoint is held: %v, want %v", name, got, tc.isHeld)
		}
	}
}

func TestOnlyTheAwaitedWriteWakesTheDaemon(t *testing.T) {
	d := Daemon{pacer: pacer{congestion: time.Second, writes: 32}, wake: make(chan struct{}, 1)}
	d.awaitsWriters(&round{writes: 32}, time.Unix(1, 0))

	for held := 1; held <= 24; held++ {
		d.CountHeld(held)
		if isWoken := len(d.wake) > 0; isWoken != (held == 24) {
			t.Fatalf("with %d writes, the daemon is woken: %v", held, isWoken)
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
		if _, limit := p.hold(64); limit > 0 {
			t.Errorf("%s, a checkpoint waits for %v", name, limit)
		}
	}
}
