package node

import "sync/atomic"

// pulse counts the beginnings and the ends of one loop's steps, so it is odd during a step.
type pulse struct{ count atomic.Uint64 }

func (p *pulse) step(work func() (bool, error)) (bool, error) {
	p.count.Add(1)
	defer p.count.Add(1)
	return work()
}

// pulses show whether the three loops that carry a write move.
type pulses struct {
	raft, writer, applier pulse
	installing            atomic.Bool // the apply loop installs a snapshot
}

// Steps returns the loops that are in a step now, each with the number of that step: a loop that keeps its number is stalled. Waits
// that a restart would not shorten are left out: for file descriptors, a snapshot's installation and the object store. It never blocks.
func (n *Node) Steps() map[string]uint64 {
	p := &n.pulses
	if n.descriptors.short.Load() || p.installing.Load() {
		return nil
	}
	steps := make(map[string]uint64)
	for name, loop := range map[string]*pulse{"raft loop": &p.raft, "log writer": &p.writer, "apply loop": &p.applier} {
		if count := loop.count.Load(); count%2 == 1 && !(loop == &p.applier && n.ledger.ApplyMayWait()) {
			steps[name] = count
		}
	}
	return steps
}
