package sim

import (
	"time"

	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
)

// startNemesis schedules the first fault of every enabled class.
func (w *World) startNemesis() {
	for c := Partition; c < endOfNemesisClasses; c++ {
		w.scheduleFault(c)
	}
	w.admin.start(w)
}

// scheduleFault schedules the next fault of a class.
func (w *World) scheduleFault(c Class) {
	if rate := w.plan.Rate[c]; rate > 0 {
		w.schedule(time.Second+w.drawExp(time.Duration(float64(time.Second)/rate)), evNemesis, nil, int32(c))
	}
}

// injectFault injects a fault of class c.
func (w *World) injectFault(c Class) {
	if !w.faults {
		return
	}
	w.scheduleFault(c)
	r := w.pickRunning()
	if leader := w.leader(); leader != nil && w.rand.IntN(3) == 0 {
		r = leader
	}
	if r == nil {
		return
	}
	switch c {
	case Partition:
		w.partition(r)
	case SlowLink:
		w.slowLink(r)
	case Pause:
		w.countFault(Pause)
		// A pause is never shortened, because the node's events are already deferred until its end.
		r.pausedUntil = max(r.pausedUntil, w.now+w.drawExp(pickMillis(w.rand, 100, 1000, 4000)))
		w.traceFault("node %d pauses until %v", r.id, r.pausedUntil)
	case Crash:
		keep := pick(w.rand, vfs.KeepNone, vfs.KeepRandom, vfs.KeepRandom, vfs.KeepAll)
		if w.rand.IntN(2) == 0 { // in the middle of a step; counted when it triggers
			r.disk.fail = fault{kind: cutPower, after: w.rand.IntN(12), keep: keep}
			return
		}
		w.countFault(Crash)
		w.traceFault("node %d loses power, keep %d", r.id, keep)
		r.crash(keep)
		w.schedule(w.drawDowntime(), evStart, r, 0)
		if w.rand.IntN(8) == 0 { // crash all nodes, so that acknowledged writes survive only on disk
			for _, x := range w.nodes {
				if x.node != nil {
					w.countFault(Crash)
					x.crash(keep)
					w.schedule(w.drawDowntime(), evStart, x, 0)
				}
			}
		}
	case Restart:
		w.countFault(Restart)
		w.traceFault("node %d restarts", r.id)
		r.stop()
		w.schedule(w.drawDowntime(), evStart, r, 0)
	case DiskError:
		// counted when it triggers
		r.disk.fail = fault{kind: pick(w.rand, failSync, failCall), after: w.rand.IntN(6)}
	case FullDisk:
		w.countFault(FullDisk)
		w.traceFault("the disk of node %d is full", r.id)
		r.disk.fill()
		w.runAfter(w.drawExp(2*time.Second), func() {
			if w.faults { // Otherwise the liveness phase decides.
				r.disk.releaseSpace()
			}
		})
	case NoFiles:
		r.disk.exhaustDescriptors()
	case SlowDisk:
		w.slowDownDisks(r)
	case Rot:
		w.injectBitRot(r)
	case BadSector:
		w.injectBadSector(r)
	case Wipe:
		w.admin.wipe(r)
	case Rollback:
		w.admin.rollBackDisk(r)
	case ClockJump:
		w.jumpClock(r)
	case Members:
		w.admin.changeMembership()
	case Transfer:
		w.admin.transferLeadership()
	default:
		w.bucket.injectFault(c, r)
	}
}

// drawDowntime returns a random time for a machine to stay down.
func (w *World) drawDowntime() time.Duration {
	return w.drawExp(pickMillis(w.rand, 20, 200, 1000, 4000))
}

// pickRunning returns a random running machine, or nil.
func (w *World) pickRunning() *replica {
	n := 0
	for _, r := range w.nodes {
		if r.node != nil {
			n++
		}
	}
	if n == 0 {
		return nil
	}
	k := w.rand.IntN(n)
	for _, r := range w.nodes {
		if r.node != nil {
			if k == 0 {
				return r
			}
			k--
		}
	}
	return nil
}

// leader returns a machine whose node considers itself the leader, or nil.
func (w *World) leader() *replica {
	for _, r := range w.nodes {
		if r.node != nil {
			if soft, _, _ := r.node.Driver().QuickProbe(); soft.Role == raft.Leader {
				return r
			}
		}
	}
	return nil
}

