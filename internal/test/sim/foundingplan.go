package sim

import (
	"math/rand/v2"
	"time"
)

// FoundingPlan is how founders lose their directories, or their power: in any order, while they found the cluster and after it,
// a majority of them too. Each starts again with the list of founders that it always had, and nobody looks after the members.
type FoundingPlan struct {
	Strikes int           // 0: none, and the rest says nothing
	Within  time.Duration // of the beginning
	Starts  time.Duration // in which the founders start
}

// drawFounding draws what concerns the founders, from a source of its own.
func drawFounding(r *rand.Rand, p *Plan) {
	if p.Nodes < 3 || r.IntN(6) > 0 {
		return
	}
	p.Founding = FoundingPlan{
		Strikes: 1 + r.IntN(3*p.Nodes),
		Within:  pickMillis(r, 300, 300, 1000, 5000, 60_000),
		Starts:  pickMillis(r, 100, 100, 1000),
	}
	// What takes the members that are gone to mend, or an operator.
	for _, c := range []Class{Rot, Wipe, PutBack, Members} {
		p.Rate[c] = 0
	}
	p.Store = StorePlan{}
	for c := Tiering; c < classes; c++ {
		p.Rate[c] = 0
	}
}
