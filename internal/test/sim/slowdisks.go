package sim

import (
	"math/rand/v2"
	"time"
)

// A slowness is a period in which a machine's disk takes long for each write of the log.
type slowness struct {
	until    time.Duration
	syncTime time.Duration // a write ends with the period at the latest
}

// frozen is the syncTime of a disk that completes no write.
const frozen = time.Hour

// drawSlowDisks decides, from its own random source, whether disks stall or become slow.
func drawSlowDisks(r *rand.Rand, p *Plan) {
	if r.IntN(4) == 0 {
		p.Rate[SlowDisk] = 0.02 + 0.08*r.Float64()
	}
}

// slowDownDisks makes the disk of r slow, or sometimes all disks.
func (w *World) slowDownDisks(r *replica) {
	w.countFault(SlowDisk)
	slow := slowness{until: w.now + w.upTo(20*time.Second), syncTime: pick(w.rand, frozen, frozen, 3*time.Second, 200*time.Millisecond)}
	affected := []*replica{r}
	if w.rand.IntN(4) == 0 {
		affected = w.nodes
	}
	for _, x := range affected {
		x.disk.slow = slow
		w.traceFault("the syncs of node %d take %v until %v", x.id, slow.syncTime, slow.until)
	}
}

// drawSyncDelay returns the time that a slowness adds to the next write of the log.
func (d *disk) drawSyncDelay() time.Duration {
	w := d.w
	if !w.faults || w.now >= d.slow.until {
		return 0
	}
	return min(d.slow.syncTime/2+w.upTo(d.slow.syncTime), d.slow.until-w.now)
}
