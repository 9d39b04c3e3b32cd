package signer

import (
	"testing"
	"time"
)

func TestRoundsAreFrequentOnlyIfWritersWait(t *testing.T) {
	var w waiters
	for size := range uint64(32) {
		w.addDemand(size, time.Time{})
	}
	if got := w.roundInterval(64); got != time.Millisecond {
		t.Errorf("with half of the writers waiting, the interval is %v", got)
	}
	if got := w.roundInterval(1000); got != 10*time.Millisecond {
		t.Errorf("with few writers waiting, the interval is %v", got)
	}
}
