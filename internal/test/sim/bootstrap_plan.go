package sim

import (
	"math/rand/v2"
	"time"
)

// BootstrapPlan describes how initial members lose their directories or their power during and
// after bootstrap. The faults occur in any order and may affect a majority. Each member restarts
// with its original member list, and no operator repairs the membership.
type BootstrapPlan struct {
	Faults int           // number of faults; 0 disables the scenario
	Within time.Duration // period after the start in which the faults occur
	Starts time.Duration // period in which the initial members start
}

// drawBootstrap selects the bootstrap faults from its own random source.
func drawBootstrap(r *rand.Rand, p *Plan) {
	if p.Nodes < 3 || r.IntN(6) > 0 {
		return
	}
	p.Bootstrap = BootstrapPlan{
		Faults: 1 + r.IntN(3*p.Nodes),
		Within: pickMillis(r, 300, 300, 1000, 5000, 60_000),
		Starts: pickMillis(r, 100, 100, 1000),
	}
	// Disable the faults whose repair needs the lost members or an operator.
	for _, c := range []Class{Rot, Wipe, Rollback, Members} {
		p.Rate[c] = 0
	}
	p.Store = StorePlan{}
	for c := Tiering; c < classes; c++ {
		p.Rate[c] = 0
	}
}
