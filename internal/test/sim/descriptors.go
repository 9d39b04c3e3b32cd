package sim

import (
	"math/rand/v2"
	"syscall"
	"time"
)

// shortage is a time in which a machine lacks file descriptors. No node may end for it, or tell of a full disk.
type shortage struct {
	until time.Duration
	share float64 // of the opens that fail; below 1, work gets half done
	err   error
}

// drawDescriptors draws whether descriptors run out, from a source of its own.
func drawDescriptors(r *rand.Rand, p *Plan) {
	if r.IntN(5) < 2 {
		p.Rate[NoFiles] = 0.05 + 0.25*r.Float64()
	}
}

// exhaust begins a shortage.
func (d *disk) exhaust() {
	w := d.w
	w.fault(NoFiles)
	d.shortage = shortage{until: w.now + w.about(3*time.Second), share: pick(w.rand, 1, 0.5, 0.2, 0.1),
		err: pick(w.rand, syscall.EMFILE, syscall.ENFILE)}
	w.tell("%.0f%% of the opens of node %d fail until %v", 100*d.shortage.share, d.r.id, d.shortage.until)
}

func (d *disk) refusesOpen() bool {
	return d.w.faults && d.w.now < d.shortage.until && d.w.chance(d.shortage.share)
}

// awaitDescriptor stands for the pause of a step that waits. Time stands still within a step, so descriptors come free instead.
func (d *disk) awaitDescriptor(error) bool {
	d.w.stats.Waits++
	d.shortage.share = min(d.shortage.share, 0.5)
	return true
}
