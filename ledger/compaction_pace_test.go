package ledger

import (
	"testing"
	"time"
)

func TestPace(t *testing.T) {
	at := func(ms int) time.Time { return time.UnixMilli(1_000_000 + int64(ms)) }
	var p compactionPace
	check := func(now int, want bool) {
		t.Helper()
		if got := p.shouldDefer(at(now)); got != want {
			t.Errorf("at %d ms: shouldDefer is %v", now, got)
		}
	}
	const took = 300 * time.Millisecond // 1.8 s is the smallest gap that is not busy
	check(0, false)
	p.recordFlush(at(0), took, 1000, 1000)
	check(1, false) // one flush is not enough
	p.recordFlush(at(1000), took, 1000, 1000)
	check(1001, true)
	check(2999, true)
	check(3000, false) // the next one is overdue
	p.recordFlush(at(2800), took, 1000, 1000)
	check(2801, false)
	p.recordFlush(at(4599), took, 1000, 1000)
	check(4599, true)
	p.recordFlush(at(4700), took/50, 1000, 1000) // the flusher has little to do
	check(4701, false)
	p.recordFlush(at(4730), took, 1000, 1000)
	check(4731, true)
	check(4790, false)
	p.recordFlush(at(34_729), 20*time.Second, 1000, 1000) // a slow machine
	check(34_730, true)
	p.recordFlush(at(64_729), 20*time.Second, 1000, 1000)
	check(64_730, false) // the gap exceeds maxFill
}

// TestPaceWithOverwrites checks that compactions are not deferred for a load that keeps writing the
// same keys.
func TestPaceWithOverwrites(t *testing.T) {
	for keys, want := range map[uint64]bool{1000: true, 251: true, 250: false, 1: false} {
		var p compactionPace
		now := time.UnixMilli(1_000_000)
		for range 2 {
			now = now.Add(time.Second)
			p.recordFlush(now, 300*time.Millisecond, 1000, keys)
		}
		if got := p.shouldDefer(now); got != want {
			t.Errorf("%d keys in 1,000 entries: shouldDefer is %v", keys, got)
		}
	}
}
