package node

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
	"github.com/scribe-ledger/scribe/wal"
)

// A cluster runs several nodes in manual mode on one goroutine. The test controls their clock,
// their network and the order of their steps.
type cluster struct {
	t     *testing.T
	now   time.Time
	nodes []*machine // ordered by ID
	wire  []packet   // packets in flight, in order
	// lost reports whether to drop a packet, and hold whether to keep it in flight for now. Either
	// may be nil.
	lost, hold func(packet) bool
	// reports whether to reject a request as if the connection were full; may be nil
	full    func(packet) bool
	edit    func(packet) packet // modifies a packet in flight; may be nil
	before  func(m *machine, step string)
	seed    uint64
	levels  map[uint64]uint16 // the feature levels that the members have announced
	private bool              // the network supports SendSecret
}

// A machine is a node and the state that survives its restarts.
type machine struct {
	id        uint64
	fsys      *vfs.Mem
	opts      Options
	node      *Node // nil while the node is down
	suspended map[string]bool
	hook      vfs.Hook // a hook for disk operations; may be nil
	down      bool     // it lost power during a step, so its later actions have no effect

	reported *vfs.Space // replaces the disk's true figures; may be nil
}

// A packet is a message, a request or a bulk payload in flight.
type packet struct {
	from, to uint64
	message  raft.Message
	request  []byte
	bulk     []byte
	secret   []byte
}

// testNetwork is one node's view of the network.
type testNetwork struct {
	c    *cluster
	from uint64
	peer []uint64
}

func (w *testNetwork) PeerLevel(id uint64) (level uint16, known bool) {
	level, known = w.c.levels[id]
	return level, known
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
		w.c.t.Fatalf("node %d sent an unparsable message: %v", w.from, err)
	}
	w.c.wire = append(w.c.wire, packet{from: w.from, to: m.To, message: m})
}

func (w *testNetwork) SendRequest(to uint64, payload []byte) bool {
	p := packet{from: w.from, to: to, request: payload}
	if w.c.full != nil && w.c.full(p) {
		return false
	}
	w.c.wire = append(w.c.wire, p)
	return true
}

// SendSecret succeeds only if the test has enabled it.
func (w *testNetwork) SendSecret(to uint64, payload []byte) bool {
	if w.c.private {
		w.c.wire = append(w.c.wire, packet{from: w.from, to: to, secret: payload})
	}
	return w.c.private
}

func (w *testNetwork) SendBulk(to uint64, payload []byte) bool {
	w.c.wire = append(w.c.wire, packet{from: w.from, to: to, bulk: payload})
	return true
}

// newCluster bootstraps a cluster with nodes 1 to size.
func newCluster(t *testing.T, size int, edit func(*Options)) *cluster {
	t.Helper()
	c := &cluster{t: t, now: time.Unix(1_800_000_000, 0)}
	var initial []Founder
	for id := uint64(1); id <= uint64(size); id++ {
		initial = append(initial, Founder{NodeID: id, RaftAddr: raftAddr(id)})
	}
	for _, f := range initial {
		m := c.addMachine(f.NodeID)
		m.opts.Initial = initial
		if edit != nil {
			edit(&m.opts)
		}
		writeAgreement(t, m.fsys, m.opts)
		c.open(m)
	}
	return c
}

func raftAddr(id uint64) string { return fmt.Sprintf("node-%d:9001", id) }
func httpAddr(id uint64) string { return fmt.Sprintf("node-%d:8001", id) }

// addMachine adds a machine without opening its node.
func (c *cluster) addMachine(id uint64) *machine {
	skipIfShort(c.t)
	m := &machine{id: id, fsys: vfs.NewMem(), suspended: make(map[string]bool), opts: Options{Dir: "data", NodeID: id, RaftAddr: raftAddr(id), HTTPAddr: httpAddr(id), Manual: true,
		WAL:    wal.Options{FileBytes: 64 << 10},
		Ledger: ledger.Options{SealBytes: 16 << 10, BlockCacheBytes: 1 << 20}}}
	m.opts.Location.Host = fmt.Sprintf("host-%d:/data:1", id)
	m.opts.Now = func() time.Time { return c.now }
	c.nodes = append(c.nodes, m)
	return m
}

// counterValue returns the value of one of n's counters.
func counterValue(t testing.TB, n *Node, name string) float64 {
	t.Helper()
	families, err := n.opts.Registerer.(*prometheus.Registry).Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		if f.GetName() == name {
			return f.Metric[0].Counter.GetValue()
		}
	}
	t.Fatalf("metric %s not found", name)
	return 0
}

