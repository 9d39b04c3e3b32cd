package sim

import (
	"math/rand/v2"
	"testing"
	"time"
)

// TestInitialMembersWiped wipes initial members during and after bootstrap, in every order.
// TestCluster does so in one seed in six; this test does so early in every seed.
func TestInitialMembersWiped(t *testing.T) {
	seeds := uint64(60)
	if testing.Short() || raceDetector {
		seeds = 25
	}
	var total Stats
	for seed := range seeds {
		draw := rand.New(rand.NewPCG(seed, 1))
		result, err := Run(Config{Seed: seed + 1, Duration: 10 * time.Second, Alter: func(p *Plan) {
			p.Nodes = pick(draw, 3, 3, 5)
			for p.Bootstrap.Faults == 0 {
				drawBootstrap(draw, p)
			}
			p.Bootstrap.Within = min(p.Bootstrap.Within, 5*time.Second)
		}})
		if err != nil {
			t.Errorf("%v", err)
		}
		total.Add(result.Stats)
	}
	t.Log(total.String())
	if total.QuorumLost == 0 || total.QuorumLost == seeds {
		t.Errorf("%d of %d clusters lost a majority of their initial members", total.QuorumLost, seeds)
	}
}
