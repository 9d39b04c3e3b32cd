package sim

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/raft"
)

// Narrow links carry so many bytes a second on each connection. A frame waits there for those before it, so that a large one
// holds up what has no connection of its own.

// lane is a connection of one direction between two nodes.
type lane uint8

const (
	messageLane lane = iota
	entryLane        // appends and large requests; programs that tell no level have none
	bulkLane
	lanes
)

// drawLinks draws how much the links carry, from a source of its own. Values are larger there, and take a part of a second.
func drawLinks(r *rand.Rand, p *Plan) {
	if p.Nodes < 3 || p.Founding.Strikes > 0 || r.IntN(8) > 0 {
		return
	}
	p.Bandwidth = pick(r, int64(200_000), 500_000, 2_000_000)
	p.LargeSize = pick(r, 64<<10, 128<<10)
	p.LogBytes, p.SealBytes = 1<<20, 1<<20
	p.Think = max(p.Think, 50*time.Millisecond)
}

// laneOf says on which connection a frame goes.
func (f *frame) laneOf(kind raft.MessageKind, dated bool) lane {
	switch {
	case f.class == bulkFrame:
		return bulkLane
	case !dated && (f.class == messageFrame && kind.CarriesEntries() || f.class == requestFrame && len(f.payload) >= raft.LargeBytes):
		return entryLane
	}
	return messageLane
}

// transmit returns how long a frame takes to be on its way whole, behind those before it. While a large one is, both sides
// see that it gets on, as the transport tells them.
func (w *World) transmit(from, to *replica, f *frame) time.Duration {
	if w.plan.Bandwidth == 0 || !w.faults {
		return 0
	}
	busy := &w.links[from.index][to.index].busy[f.lane]
	f.begins = max(w.now, *busy)
	*busy = f.begins + time.Duration(int64(len(f.payload))*int64(time.Second)/w.plan.Bandwidth)
	if f.lane == entryLane && len(f.payload) >= raft.LargeBytes {
		for at := f.begins + movingEach; at < *busy; at += movingEach {
			w.at(at-w.now, evMoving, from, int32(to.index))
			w.at(at-w.now, evMoving, to, int32(from.index))
		}
	}
	return *busy - w.now
}

// movingEach is how often a side hears that a large frame gets on.
const movingEach = 100 * time.Millisecond

// moves tells a node that a large frame to or from another gets on, if the connections for messages are there.
func (w *World) moves(r, other *replica) {
	if r.node != nil && other.node != nil && !w.links[r.index][other.index].cut && !w.links[other.index][r.index].cut {
		r.node.Moving(other.id)
		r.soon(evTurn)
	}
}

// unsent says that a frame still waited for its connection when its sender ended: it went with it.
func (f *frame) unsent() bool {
	return f.begins > 0 && f.sender.life != f.life && f.begins > f.sender.endedAt
}

// widen lets what is on narrow links arrive at once, in the order in which it would have.
func (w *World) widen() {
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
		w.add(e)
	}
}