func (c *cluster) open(m *machine) {
	c.t.Helper()
	if err := c.tryOpen(m); err != nil {
		c.t.Fatalf("open node %d: %v", m.id, err)
	}
}

func (c *cluster) tryOpen(m *machine) (err error) {
	c.seed++
	m.opts.FS, m.opts.Network, m.opts.Seed, m.opts.Registerer = m.fsys, &testNetwork{c: c, from: m.id}, c.seed, prometheus.NewRegistry()
	if m.hook != nil {
		m.opts.FS = vfs.NewInject(m.fsys, m.hook)
	}
	if m.reported != nil {
		m.opts.FS = misreportingFS{m.opts.FS, *m.reported}
	}
	m.node, err = Open(m.opts)
	return err
}

func (c *cluster) member(id uint64) *machine {
	for _, m := range c.nodes {
		if m.id == id {
			return m
		}
	}
	c.t.Fatalf("no node %d", id)
	return nil
}

func (c *cluster) node(id uint64) *Node { return c.member(id).node }

// kill simulates a power failure. Unsynced data and the node's packets in flight are lost.
func (c *cluster) kill(id uint64) {
	m := c.member(id)
	m.node = nil
	clear(m.suspended)
	if !m.down { // otherwise the disk was already captured at the time of the failure
		m.fsys = m.fsys.CrashClone(vfs.CrashOptions{Keep: vfs.KeepNone})
	}
	m.down = false
	c.wire = slices.DeleteFunc(c.wire, func(p packet) bool { return p.to == id || p.from == id })
}

// pause stops a node from running any step. After resume, it processes everything that arrived in
// the meantime.
func (c *cluster) pause(id uint64) {
	c.member(id).suspended["tick"] = true
	for _, step := range clusterSteps {
		c.member(id).suspended[step.Name] = true
	}
}

func (c *cluster) resume(id uint64) { clear(c.member(id).suspended) }

func (c *cluster) restart(id uint64) {
	c.t.Helper()
	c.open(c.member(id))
}

// deliver delivers the packets in flight.
func (c *cluster) deliver() (some bool) {
	wire := c.wire
	c.wire = nil
	for _, p := range wire {
		if c.hold != nil && c.hold(p) {
			c.wire = append(c.wire, p)
			continue
		}
		some = true
		if c.edit != nil {
			p = c.edit(p)
		}
		if c.lost == nil || !c.lost(p) {
			c.deliverPacket(p)
		}
	}
	return some
}

// deliverPacket delivers one packet. It copies the payload, so that the packet can be delivered
// again.
func (c *cluster) deliverPacket(p packet) {
	i := slices.IndexFunc(c.nodes, func(m *machine) bool { return m.id == p.to })
	if i < 0 || c.nodes[i].node == nil {
		return
	}
	n := c.nodes[i].node
	switch {
	case p.request != nil:
		n.ReceiveRequest(p.from, slices.Clone(p.request))
	case p.bulk != nil:
		n.ReceiveBulk(p.from, slices.Clone(p.bulk))
	case p.secret != nil:
		n.ReceiveSecret(p.from, slices.Clone(p.secret))
	default:
		n.Receive(p.message)
	}
}

var clusterSteps = AllSteps().Without("scrub").StartingWith("turn", "persist", "apply", "flush", "compact")

// step runs each of a node's steps once, except those in m.suspended.
func (c *cluster) step(m *machine) (worked bool) {
	n := m.node
	for _, s := range clusterSteps {
		if m.suspended[s.Name] || m.node != n {
			continue
		}
		if c.before != nil {
			c.before(m, s.Name)
		}
		did, err := s.Run(n.Driver())
		if m.down {
			c.kill(m.id)
			return true
		}
		if err != nil && !errors.Is(err, ErrBlocked) && m.node.Err() == nil {
			c.t.Fatalf("node %d: %s: %v", m.id, s.Name, err)
		}
		worked = worked || did
	}
	return worked
}

// settle runs all nodes and delivers packets until there is no more work without advancing the
// clock.
func (c *cluster) settle() {
	c.t.Helper()
	for round := 0; ; round++ {
		worked := false
		for _, m := range c.nodes {
			if m.node != nil && c.step(m) {
				worked = true
			}
		}
		if !c.deliver() && !worked {
			return
		}
		if round == 10_000 {
			c.t.Fatal("the cluster does not become idle")
		}
	}
}

