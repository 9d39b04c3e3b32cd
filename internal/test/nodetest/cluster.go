package nodetest

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/vfs"
)

// A Cluster runs several nodes in manual mode on one goroutine. The test controls their clock,
// their network and the order of their steps.
type Cluster struct {
	T        *testing.T
	Now      time.Time  // the clock of all nodes, which Tick advances
	Machines []*Machine // ordered by ID
	Wire     []Packet   // packets in flight, in order
	Seed     uint64     // the seed of the node that was opened last

	// Lost reports whether to drop a packet, and Hold whether to keep it in flight for now. Either
	// may be nil.
	Lost, Hold func(Packet) bool
	// Full reports whether to reject a request as if the connection were full. It may be nil.
	Full func(Packet) bool
	// Edit modifies a packet in flight. It may be nil.
	Edit func(Packet) Packet
	// Before is called before each step of a node. It may be nil.
	Before func(m *Machine, step string)

	Levels  map[uint64]uint16 // the feature levels that members announce instead of identity.Level
	Private bool              // the network supports SendSecret
}

// A Machine is a node and the state that survives its restarts.
type Machine struct {
	ID        uint64
	FS        *vfs.Mem
	Options   node.Options    // for the next Open
	Node      *node.Node      // nil while the node is down
	Suspended map[string]bool // the steps that do not run, by name; "tick" stops the ticks
	Hook      vfs.Hook        // a hook for disk operations; may be nil
	Down      bool            // it lost power during a step, so its later actions have no effect

	ReportedSpace *vfs.Space // replaces the disk's true figures; may be nil
}

// NewCluster bootstraps a cluster with nodes 1 to size. The function edit, which may be nil,
// modifies each node's options.
func NewCluster(t *testing.T, size int, edit func(*node.Options)) *Cluster {
	t.Helper()
	c := &Cluster{T: t, Now: time.Unix(1_800_000_000, 0)}
	var initial []node.Founder
	for id := uint64(1); id <= uint64(size); id++ {
		initial = append(initial, node.Founder{NodeID: id, RaftAddr: RaftAddr(id)})
	}
	for _, f := range initial {
		m := c.AddMachine(f.NodeID)
		m.Options.Initial = initial
		if edit != nil {
			edit(&m.Options)
		}
		WriteAgreement(t, m.FS, m.Options)
		c.Open(m)
	}
	return c
}

// AddMachine adds a machine without opening its node.
func (c *Cluster) AddMachine(id uint64) *Machine {
	testkit.SkipIfShort(c.T)
	fsys := vfs.NewMem()
	m := &Machine{ID: id, FS: fsys, Options: MemberOptions(fsys, id), Suspended: make(map[string]bool)}
	m.Options.Manual = true
	m.Options.Location.Host = fmt.Sprintf("host-%d:/data:1", id)
	m.Options.Now = func() time.Time { return c.Now }
	c.Machines = append(c.Machines, m)
	return m
}

