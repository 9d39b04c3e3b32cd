package e2e

import (
	"testing"
	"time"
)

func TestGapExcludesOnlyTheMachinesStalls(t *testing.T) {
	start := time.Now()
	at := func(ms int) time.Time { return start.Add(time.Duration(ms) * time.Millisecond) }
	f := &Traffic{Acks: []Ack{{Done: at(100)}, {Done: at(1000)}, {Done: at(1400)}}}
	if gap, _ := f.LongestGap(start, at(1400)); gap != 900*time.Millisecond {
		t.Errorf("without a stall: %v", gap)
	}
	f.stalls.spans = [][2]time.Time{{at(50), at(800)}}
	if gap, from := f.LongestGap(start, at(1400)); gap != 400*time.Millisecond || from != time.Second {
		t.Errorf("with a stall: %v from %v", gap, from)
	}
}
