package sim

import "math/rand/v2"

// RelayPlan puts the machines of a seed into regions, so that entries and snapshots are relayed under all its faults.
type RelayPlan struct {
	Replicas int  // learners that join in a second region at the beginning; 0: there are no regions
	Spread   bool // one founder stands there, too
}

// drawRelays draws the regions, from a source of its own.
func drawRelays(r *rand.Rand, p *Plan) {
	if p.Nodes != 3 || p.Founding.Strikes > 0 || r.IntN(5) > 0 {
		return
	}
	p.Relays = RelayPlan{Replicas: 2 + r.IntN(2), Spread: r.IntN(3) == 0}
	p.Older = 0 // regions take the newest level
}

// regionOf is where the machine with that id stands.
func (p *Plan) regionOf(id uint64) string {
	switch founders := uint64(p.Nodes); {
	case p.Relays.Replicas == 0:
		return ""
	case id > founders || id == founders && p.Relays.Spread:
		return "far"
	}
	return "home"
}

// addReplicas plans that the learners of the second region join.
func (o *operator) addReplicas() {
	for range o.w.plan.Relays.Replicas {
		o.nextID++
		o.join(o.nextID, true)
	}
}
