package sim

import (
	"math/rand/v2"
	"testing"
	"time"
)

// TestFoundersWiped: founders lose their directories while they found a cluster and after it, in every order. In one out of six
// seeds of TestCluster that happens; here in each, and soon.
func TestFoundersWiped(t *testing.T) {
	seeds := uint64(60)
	if testing.Short() || raceDetector {
		seeds = 10
	}
	var total Stats
	for seed := range seeds {
		draw := rand.New(rand.NewPCG(seed, 1))
		result, err := Run(Config{Seed: seed + 1, Duration: 10 * time.Second, Alter: func(p *Plan) {
			p.Nodes = pick(draw, 3, 3, 5)
			for p.Founding.Strikes == 0 {
				drawFounding(draw, p)
			}
			p.Founding.Within = min(p.Founding.Within, 5*time.Second)
		}})
		if err != nil {
			t.Errorf("%v", err)
		}
		total.Add(result.Stats)
	}
	t.Log(total.String())
	if total.Bereft == 0 || total.Bereft == seeds {
		t.Errorf("%d of %d clusters lost a majority of their founders", total.Bereft, seeds)
	}
}
