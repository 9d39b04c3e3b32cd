package sim

import (
	"math/rand/v2"
	"syscall"
	"time"
)

// A shortage is a period in which a machine lacks file descriptors. It must not cause a node to
// exit or to report a full disk.
type shortage struct {
	until time.Duration
	share float64 // fraction of opens that fail; below 1, work fails partway
	err   error
}

// drawDescriptors decides, from its own random source, whether file descriptors run out.
func drawDescriptors(r *rand.Rand, p *Plan) {
	if r.IntN(5) < 2 {
		p.Rate[NoFiles] = 0.05 + 0.25*r.Float64()
	}
}

// exhaustDescriptors starts a shortage.
func (d *disk) exhaustDescriptors() {
	w := d.w
	w.countFault(NoFiles)
	d.shortage = shortage{until: w.now + w.drawExp(3*time.Second), share: pick(w.rand, 1, 0.5, 0.2, 0.1),
		err: pick(w.rand, syscall.EMFILE, syscall.ENFILE)}
	w.traceFault("%.0f%% of the opens of node %d fail until %v", 100*d.shortage.share, d.r.id, d.shortage.until)
}

func (d *disk) shouldFailOpen() bool {
	return d.w.faults && d.w.now < d.shortage.until && d.w.chance(d.shortage.share)
}

// awaitDescriptor replaces the sleep of a step that waits for a descriptor. Simulated time does not
// advance within a step, so it frees descriptors instead.
func (d *disk) awaitDescriptor(error) bool {
	d.w.stats.Waits++
	d.shortage.share = min(d.shortage.share, 0.5)
	return true
}
