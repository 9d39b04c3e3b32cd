package regional

import (
	"bytes"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/raft"
)

// A link is one direction between two nodes.
type link struct {
	cut  bool
	slow time.Duration
	last time.Duration // arrival time of the last frame
}

func (w *world) setLinks(a, b []*process, now link) {
	for _, x := range a {
		for _, y := range b {
			w.links[x.id][y.id], w.links[y.id][x.id] = now, now
		}
	}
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
	return d + w.upTo(2*timeStep) + w.links[from.id][to.id].slow
}

// deliverAfter delivers to the currently running process after a delay, unless the link is cut
// meanwhile.
func (w *world) deliverAfter(from, to *process, after time.Duration, arrive func()) {
	if l, running := &w.links[from.id][to.id], to.Node; !l.cut && running != nil {
		w.runAfter(after, func() {
			if !l.cut && to.Node == running && !to.paused {
				to.woken = true
				arrive()
			}
		})
	}
}

// A port is the network as seen by one node.
type port struct{ p *process }

func (port) SetPeers([]raft.Member)          {}
func (port) PeerLevel(uint64) (uint16, bool) { return identity.Level, true }

// send delivers a frame in order, within one cluster.
func (n port) send(id uint64, payload []byte, receive func(to *process, from uint64, payload []byte)) bool {
	w, to, payload := n.p.w, n.p.w.all[id-1], bytes.Clone(payload)
	if n.p.Node == nil || to.Node == nil || to.ClusterID() != n.p.ClusterID() {
		return false
	}
	l := &w.links[n.p.id][id]
	l.last = max(l.last, w.now+w.drawDelay(n.p, to))
	w.deliverAfter(n.p, to, l.last-w.now, func() { receive(to, n.p.id, payload) })
	return true
}

func (n port) Send(m raft.Message) {
	n.send(m.To, raft.AppendMessage(nil, m), func(to *process, _ uint64, b []byte) {
		m, err := raft.ParseMessage(b)
		to.w.must(err)
		to.Receive(m)
	})
}

func (n port) SendRequest(to uint64, b []byte) bool { return n.send(to, b, (*process).ReceiveRequest) }
func (n port) SendSecret(to uint64, b []byte) bool  { return n.send(to, b, (*process).ReceiveSecret) }

func (n port) SendBulk(to uint64, b []byte) bool {
	n.p.bulk++
	return n.send(to, b, (*process).ReceiveBulk)
}

// Call spends a round trip on connecting. A node that is down does not respond.
func (n port) Call(id uint64, _ string, payload []byte, done func([]byte)) {
	w, from, to, running := n.p.w, n.p, n.p.w.all[id-1], n.p.Node
	end := func(reply []byte) {
		if running != nil && from.Node == running {
			running = nil
			done(reply)
		}
	}
	w.runAfter(failover.CallTimeout, func() { end(nil) })
	w.deliverAfter(from, to, 2*w.drawDelay(from, to)+w.drawDelay(to, from), func() {
		reply := to.ReceiveCall(payload)
		w.deliverAfter(to, from, w.drawDelay(to, from), func() { end(reply) })
	})
}
