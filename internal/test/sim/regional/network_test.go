package regional

import (
	"bytes"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/raft"
)

// line is one direction between two nodes.
type line struct {
	cut  bool
	slow time.Duration
	last time.Duration // when its last frame arrives
}

func (w *world) between(a, b []*process, now line) {
	for _, x := range a {
		for _, y := range b {
			w.lines[x.id][y.id], w.lines[y.id][x.id] = now, now
		}
	}
}

// delay draws the time of one way: us is 80 ms from eu, and ap 150 ms from both. What is lost comes a round trip late.
func (w *world) delay(from, to *process) time.Duration {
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
	return d + w.upTo(2*instant) + w.lines[from.id][to.id].slow
}

// carry has something arrive at the process that runs now, unless the line is cut meanwhile.
func (w *world) carry(from, to *process, after time.Duration, arrive func()) {
	if l, life := &w.lines[from.id][to.id], to.Node; !l.cut && life != nil {
		w.later(after, func() {
			if !l.cut && to.Node == life && !to.paused {
				to.woken = true
				arrive()
			}
		})
	}
}

// port is the network as one node sees it.
type port struct{ p *process }

func (port) SetPeers([]raft.Member)          {}
func (port) PeerLevel(uint64) (uint16, bool) { return identity.Level, true }

// send carries a frame in order, within one cluster.
func (n port) send(id uint64, payload []byte, receive func(to *process, from uint64, payload []byte)) bool {
	w, to, payload := n.p.w, n.p.w.all[id-1], bytes.Clone(payload)
	if n.p.Node == nil || to.Node == nil || to.ClusterID() != n.p.ClusterID() {
		return false
	}
	l := &w.lines[n.p.id][id]
	l.last = max(l.last, w.now+w.delay(n.p, to))
	w.carry(n.p, to, l.last-w.now, func() { receive(to, n.p.id, payload) })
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

// Call takes a round trip for its connection. A node that is down is silent.
func (n port) Call(id uint64, _ string, payload []byte, done func([]byte)) {
	w, from, to, life := n.p.w, n.p, n.p.w.all[id-1], n.p.Node
	end := func(reply []byte) {
		if life != nil && from.Node == life {
			life = nil
			done(reply)
		}
	}
	w.later(failover.CallTimeout, func() { end(nil) })
	w.carry(from, to, 2*w.delay(from, to)+w.delay(to, from), func() {
		reply := to.ReceiveCall(payload)
		w.carry(to, from, w.delay(to, from), func() { end(reply) })
	})
}
