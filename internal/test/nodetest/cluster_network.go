package nodetest

import (
	"slices"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/raft"
)

// A Packet is a message, a request or a bulk payload in flight.
type Packet struct {
	From, To uint64
	Message  raft.Message
	Request  []byte
	Bulk     []byte
	secret   []byte
}

// testNetwork is one node's view of the network.
type testNetwork struct {
	c    *Cluster
	from uint64
	peer []uint64
}

// NetworkOf returns the network of node id, for a test that opens the node itself.
func (c *Cluster) NetworkOf(id uint64) node.Network { return &testNetwork{c: c, from: id} }

func (w *testNetwork) PeerLevel(id uint64) (level uint16, known bool) {
	if level, ok := w.c.Levels[id]; ok {
		return level, true
	}
	return identity.Level, true
}

func (w *testNetwork) SetPeers(peers []raft.Member) {
	w.peer = w.peer[:0]
	for _, p := range peers {
		w.peer = append(w.peer, p.ID)
	}
}

func (w *testNetwork) Send(m raft.Message) {
	encoded := raft.AppendMessage(nil, m)
	m, err := raft.ParseMessage(encoded)
	if err != nil {
		w.c.T.Fatalf("node %d sent an unparsable message: %v", w.from, err)
	}
	w.c.Wire = append(w.c.Wire, Packet{From: w.from, To: m.To, Message: m})
}

func (w *testNetwork) SendRequest(to uint64, payload []byte) bool {
	p := Packet{From: w.from, To: to, Request: payload}
	if w.c.Full != nil && w.c.Full(p) {
		return false
	}
	w.c.Wire = append(w.c.Wire, p)
	return true
}

// SendSecret succeeds only if the test has enabled it.
func (w *testNetwork) SendSecret(to uint64, payload []byte) bool {
	if w.c.Private {
		w.c.Wire = append(w.c.Wire, Packet{From: w.from, To: to, secret: payload})
	}
	return w.c.Private
}

func (w *testNetwork) SendBulk(to uint64, payload []byte) bool {
	w.c.Wire = append(w.c.Wire, Packet{From: w.from, To: to, Bulk: payload})
	return true
}

// Deliver delivers the packets in flight.
func (c *Cluster) Deliver() (some bool) {
	wire := c.Wire
	c.Wire = nil
	for _, p := range wire {
		if c.Hold != nil && c.Hold(p) {
			c.Wire = append(c.Wire, p)
			continue
		}
		some = true
		if c.Edit != nil {
			p = c.Edit(p)
		}
		if c.Lost == nil || !c.Lost(p) {
			c.DeliverPacket(p)
		}
	}
	return some
}

// DeliverPacket delivers one packet. It copies the payload, so that the packet can be delivered
// again.
func (c *Cluster) DeliverPacket(p Packet) {
	i := slices.IndexFunc(c.Machines, func(m *Machine) bool { return m.ID == p.To })
	if i < 0 || c.Machines[i].Node == nil {
		return
	}
	n := c.Machines[i].Node
	switch {
	case p.Request != nil:
		n.ReceiveRequest(p.From, slices.Clone(p.Request))
	case p.Bulk != nil:
		n.ReceiveBulk(p.From, slices.Clone(p.Bulk))
	case p.secret != nil:
		n.ReceiveSecret(p.From, slices.Clone(p.secret))
	default:
		n.Receive(p.Message)
	}
}