// CounterValue returns the value of one of n's counters.
func CounterValue(t testing.TB, n *node.Node, name string) float64 {
	t.Helper()
	families, err := n.Driver().Options().Registerer.(*prometheus.Registry).Gather()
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

// Open opens a machine's node, and fails the test if that fails.
func (c *Cluster) Open(m *Machine) {
	c.T.Helper()
	if err := c.TryOpen(m); err != nil {
		c.T.Fatalf("open node %d: %v", m.ID, err)
	}
}

// TryOpen opens a machine's node with a new seed and a new registry.
func (c *Cluster) TryOpen(m *Machine) (err error) {
	c.Seed++
	m.Options.FS, m.Options.Network = m.FS, c.NetworkOf(m.ID)
	m.Options.Seed, m.Options.Registerer = c.Seed, prometheus.NewRegistry()
	if m.Hook != nil {
		m.Options.FS = vfs.NewInject(m.FS, m.Hook)
	}
	if m.ReportedSpace != nil {
		m.Options.FS = misreportingFS{m.Options.FS, *m.ReportedSpace}
	}
	m.Node, err = node.Open(m.Options)
	return err
}

// Member returns the machine of node id.
func (c *Cluster) Member(id uint64) *Machine {
	for _, m := range c.Machines {
		if m.ID == id {
			return m
		}
	}
	c.T.Fatalf("no node %d", id)
	return nil
}

// Node returns node id, or nil while it is down.
func (c *Cluster) Node(id uint64) *node.Node { return c.Member(id).Node }

// Kill simulates a power failure. Unsynced data and the node's packets in flight are lost.
func (c *Cluster) Kill(id uint64) {
	m := c.Member(id)
	m.Node = nil
	clear(m.Suspended)
	if !m.Down { // otherwise the disk was already captured at the time of the failure
		m.FS = m.FS.CrashClone(vfs.CrashOptions{Keep: vfs.KeepNone})
	}
	m.Down = false
	c.Wire = slices.DeleteFunc(c.Wire, func(p Packet) bool { return p.To == id || p.From == id })
}

// Pause stops a node from running any step. After Resume, it processes everything that arrived in
// the meantime.
func (c *Cluster) Pause(id uint64) {
	c.Member(id).Suspended["tick"] = true
	for _, step := range clusterSteps {
		c.Member(id).Suspended[step.Name] = true
	}
}

// Resume lets node id run all of its steps again.
func (c *Cluster) Resume(id uint64) { clear(c.Member(id).Suspended) }

// Restart opens node id again after Kill.
func (c *Cluster) Restart(id uint64) {
	c.T.Helper()
	c.Open(c.Member(id))
}

var clusterSteps = node.AllSteps().Without("scrub").StartingWith("turn", "persist", "apply", "flush", "compact")

// Step runs each of a node's steps once, except those in m.Suspended.
func (c *Cluster) Step(m *Machine) (worked bool) {
	n := m.Node
	for _, s := range clusterSteps {
		if m.Suspended[s.Name] || m.Node != n {
			continue
		}
		if c.Before != nil {
			c.Before(m, s.Name)
		}
		did, err := s.Run(n.Driver())
		if m.Down {
			c.Kill(m.ID)
			return true
		}
		if err != nil && !errors.Is(err, node.ErrBlocked) && m.Node.Err() == nil {
			c.T.Fatalf("node %d: %s: %v", m.ID, s.Name, err)
		}
		worked = worked || did
	}
	return worked
}

// Settle runs all nodes and delivers packets until there is no more work without advancing the
// clock.
func (c *Cluster) Settle() {
	c.T.Helper()
	for round := 0; ; round++ {
		worked := false
		for _, m := range c.Machines {
			if m.Node != nil && c.Step(m) {
				worked = true
			}
		}
		if !c.Deliver() && !worked {
			return
		}
		if round == 10_000 {
			c.T.Fatal("the cluster does not become idle")
		}
	}
}

// Tick advances the clock by the given number of ticks.
func (c *Cluster) Tick(ticks int) {
	c.T.Helper()
	for range ticks {
		c.Now = c.Now.Add(100 * time.Millisecond)
		for _, m := range c.Machines {
			if m.Node != nil && m.Node.Err() == nil && !m.Suspended["tick"] {
				if err := m.Node.Driver().Tick(); err != nil && m.Node.Err() == nil {
					c.T.Fatalf("node %d: tick: %v", m.ID, err)
				}
			}
		}
		c.Settle()
	}
}

// Until advances the clock until a condition holds.
func (c *Cluster) Until(what string, holds func() bool) {
	c.T.Helper()
	c.Settle()
	for range 300 {
		if holds() {
			return
		}
		c.Tick(1)
	}
	c.T.Fatalf("timed out waiting for: %s\n%s", what, c)
}

// String returns the status of every node.
func (c *Cluster) String() string {
	var b strings.Builder
	for _, m := range c.Machines {
		if m.Node == nil {
			fmt.Fprintf(&b, "node %d: down\n", m.ID)
			continue
		}
		fmt.Fprintf(&b, "node %d: %+v\n", m.ID, m.Node.Status())
	}
	return b.String()
}

// Leader waits until all running, unpaused nodes follow the same leader among them, and returns it.
func (c *Cluster) Leader() *node.Node {
	c.T.Helper()
	var leader *node.Node
	c.Until("a leader", func() bool {
		var id, term uint64
		for _, m := range c.Machines {
			if m.Node == nil || m.Node.Driver().IsRemoved() || m.Suspended["tick"] {
				continue
			}
			st, _, _ := m.Node.Driver().QuickProbe()
			if st.Leader == 0 || (term != 0 && (st.Leader != id || st.Term != term)) {
				return false
			}
			id, term = st.Leader, st.Term
		}
		i := slices.IndexFunc(c.Machines, func(m *Machine) bool { return m.ID == id })
		if i < 0 || c.Machines[i].Node == nil || c.Machines[i].Suspended["tick"] || c.Machines[i].Node.Driver().IsRemoved() {
			return false
		}
		leader = c.Machines[i].Node
		return true
	})
	return leader
}

// Follower returns a node that is not the leader.
func (c *Cluster) Follower() *node.Node {
	c.T.Helper()
	lead := c.Leader()
	for _, m := range c.Machines {
		if m.Node != nil && m.Node != lead && !m.Node.Driver().IsRemoved() {
			return m.Node
		}
	}
	return nil
}
