package quota_test

import (
	"math"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/internal/base/quota"
)

var start = time.Unix(1_700_000_000, 0)

func TestLargeChunkDelaysTheNext(t *testing.T) {
	l := quota.Bandwidth{BytesPerSecond: 1000, Burst: 100 * time.Millisecond}
	if d := l.Wait(start); d != 0 {
		t.Fatalf("the first piece waits for %v", d)
	}
	l.Take(start, 5000) // far more than the 100 bytes of a burst
	if d := l.Wait(start); d != 4900*time.Millisecond {
		t.Errorf("after 5 s worth of bytes the next piece waits for %v, want 4.9s", d)
	}
	if d := l.Wait(start.Add(4900 * time.Millisecond)); d != 0 {
		t.Errorf("and when that has passed for %v", d)
	}
}

func TestBurst(t *testing.T) {
	for burst, want := range map[time.Duration]int{0: 1, 50 * time.Millisecond: 6, 100 * time.Millisecond: 11} {
		l := quota.Bandwidth{BytesPerSecond: 1000, Burst: burst}
		now := start.Add(time.Hour) // a long pause saves no more than the burst
		sent := 0
		for l.Wait(now) == 0 {
			l.Take(now, 10)
			sent++
		}
		if sent != want {
			t.Errorf("with a burst of %v, %d chunks of 10 ms were sent immediately, want %d", burst, sent, want)
		}
	}
}

func TestNoBound(t *testing.T) {
	for _, rate := range []float64{0, -1} {
		l := quota.Bandwidth{BytesPerSecond: rate}
		if l.Take(start, math.MaxInt64); l.Wait(start) != 0 {
			t.Errorf("a rate of %v bounds", rate)
		}
	}
}

// TestExtremes checks that an overflowing debt yields a long wait, not a negative one.
func TestExtremes(t *testing.T) {
	l := quota.Bandwidth{BytesPerSecond: 1e-3}
	for range 5 {
		if l.Take(start, math.MaxInt64); l.Wait(start) < 100*365*24*time.Hour {
			t.Fatalf("wait of %v", l.Wait(start))
		}
	}
}

func TestClockMovesBackwards(t *testing.T) {
	l := quota.Bandwidth{BytesPerSecond: 1000}
	l.Take(start, 2000)
	if d := l.Wait(start.Add(-time.Hour)); d != 2*time.Second {
		t.Errorf("with the clock set back by an hour, 2 s worth of bytes take %v", d)
	}
}

// TestRateHolds checks that no interval carries more than the rate, the burst and one chunk allow,
// and that waiting for the returned duration is always enough.
func TestRateHolds(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l := quota.Bandwidth{BytesPerSecond: float64(rapid.IntRange(1, 1<<30).Draw(t, "rate")),
			Burst: time.Duration(rapid.IntRange(0, int(time.Second)).Draw(t, "burst"))}
		type sent struct {
			at    time.Time
			bytes int64
		}
		var all []sent
		now := start
		for range rapid.IntRange(1, 50).Draw(t, "pieces") {
			if d := l.Wait(now); d > 0 {
				now = now.Add(d)
				if again := l.Wait(now); again != 0 {
					t.Fatalf("after a wait of %v another one of %v", d, again)
				}
			}
			n := int64(rapid.IntRange(0, 1<<20).Draw(t, "bytes"))
			l.Take(now, n)
			all = append(all, sent{now, n})
			now = now.Add(time.Duration(rapid.IntRange(0, int(time.Second)).Draw(t, "pause")))
		}
		for i := range all {
			before := int64(0) // bytes sent from chunk i up to chunk j
			for j := i; j < len(all); j++ {
				allowed := l.BytesPerSecond * (all[j].at.Sub(all[i].at) + l.Burst + time.Duration(len(all))).Seconds()
				if float64(before) > allowed+1 {
					t.Fatalf("%d bytes in %v at %v a second", before, all[j].at.Sub(all[i].at), l.BytesPerSecond)
				}
				before += all[j].bytes
			}
		}
	})
}
