package sim

import "math/rand/v2"

// RelayPlan assigns machines to regions, so that entries and snapshots are relayed under all
// faults.
type RelayPlan struct {
	Replicas int  // learners that join a second region at the start; 0 disables regions
	Spread   bool // one initial member is in the second region too
}

// drawRelays selects the regions from its own random source.
func drawRelays(r *rand.Rand, p *Plan) {
	if p.Nodes != 3 || p.Bootstrap.Faults > 0 || r.IntN(5) > 0 {
		return
	}
	p.Relays = RelayPlan{Replicas: 2 + r.IntN(2), Spread: r.IntN(3) == 0}
}

// regionOf returns the region of the machine with the given ID.
func (p *Plan) regionOf(id uint64) string {
	switch founders := uint64(p.Nodes); {
	case p.Relays.Replicas == 0:
		return ""
	case id > founders || (id == founders && p.Relays.Spread):
		return "far"
	}
	return "home"
}

// addReplicas plans the joins of the second region's learners.
func (o *operator) addReplicas() {
	for range o.w.plan.Relays.Replicas {
		o.nextID++
		o.planJoin(o.nextID, true)
	}
}
