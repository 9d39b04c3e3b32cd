package sim

import (
	"math/rand/v2"
	"testing"
	"time"
)

// TestLimitedBandwidth checks that large values, each taking a large fraction of a second to send,
// cause no leader change.
func TestLimitedBandwidth(t *testing.T) {
	for seed := range uint64(6) {
		draw := rand.New(rand.NewPCG(seed, 2))
		result, err := Run(Config{Seed: seed + 1, Duration: 10 * time.Second, Alter: func(p *Plan) {
			p.Bootstrap, p.Store, p.Rate = BootstrapPlan{}, StorePlan{}, [classes]float64{}
			p.Nodes, p.LargeSize, p.Bandwidth = 3, 0, 0
			p.Election = 5 // a frame just below raft.LargeBytes delays heartbeats by a third of a second
			for p.Bandwidth == 0 {
				drawLinks(draw, p)
			}
		}})
		s := result.Stats
		if err != nil || s.Elections != 1 || s.Operations[opDone] < 50 {
			t.Errorf("seed %d, %d bytes per second: %d elections, %d operations completed, %v", seed+1, result.Plan.Bandwidth,
				s.Elections, s.Operations[opDone], err)
		}
	}
}
