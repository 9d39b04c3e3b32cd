package sim

import (
	"math/rand/v2"
	"time"
)

// A slowness is a period in which a machine's disk takes long for each write of the log.
type slowness struct {
	until time.Duration
	// The bounds of a sync's duration. A sync ends with the period at the latest.
	shortest, longest time.Duration
}

// frozen is the duration of a sync on a disk that completes none.
const frozen = time.Hour

// newSlowness returns a slowness whose syncs take the given time on average.
func newSlowness(until, mean time.Duration) slowness {
	return slowness{until: until, shortest: mean / 2, longest: mean * 3 / 2}
}

// drawSlowDisks decides, from its own random source, whether disks stall or become slow.
func drawSlowDisks(r *rand.Rand, p *Plan) {
	if r.IntN(4) == 0 {
		p.Rate[SlowDisk] = 0.02 + 0.08*r.Float64()
	}
}

// slowDownDisks makes the disk of r slow, or sometimes all disks.
func (w *World) slowDownDisks(r *replica) {
	w.countFault(SlowDisk)
	slow := newSlowness(w.now+w.upTo(20*time.Second), pick(w.rand, frozen, frozen, 3*time.Second, 200*time.Millisecond))
	affected := []*replica{r}
	if w.rand.IntN(4) == 0 {
		affected = w.nodes
	}
	for _, x := range affected {
		x.disk.slow = slow
		w.traceFault("the syncs of node %d take up to %v until %v", x.id, slow.longest, slow.until)
	}
}

func (d *disk) isSlow() bool { return d.w.now < d.slow.until }

// awaitsSync reports whether the log writer is waiting for a slow disk, and schedules its next step if so.
// A sync covers only what was queued when it began, so a later write waits for up to two syncs.
func (r *replica) awaitsSync() bool {
	w, d := r.w, &r.disk
	if d.syncEnd == 0 && d.isSlow() && r.node.Driver().BeginPersist() {
		d.syncEnd = w.now + d.slow.shortest + w.upTo(d.slow.longest-d.slow.shortest)
	}
	// A repair may have replaced the slowness with a milder one.
	d.syncEnd = min(d.syncEnd, w.now+d.slow.longest)
	if w.now >= d.syncEnd || !d.isSlow() {
		d.syncEnd = 0
		return false
	}
	r.scheduled[evPersist] = true
	w.schedule(min(d.syncEnd-w.now, heartbeat), evPersist, r, 0)
	return true
}
