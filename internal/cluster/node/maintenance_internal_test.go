package node

import (
	"testing"
	"time"
)

// TestCompactionHoldLimits checks that a hold ends after maxCompactionHold even if the member is
// still copying, and compactionHoldGrace after it has stopped.
func TestCompactionHoldLimits(t *testing.T) {
	seconds := func(d time.Duration) uint64 { return uint64(d / time.Second) }
	var h compactionHold
	const limit, after = uint64(maxCompactionHold / time.Second), uint64(compactionHoldGrace / time.Second)
	for now := uint64(5); now <= 5+2*limit; now++ {
		h.tick(now, true, seconds)
		if got := h.isHolding(now, seconds); got != (now-5 <= limit) {
			t.Fatalf("isHolding = %v after %d s", got, now-5)
		}
	}
	h = compactionHold{}
	h.tick(100, true, seconds)
	for now := uint64(101); now < 200; now++ {
		h.tick(now, false, seconds)
		if got := h.isHolding(now, seconds); got != (now-100 <= after) {
			t.Fatalf("isHolding = %v %d s after the copy ended", got, now-100)
		}
	}
	h.tick(200, true, seconds)
	if !h.isHolding(200, seconds) {
		t.Fatal("a new copy did not start a new hold")
	}
}
