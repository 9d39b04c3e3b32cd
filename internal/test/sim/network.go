package sim

import (
	"bytes"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/raft"
)

// frameClass is the type of a frame. Messages and requests share a connection, and bulk data has
// its own.
type frameClass uint8

const (
	messageFrame frameClass = iota + 1
	requestFrame
	bulkFrame
	secretFrame
)

func (c frameClass) String() string {
	return [...]string{"", "message", "request", "bulk", "secret"}[min(c, secretFrame)]
}

// A frame is a payload in flight. Raft messages are encoded when sent and decoded on arrival.
type frame struct {
	class       frameClass
	from, to    uint64
	sender      *replica
	instance    uint64 // of the sender
	incarnation uint32 // of the sender
	payload     []byte
	lane        lane
	begins      time.Duration // when transmission starts, on a link with limited bandwidth
}

// frames holds the frames in flight, indexed by the arg of their delivery event.
type frames struct {
	slots []frame
	free  []int32
}

func (f *frames) add(x frame) int32 {
	if n := len(f.free); n > 0 {
		i := f.free[n-1]
		f.free = f.free[:n-1]
		f.slots[i] = x
		return i
	}
	f.slots = append(f.slots, x)
	return int32(len(f.slots) - 1)
}

func (f *frames) take(i int32) frame {
	x := f.slots[i]
	f.slots[i] = frame{}
	f.free = append(f.free, i)
	return x
}

// A link is one direction between two nodes.
type link struct {
	cut   bool                 // partitioned
	slow  time.Duration        // extra latency
	until [lanes]time.Duration // arrival time of the last in-order frame
	busy  [lanes]time.Duration // end of the current transmission, if bandwidth is limited
}

// A port implements node.Network for one node. Like the real transport, it can send only to two
// kinds of nodes: the peers that this node has set, and running nodes that list this node as a
// peer. A connection lasts as long as both processes, even if the node ID is reassigned. A
// connection to a removed node is closed only when that node's ID is given to a member again.
type port struct {
	r     *replica
	peers []uint64
	links map[uint64]connection
}

// A connection leads to one process.
type connection struct {
	to          *replica
	incarnation uint32
	instance    uint64
}

// SetPeers implements node.Network.
func (p *port) SetPeers(peers []raft.Member) {
	p.peers = p.peers[:0]
	for _, m := range peers {
		p.peers = append(p.peers, m.ID)
		if c, ok := p.links[m.ID]; ok && p.r.node != nil && p.r.node.Admit(m.ID, c.instance) != nil {
			delete(p.links, m.ID)
		}
	}
}

// PeerLevel returns the feature level of a peer's binary, as its transport would report it.
func (p *port) PeerLevel(id uint64) (level uint16, known bool) {
	if _, ok := p.links[id]; !ok {
		return 0, false
	}
	return identity.Level, true
}

// resolvePeer returns the machine that receives frames for a node ID, or nil.
func (p *port) resolvePeer(id uint64) *replica {
	c, ok := p.links[id]
	if !ok || c.to.incarnation != c.incarnation {
		delete(p.links, id)
		if c, ok = p.dial(id); !ok {
			return nil
		}
	}
	if !slices.Contains(p.peers, id) && !slices.Contains(c.to.port.peers, p.r.id) {
		return nil
	}
	return c.to
}

// dial connects to one of the machines with the ID, if each side admits the other.
func (p *port) dial(id uint64) (connection, bool) {
	var found []*replica
	for _, r := range p.r.w.nodes {
		if r.id == id && r.node != nil && r != p.r {
			found = append(found, r)
		}
	}
	if len(found) == 0 || p.r.node == nil {
		return connection{}, false
	}
	to := found[0]
	if len(found) > 1 {
		to = found[p.r.w.rand.IntN(len(found))]
	}
	c := connection{to: to, incarnation: to.incarnation, instance: to.node.Instance()}
	if err := to.node.Admit(p.r.id, p.r.node.Instance()); err != nil {
		p.r.node.Refused(id, err.Error())
		return c, false
	}
	if p.r.node.Admit(id, c.instance) != nil {
		return c, false
	}
	if p.links == nil {
		p.links = make(map[uint64]connection)
	}
	p.links[id] = c
	return c, true
}

// acceptsFrom reports whether a connection from a node is still open. It is closed if that node was
// removed and its ID belongs to a member.
func (p *port) acceptsFrom(from, instance uint64) bool {
	return !slices.Contains(p.peers, from) || p.r.node.Admit(from, instance) == nil
}

// Send implements node.Network.
func (p *port) Send(m raft.Message) {
	w := p.r.w
	if p.r.disk.afterCrash == nil {
		w.raft.checkMessage(w, p.r, &m)
	}
	if to := p.resolvePeer(m.To); to != nil {
		size := 128
		for i := range m.Entries {
			size += 16 + len(m.Entries[i].Data)
		}
		f := frame{class: messageFrame, payload: raft.AppendMessage(make([]byte, 0, size), m)}
		f.lane = f.laneOf(m.Kind)
		w.send(p.r, to, f)
	}
}

