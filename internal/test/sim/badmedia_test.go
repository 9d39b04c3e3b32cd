package sim

import (
	"testing"
	"time"
)

// TestBadMediaDoesNotBlockProgress checks that persistently bad sectors and objects block no other
// work, during and after other faults.
func TestBadMediaDoesNotBlockProgress(t *testing.T) {
	var total Stats
	for seed := range uint64(4) {
		result, err := Run(Config{Seed: seed + 1, Duration: 20 * time.Second, Alter: func(p *Plan) {
			*p = Plan{Nodes: 3, Clients: 10, Think: p.Think, Keys: p.Keys, LargeSize: 3 << 10, LogBytes: 16 << 10,
				SealBytes: 12 << 10, FanIn: 2, KeepLog: 16 << 10, Latency: p.Latency, Election: 5, SyncTime: p.SyncTime, ApplyTime: p.ApplyTime}
			if p.Rate[BadSector] = 0.3; seed%2 == 0 {
				p.Store = StorePlan{On: true, MaxLocalBytes: 1, Interval: time.Second, DeleteAfter: time.Hour, FetchReads: -1, PartBytes: 8 << 20,
					Timeout: time.Second, ScrubObjects: 20 * time.Second}
				p.Rate[BadSector], p.Rate[BadObject] = 0, 0.3
			}
		}})
		if err != nil {
			t.Errorf("seed %d: %v", seed+1, err)
		}
		total.Add(result.Stats)
	}
	if total.Faults[BadSector] < 2 || total.Faults[BadObject] < 2 {
		t.Errorf("%d bad sectors and %d bad objects", total.Faults[BadSector], total.Faults[BadObject])
	}
}