// tick advances the clock by the given number of ticks.
func (c *cluster) tick(ticks int) {
	c.t.Helper()
	for range ticks {
		c.now = c.now.Add(100 * time.Millisecond)
		for _, m := range c.nodes {
			if m.node != nil && m.node.Err() == nil && !m.suspended["tick"] {
				if err := m.node.Driver().Tick(); err != nil && m.node.Err() == nil {
					c.t.Fatalf("node %d: tick: %v", m.id, err)
				}
			}
		}
		c.settle()
	}
}

// until advances the clock until a condition holds.
func (c *cluster) until(what string, holds func() bool) {
	c.t.Helper()
	c.settle()
	for range 300 {
		if holds() {
			return
		}
		c.tick(1)
	}
	c.t.Fatalf("timed out waiting for: %s\n%s", what, c)
}

// String returns the status of every node.
func (c *cluster) String() string {
	var b strings.Builder
	for _, m := range c.nodes {
		if m.node == nil {
			fmt.Fprintf(&b, "node %d: down\n", m.id)
			continue
		}
		fmt.Fprintf(&b, "node %d: %+v\n", m.id, m.node.Status())
	}
	return b.String()
}

// leader waits until all running, unpaused nodes follow the same leader among them, and returns it.
func (c *cluster) leader() *Node {
	c.t.Helper()
	var leader *Node
	c.until("a leader", func() bool {
		var id, term uint64
		for _, m := range c.nodes {
			if m.node == nil || m.node.health.removed.Load() || m.suspended["tick"] {
				continue
			}
			st := m.node.raft.core.SoftState()
			if st.Leader == 0 || (term != 0 && (st.Leader != id || st.Term != term)) {
				return false
			}
			id, term = st.Leader, st.Term
		}
		i := slices.IndexFunc(c.nodes, func(m *machine) bool { return m.id == id })
		if i < 0 || c.nodes[i].node == nil || c.nodes[i].suspended["tick"] || c.nodes[i].node.health.removed.Load() {
			return false
		}
		leader = c.nodes[i].node
		return true
	})
	return leader
}

// follower returns a node that is not the leader.
func (c *cluster) follower() *Node {
	c.t.Helper()
	lead := c.leader()
	for _, m := range c.nodes {
		if m.node != nil && m.node != lead && !m.node.health.removed.Load() {
			return m.node
		}
	}
	return nil
}

// write writes through a node and waits for the outcome.
func (c *cluster) write(n *Node, key, value string) (ledger.Receipt, error) {
	c.t.Helper()
	return c.awaitOutcome(n.Driver().Begin(put(key, value), c.now.Add(10*time.Second)))
}

func (c *cluster) awaitOutcome(p *Pending) (ledger.Receipt, error) {
	c.t.Helper()
	c.until("an outcome", func() bool { _, _, done := p.Outcome(); return done })
	r, err, _ := p.Outcome()
	return r, err
}

func (c *cluster) mustWrite(n *Node, key, value string) ledger.Receipt {
	c.t.Helper()
	r, err := c.write(n, key, value)
	if err != nil {
		c.t.Fatalf("write %s through node %d: %v\n%s", key, n.opts.NodeID, err, c)
	}
	return r
}

// read performs a linearizable read through n.
func (c *cluster) read(n *Node, key string) (string, error) {
	c.t.Helper()
	if _, err := c.awaitOutcome(n.Driver().BeginBarrier(c.now.Add(10 * time.Second))); err != nil {
		return "", err
	}
	e, err := n.Ledger().Get([]byte(key), ledger.Selector{})
	if err != nil {
		return "", err
	}
	return string(e.Value), nil
}

// awaitChange waits for the outcome of a change.
func (c *cluster) awaitChange(p *PendingChange) error {
	c.t.Helper()
	c.until("the outcome of the change", func() bool { _, done := p.Outcome(); return done })
	err, _ := p.Outcome()
	return err
}

// awaitEqualLedgers waits until all running nodes have the same ledger.
func (c *cluster) awaitEqualLedgers() {
	c.t.Helper()
	c.until("equal ledgers", func() bool {
		var size uint64
		var root any
		for _, m := range c.nodes {
			if m.node == nil || m.node.health.removed.Load() {
				continue
			}
			s, r := m.node.ledger.Root()
			if root == nil {
				size, root = s, r
			}
			if s != size || r != root {
				return false
			}
		}
		return true
	})
}

// skipIfShort skips a test whose nodes run in one goroutine.
func skipIfShort(t testing.TB) {
	if testing.Short() {
		t.Skip("the short tests are for the race detector, and this test runs in one goroutine")
	}
}
