package signer

import (
	"testing"
	"time"
)

func TestRoundsAreFrequentOnlyIfWritersWait(t *testing.T) {
	var d Daemon
	for size := range uint64(32) {
		d.waiters.addDemand(size, time.Time{})
	}
	if got := d.demandInterval(64); got != time.Millisecond {
		t.Errorf("with half of the writers waiting, the interval is %v", got)
	}
	if got := d.demandInterval(1000); got != 10*time.Millisecond {
		t.Errorf("with few writers waiting, the interval is %v", got)
	}
}

func TestBatchCountsAsOneWriter(t *testing.T) {
	const round = 2 * time.Millisecond
	d := Daemon{pacer: pacer{congestion: time.Second, round: round, writes: 64}}
	d.CountWaitingWrites(64)
	d.CountProvenWrite()
	if got := d.demandInterval(64); got > round {
		t.Errorf("after one batch of 64 entries, the interval is %v", got)
	}
	for range 63 {
		d.CountProvenWrite()
	}
	if got := d.demandInterval(64); got != maxRoundInterval {
		t.Errorf("after 64 writes, the interval is %v", got)
	}
}
