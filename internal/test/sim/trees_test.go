package sim

import (
	"testing"
	"time"
)

// TestTrees checks that members agree on in-memory trees through crashes, elections, snapshots and
// compactions.
func TestTrees(t *testing.T) {
	var total Stats
	for seed := range uint64(12) {
		result, err := Run(Config{Seed: seed + 1, Duration: 30 * time.Second, Trees: true})
		if err != nil {
			t.Errorf("seed %d: %v", seed+1, err)
		}
		total.Add(result.Stats)
	}
	if total.Absorbed == 0 || total.Installs == 0 || total.Compactions == 0 {
		t.Errorf("the runs show too little: %+v", total)
	}
}