// mostAdvanced returns the machine whose node has applied the most entries, or nil.
func (w *World) mostAdvanced() (most *replica) {
	for _, r := range w.nodes {
		if r.node == nil {
			continue
		}
		if _, _, rebuilding := r.node.Driver().QuickProbe(); rebuilding {
			continue
		}
		if most == nil || r.node.Ledger().NextSeq() > most.node.Ledger().NextSeq() {
			most = r
		}
	}
	return most
}

// traceFault writes an action of the nemesis to the trace.
func (w *World) traceFault(format string, args ...any) {
	if w.isTracing() {
		w.trace("nemesis: "+format, args...)
	}
}

// runAfter schedules do to run after a delay, regardless of node restarts.
func (w *World) runAfter(after time.Duration, do func()) {
	w.deferred = append(w.deferred, do)
	w.schedule(after, evLater, nil, int32(len(w.deferred)-1))
}

// partition cuts some nodes off from the others, in one or both directions, once or repeatedly.
func (w *World) partition(r *replica) {
	var side [maxReplicas]bool
	switch w.rand.IntN(3) {
	case 0: // one node
		side[r.index] = true
	default: // any split
		for i := range w.nodes {
			side[i] = w.rand.IntN(2) == 0
		}
	}
	if !w.splitsCluster(side) {
		return
	}
	w.countFault(Partition)
	oneWay := w.rand.IntN(3) == 0
	lasts := w.drawExp(pickMillis(w.rand, 500, 3000, 8000))
	flaps := w.rand.IntN(3) == 0
	w.traceFault("partition of %v for %v, one way %t, flapping %t", side[:len(w.nodes)], lasts, oneWay, flaps)
	w.setPartition(side, oneWay, true)
	until := w.now + lasts
	if !flaps {
		w.runAfter(lasts, func() { w.setPartition(side, oneWay, false) })
		return
	}
	var flap func(cut bool)
	flap = func(cut bool) {
		w.setPartition(side, oneWay, cut)
		if w.now < until && w.faults {
			w.runAfter(w.drawExp(300*time.Millisecond), func() { flap(!cut) })
		} else {
			w.setPartition(side, oneWay, false)
		}
	}
	w.runAfter(w.drawExp(300*time.Millisecond), func() { flap(false) })
}

// splitsCluster reports whether both sides contain a machine that is in use.
func (w *World) splitsCluster(side [maxReplicas]bool) bool {
	var found [2]bool
	for i, r := range w.nodes {
		if r.id != 0 && side[i] {
			found[0] = true
		} else if r.id != 0 {
			found[1] = true
		}
	}
	return found[0] && found[1]
}

// setPartition cuts or restores the links between the two sides. Partitions may overlap; the first
// to end restores all links that it cut.
func (w *World) setPartition(side [maxReplicas]bool, oneWay, cut bool) {
	for i := range maxReplicas {
		for j := range maxReplicas {
			if side[i] && !side[j] {
				w.links[i][j].cut = cut
				if !oneWay {
					w.links[j][i].cut = cut
				}
			}
		}
	}
}

func (w *World) slowLink(r *replica) {
	to := w.nodes[w.rand.IntN(len(w.nodes))]
	if to == r {
		return
	}
	w.countFault(SlowLink)
	l := &w.links[r.index][to.index]
	l.slow = w.drawExp(pickMillis(w.rand, 20, 100, 400))
	w.runAfter(w.drawExp(5*time.Second), func() { l.slow = 0 })
}

// injectBitRot flips a bit of a segment file. Only one machine has bit rot at a time, so the other
// copies are intact.
func (w *World) injectBitRot(r *replica) {
	if r.observed.rebuilding {
		return // files already verified would be considered intact when the rebuild ends
	}
	for _, x := range w.nodes {
		if x.hasBitRot && x != r {
			return
		}
	}
	files := r.disk.listSegments()
	if len(files) == 0 || w.countVoters() < 3 || w.bucket.hasCorruptObject() {
		return
	}
	name := files[w.rand.IntN(len(files))]
	if r.disk.flipBit(name) {
		w.countFault(Rot)
		w.traceFault("a bit of %s of node %d flips", name, r.id)
		r.hasBitRot = true
	}
}