// SendRequest implements node.Network.
func (p *port) SendRequest(to uint64, payload []byte) bool {
	target := p.resolvePeer(to)
	if target == nil {
		return false
	}
	f := frame{class: requestFrame, payload: payload}
	f.lane = f.laneOf(0)
	p.r.w.send(p.r, target, f)
	return true
}

// SendSecret sends signing keys, in runs whose members have a secure channel.
func (p *port) SendSecret(to uint64, payload []byte) bool {
	target := p.resolvePeer(to)
	if target == nil || !p.r.w.plan.Private {
		return false
	}
	p.r.w.send(p.r, target, frame{class: secretFrame, lane: messageLane, payload: payload})
	return true
}

// maxBulk is the capacity of a node's queue of bulk frames.
const maxBulk = 64

// SendBulk implements node.Network.
func (p *port) SendBulk(to uint64, payload []byte) bool {
	target := p.resolvePeer(to)
	if target == nil || p.r.bulk >= maxBulk {
		return false
	}
	p.r.w.send(p.r, target, frame{class: bulkFrame, lane: bulkLane, payload: payload})
	return true
}

// send sends a frame and decides whether it is lost or duplicated.
func (w *World) send(from, to *replica, f frame) {
	if from.disk.afterCrash != nil {
		return // the power was cut earlier in this step
	}
	f.from, f.to, f.sender, f.instance, f.incarnation = from.id, to.id, from, from.node.Instance(), from.incarnation
	w.stats.Frames++
	if w.isCut(from, to) {
		w.countFault(Cut)
		return
	}
	if w.faults {
		if w.chance(w.plan.Rate[Loss]) {
			w.countFault(Loss)
			return
		}
		if w.chance(w.plan.Rate[Duplicate]) {
			w.countFault(Duplicate)
			twin := f
			twin.payload = bytes.Clone(f.payload) // the receiver may modify the payload
			w.dispatch(from, to, twin)
		}
	}
	w.dispatch(from, to, f)
}

func (w *World) dispatch(from, to *replica, f frame) {
	l := &w.links[from.index][to.index]
	arrives := w.now + w.plan.Latency/2 + w.upTo(w.plan.Latency) + l.slow + w.transmit(from, to, &f)
	if f.class == bulkFrame {
		from.bulk++
		arrives += time.Duration(len(f.payload)) * 20 // 50 MB/s
	}
	switch {
	case w.faults && w.chance(w.plan.Rate[Reorder]):
		w.countFault(Reorder)
		arrives += w.upTo(20 * w.plan.Latency)
	case w.faults && w.chance(w.plan.Rate[Delay]):
		w.countFault(Delay)
		arrives += w.drawExp(pickMillis(w.rand, 10, 10, 50, 200))
	default: // frames without a fault keep their order, as on a TCP connection
		arrives = max(arrives, l.until[f.lane])
		l.until[f.lane] = arrives
	}
	w.push(event{at: arrives, kind: evDeliver, node: int8(to.index), arg: w.frames.add(f)})
}

// deliver passes a frame to its destination.
func (w *World) deliver(i int32, r *replica) {
	f := w.frames.take(i)
	from := f.sender
	if f.class == bulkFrame && from.id == f.from {
		from.bulk--
	}
	if r.node == nil || f.isUnsent() || r.id != f.to || from.id != f.from || !r.port.acceptsFrom(f.from, f.instance) {
		return // no receiver
	}
	if w.isCut(from, r) {
		w.countFault(Cut)
		return
	}
	w.mixHash(xxhash.Sum64(f.payload), f.from)
	if w.isTracing() {
		w.traceFrame(&f)
	}
	switch f.class {
	case messageFrame:
		m, err := raft.ParseMessage(f.payload)
		if err != nil {
			w.failf("node %d sent node %d a malformed message: %w", f.from, f.to, err)
			return
		}
		r.node.Receive(m)
	case requestFrame:
		r.node.ReceiveRequest(f.from, f.payload)
	case secretFrame:
		r.node.ReceiveSecret(f.from, f.payload)
	case bulkFrame:
		r.node.ReceiveBulk(f.from, f.payload)
		r.scheduleStep(evServe)
		r.scheduleStep(evFetch)
	}
	r.scheduleStep(evTurn)
}

func (w *World) traceFrame(f *frame) {
	if f.class != messageFrame {
		w.trace("%d→%d %s of %d bytes, kind %d", f.from, f.to, f.class, len(f.payload), f.payload[0])
		return
	}
	m, err := raft.ParseMessage(f.payload)
	if err != nil {
		return
	}
	w.trace("%d→%d %s term %d index %d/%d commit %d entries %d reject %t hint %d/%d context %d", f.from, f.to, m.Kind,
		m.Term, m.Index, m.LogTerm, m.Commit, len(m.Entries), m.Reject, m.Hint, m.HintTerm, m.Context)
}
