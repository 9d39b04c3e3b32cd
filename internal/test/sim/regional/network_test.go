package regional

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/raft"
)

// A link is one direction between two machines.
type link struct {
	cut  bool
	slow time.Duration
	last time.Duration // arrival time of the last frame
}

func (w *world) setLinks(a, b []*process, now link) {
	for _, x := range a {
		for _, y := range b {
			w.links[x.machine][y.machine], w.links[y.machine][x.machine] = now, now
		}
	}
}

func (w *world) isCut(from, to *process) bool {
	return from.side != to.side || w.links[from.machine][to.machine].cut
}

// machineAt returns the machine with a Raft or HTTP address, or nil.
func (w *world) machineAt(addr string) *process {
	for _, p := range w.all {
		if p.raftAddr == addr || p.httpAddr == addr {
			return p
		}
	}
	return nil
}

// resolve returns the machine that an address names in p's network, or nil.
func (p *process) resolve(addr string) *process {
	if i := slices.IndexFunc(p.w.staging.machines, func(to *process) bool { return to.raftAddr == addr }); p.isStaging && i >= 0 {
		return p.w.staging.machines[i]
	}
	return p.w.machineAt(addr)
}

// drawDelay returns a one-way latency. The round trip is 80 ms between us and eu, and 150 ms
// between ap and both. A lost packet arrives one round trip late.
func (w *world) drawDelay(from, to *process) time.Duration {
	d := 40 * time.Millisecond
	switch {
	case from.region == to.region:
		return 0
	case from.region == "ap" || to.region == "ap":
		d = 75 * time.Millisecond
	}
	if w.rand.IntN(200) == 0 {
		d *= 3
	}
	return d + w.upTo(2*w.step) + w.links[from.machine][to.machine].slow
}

// deliverAfter delivers to the currently running process after a delay, unless the link is cut
// meanwhile.
func (w *world) deliverAfter(from, to *process, after time.Duration, arrive func()) {
	if running := to.Node; !w.isCut(from, to) && running != nil {
		w.runAfter(after, func() {
			if !w.isCut(from, to) && to.Node == running && !to.paused {
				to.woken = true
				arrive()
			}
		})
	}
}

// A port is the network as seen by one incarnation of a node. Like package transport, it dials a
// peer at its listed address or else at the address that the peer advertised, and both ends must
// accept the handshake.
type port struct {
	p          *process
	listed     []raft.Member
	advertised map[uint64]*process   // by node ID, the machine that last connected with it
	connected  map[uint64]connection // by node ID
}

// A connection lasts as long as the incarnation at its far end. While the link is cut, it
// accepts frames and loses them.
type connection struct {
	to   *process
	node *node.Node
}

func newPort(p *process) *port {
	return &port{p: p, advertised: map[uint64]*process{}, connected: map[uint64]connection{}}
}

func (n *port) SetPeers(peers []raft.Member) {
	n.listed = peers
	clear(n.connected)
}

func (*port) PeerLevel(uint64) (uint16, bool) { return identity.Level, true }

// dial returns the machine that accepts this node's frames for a node ID, or nil.
func (n *port) dial(id uint64) *process {
	w := n.p.w
	if c, ok := n.connected[id]; ok && c.to.Node == c.node {
		return c.to
	}
	var listed *process
	if i := slices.IndexFunc(n.listed, func(m raft.Member) bool { return m.ID == id }); i >= 0 {
		listed = n.p.resolve(n.listed[i].RaftAddr)
	}
	for _, to := range []*process{listed, n.advertised[id]} {
		if to == nil || to.Node == nil || w.isCut(n.p, to) {
			continue
		}
		if err := n.checkHello(id, to); err != nil {
			n.p.Refused(id, err.Error())
		} else if n.p.Admit(id, to.Instance()) == nil {
			n.connected[id], to.port.advertised[n.p.id] = connection{to, to.Node}, n.p
			return to
		}
	}
	return nil
}

// checkHello returns the reason why a machine rejects this node's connection to a node ID, or nil.
func (n *port) checkHello(id uint64, to *process) error {
	if to.ClusterID() != n.p.ClusterID() || to.id != id {
		return fmt.Errorf("this is node %d of cluster %s", to.id, to.ClusterID())
	}
	return to.Admit(n.p.id, n.p.Instance())
}

// send delivers a frame in order.
func (n *port) send(id uint64, payload []byte, receive func(to *process, from uint64, payload []byte)) bool {
	if n.p.Node == nil {
		return false
	}
	w, from, to, payload := n.p.w, n.p.id, n.dial(id), bytes.Clone(payload)
	if to == nil {
		return false
	}
	l := &w.links[n.p.machine][to.machine]
	l.last = max(l.last, w.now+w.drawDelay(n.p, to))
	w.deliverAfter(n.p, to, l.last-w.now, func() { receive(to, from, payload) })
	return true
}

func (n *port) Send(m raft.Message) {
	n.send(m.To, raft.AppendMessage(nil, m), func(to *process, _ uint64, b []byte) {
		m, err := raft.ParseMessage(b)
		to.w.must(err)
		to.Receive(m)
	})
}

func (n *port) SendRequest(to uint64, b []byte) bool {
	if b[0] == queryKind || b[0] == queryResultKind {
		n.p.w.queries.add(query{n, to, bytes.Clone(b)})
		return true
	}
	return n.send(to, b, (*process).ReceiveRequest)
}

func (n *port) SendSecret(to uint64, b []byte) bool { return n.send(to, b, (*process).ReceiveSecret) }

func (n *port) SendBulk(to uint64, b []byte) bool {
	n.p.bulk++
	return n.send(to, b, (*process).ReceiveBulk)
}

// Call spends a round trip on connecting. A node that is down does not respond.
func (n *port) Call(id uint64, addr string, payload []byte, done func([]byte)) {
	w, from, to, running := n.p.w, n.p, n.p.resolve(addr), n.p.Node
	end := func(reply []byte) {
		if running != nil && from.Node == running {
			running = nil
			done(reply)
		}
	}
	w.runAfter(failover.CallTimeout, func() { end(nil) })
	if to == nil || to.id != id {
		return
	}
	w.deliverAfter(from, to, 2*w.drawDelay(from, to)+w.drawDelay(to, from), func() {
		reply := to.ReceiveCall(payload)
		w.deliverAfter(to, from, w.drawDelay(to, from), func() { end(reply) })
	})
}

// The kinds of the requests with which members query each other. Unlike all others, they are also sent
// by goroutines, whose writes probe the key store.
const queryKind, queryResultKind = 32, 33

type query struct {
	from    *port
	to      uint64
	payload []byte
}

// A queryOutbox holds queries until the world's goroutine sends them.
type queryOutbox struct {
	mu      sync.Mutex
	queries []query
}

func (o *queryOutbox) add(q query) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.queries = append(o.queries, q)
}

func (o *queryOutbox) flush() {
	o.mu.Lock()
	defer o.mu.Unlock()
	slices.SortStableFunc(o.queries, func(a, b query) int { return cmp.Or(a.from.p.machine-b.from.p.machine, cmp.Compare(a.to, b.to)) })
	for _, q := range o.queries {
		if q.from == q.from.p.port {
			q.from.send(q.to, q.payload, (*process).ReceiveRequest)
		}
	}
	o.queries = nil
}
