package sim

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/raft"
)

// On a link with limited bandwidth, each connection carries a fixed number of bytes per second.
// Frames queue, so a large frame delays all others on its connection.

// A lane is a one-way connection between two nodes.
type lane uint8

const (
	messageLane lane = iota
	entryLane        // appends and large requests
	bulkLane
	lanes
)

// drawLinks selects the link bandwidth from its own random source. Such runs use larger values,
// which take a fraction of a second to send.
func drawLinks(r *rand.Rand, p *Plan) {
	if p.Nodes < 3 || p.Bootstrap.Faults > 0 || r.IntN(8) > 0 {
		return
	}
	p.Bandwidth = pick(r, int64(200_000), 500_000, 2_000_000)
	p.LargeSize = pick(r, 64<<10, 128<<10)
	p.LogBytes, p.SealBytes = 1<<20, 1<<20
	p.Think = max(p.Think, 50*time.Millisecond)
}

// laneOf returns the connection that carries a frame.
func (f *frame) laneOf(kind raft.MessageKind) lane {
	switch {
	case f.class == bulkFrame:
		return bulkLane
	case f.class == messageFrame && kind.CarriesEntries(), f.class == requestFrame && len(f.payload) >= raft.LargeBytes:
		return entryLane
	}
	return messageLane
}

// transmit returns the time until a frame is fully sent, including queueing. While a large frame is
// being sent, both sides receive progress notifications, as they do from the real transport.
func (w *World) transmit(from, to *replica, f *frame) time.Duration {
	if w.plan.Bandwidth == 0 || !w.faults {
		return 0
	}
	busy := &w.links[from.index][to.index].busy[f.lane]
	f.begins = max(w.now, *busy)
	*busy = f.begins + time.Duration(int64(len(f.payload))*int64(time.Second)/w.plan.Bandwidth)
	if f.lane == entryLane && len(f.payload) >= raft.LargeBytes {
		for at := f.begins + progressInterval; at < *busy; at += progressInterval {
			w.schedule(at-w.now, evProgress, from, int32(to.index))
			w.schedule(at-w.now, evProgress, to, int32(from.index))
		}
	}
	return *busy - w.now
}

// progressInterval is the interval between progress notifications for a large frame.
const progressInterval = 100 * time.Millisecond

// notifyProgress notifies a node that a large frame to or from a peer is making progress, if their
// message connections are up.
func (w *World) notifyProgress(r, other *replica) {
	if r.node != nil && other.node != nil && !w.isCut(r, other) && !w.isCut(other, r) {
		r.node.Moving(other.id)
		r.scheduleStep(evTurn)
	}
}

// isUnsent reports whether the frame was still queued when its sender exited, and is therefore
// lost.
func (f *frame) isUnsent() bool {
	return f.begins > 0 && f.sender.incarnation != f.incarnation && f.begins > f.sender.endedAt
}

// flushLinks delivers all frames queued on limited links immediately, preserving their order.
func (w *World) flushLinks() {
	if w.plan.Bandwidth == 0 {
		return
	}
	events := w.heap
	w.heap = nil
	slices.SortFunc(events, func(a, b event) int {
		if a.before(&b) {
			return -1
		}
		return 1
	})
	for _, e := range events {
		if e.kind == evDeliver {
			e.at = min(e.at, w.now+w.plan.Latency)
		}
		w.push(e)
	}
}
