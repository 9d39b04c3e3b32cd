package tally

import (
	"sync/atomic"
	"testing"
)

func TestTotalIsCloseAndRarelyWritten(t *testing.T) {
	var total atomic.Uint64
	loop := New(&total)
	writes := 0
	for steps := uint64(1); steps <= 1_000_000; steps++ {
		before := total.Load()
		loop.Add(1)
		got := total.Load()
		if got > steps || (steps-got)*precision >= steps {
			t.Fatalf("the total is %d after %d steps", got, steps)
		}
		if got != before {
			writes++
		}
	}
	if writes > 400 {
		t.Errorf("a million steps write the total %d times", writes)
	}
}
