package sim

import (
	"math/rand/v2"
	"testing"
	"time"
)

// runLiveness runs short seeds that all have the liveness phase, and returns their total.
func runLiveness(t *testing.T, seeds uint64, alter func(*rand.Rand, *Plan)) (total Stats) {
	t.Parallel()
	for seed := uint64(1); seed <= seeds; seed++ {
		draw := rand.New(rand.NewPCG(seed, 3))
		result, err := Run(Config{Seed: seed, Duration: 25 * time.Second, Alter: func(p *Plan) {
			p.Nodes, p.Election, p.Bootstrap = 3, 5, BootstrapPlan{}
			p.Liveness = LivenessPlan{On: true}
			alter(draw, p)
		}})
		if err != nil {
			t.Error(err)
		}
		total.Add(result.Stats)
	}
	return total
}

func drawAnyStore(r *rand.Rand, p *Plan) {
	for !p.Store.On {
		drawStore(r, p)
	}
}

func expectReached(t *testing.T, total Stats, wanted ...Mechanism) {
	t.Helper()
	for _, m := range wanted {
		if total.Reached[m] == 0 {
			t.Errorf("no seed has reached %v", m)
		}
	}
}

func TestEvenlySlowDisks(t *testing.T) {
	total := runLiveness(t, 6, func(r *rand.Rand, p *Plan) { p.Liveness.SyncTime = pickMillis(r, 500, 2000) })
	expectReached(t, total, SlowElection)
}

func TestStoreStaysDown(t *testing.T) {
	total := runLiveness(t, 6, func(r *rand.Rand, p *Plan) {
		drawAnyStore(r, p)
		p.Liveness.StoreDown = true
	})
	expectReached(t, total, RestartWithoutStore)
}

func TestSmallDisks(t *testing.T) {
	total := runLiveness(t, 10, func(r *rand.Rand, p *Plan) {
		drawAnyStore(r, p)
		p.Bandwidth, p.LargeSize, p.LogBytes, p.SealBytes = 0, 6<<10, 16<<10, 32<<10
		for !p.Disks.AreSmall() {
			drawSmallDisks(r, p)
		}
	})
	expectReached(t, total, WatermarkEviction, ThinTail, FullDiskRecovery)
}

func TestOnlyAFullSuiteMustReachEveryMechanism(t *testing.T) {
	var total Stats
	for m := range mechanisms {
		total.Reached[m] = 1
	}
	total.Reached[ThinTail] = 0
	if got := total.Unreached(FullSuiteSeeds); len(got) != 1 || got[0] != ThinTail {
		t.Errorf("a full suite lacks %v, want %v", got, ThinTail)
	}
	if got := total.Unreached(FullSuiteSeeds - 1); len(got) > 0 {
		t.Errorf("a shorter suite lacks %v", got)
	}
}
