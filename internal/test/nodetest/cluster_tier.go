package nodetest

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/storage/thintail"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// A TierCluster is a cluster with one object store, whose faults and clock the test controls. It
// inspects every disk operation to check that no segment file is evicted too early.
type TierCluster struct {
	*Cluster
	Store  *objstore.Mem
	Faults func(objstore.Request) objstore.Fault // may be nil
	// OnRequest is called before and after each store request of a node. It may cut the node's
	// power.
	OnRequest func(m *Machine, r objstore.Request, responded bool)
	Wrote     map[string]string // the acknowledged writes
	// Published holds the objects that the newest published state refers to.
	Published map[string]bool
	Serial    int // the number of the last key that was written
	Removed   int // the number of evicted segment files
}

// ErrPowerCut is the error of disk and store operations on a machine that has lost power.
var ErrPowerCut = errors.New("power failure")

// NewTierCluster bootstraps a cluster whose nodes have a cold tier and do not compact. The
// functions tune and edit, which may be nil, modify each node's options in that order.
func NewTierCluster(t *testing.T, size int, tune func(*tier.Options), edit func(*node.Options)) *TierCluster {
	t.Helper()
	c := &TierCluster{Cluster: &Cluster{T: t, Now: time.Unix(1_800_000_000, 0)}, Wrote: map[string]string{}}
	instant := func(ctx context.Context, _ time.Duration) error { return ctx.Err() }
	c.Store = objstore.NewMem(objstore.MemOptions{PartBytes: 8 << 10, Now: func() time.Time { return c.Now }, Sleep: instant,
		Faults: func(r objstore.Request) objstore.Fault {
			if c.Faults == nil {
				return objstore.Fault{}
			}
			return c.Faults(r)
		}})
	var initial []node.Founder
	for id := uint64(1); id <= uint64(size); id++ {
		initial = append(initial, node.Founder{NodeID: id, RaftAddr: RaftAddr(id)})
	}
	for _, f := range initial {
		m := c.AddMachine(f.NodeID)
		m.Options.Initial = initial
		m.Options.Ledger.CompactFanIn = -1
		store := c.ConnectStore(m, c.Store)
		ranges := objstore.NewRanges(store, objstore.RangesOptions{Inline: true, HedgeShare: -1,
			AheadBytes: -1, Sleep: instant, Now: func() time.Time { return c.Now }, Random: func() float64 { return 0.5 }})
		m.Options.Tier = tierOptions(store, ranges)
		if tune != nil {
			tune(m.Options.Tier)
		}
		if edit != nil {
			edit(&m.Options)
		}
		WriteAgreement(t, m.FS, m.Options)
		m.Hook = func(op vfs.Op) vfs.Decision { return c.inspectOp(m, op) }
		c.Open(m)
	}
	return c
}

// inspectOp inspects a disk operation.
func (c *TierCluster) inspectOp(m *Machine, op vfs.Op) vfs.Decision {
	if m.Down {
		return vfs.Decision{Err: ErrPowerCut}
	}
	if RemovesSegment(op) {
		c.checkRemoval(m, op.Name)
	}
	return vfs.Decision{}
}

// RemovesSegment reports whether op permanently removes a segment file. Quarantining a corrupt file
// does not count.
func RemovesSegment(op vfs.Op) bool {
	return (op.Kind == vfs.OpRemove || op.Kind == vfs.OpRename && path.Dir(op.NewName) != "data/damaged") &&
		path.Dir(op.Name) == "data/segments" && path.Ext(op.Name) == ".seg"
}

// checkRemoval checks the eviction invariant for a file that is about to be removed: the state
// after a power failure at this moment must be enough to read the segment.
func (c *TierCluster) checkRemoval(m *Machine, name string) {
	disk := m.FS.CrashClone(vfs.CrashOptions{Keep: vfs.KeepNone})
	encoded, err := vfs.ReadFile(disk, "data/MANIFEST", 1<<30)
	if err != nil {
		c.T.Fatalf("node %d: %v", m.ID, err)
	}
	state, err := manifest.Decode(encoded)
	if err != nil {
		c.T.Fatalf("node %d: %v", m.ID, err)
	}
	id := strings.TrimSuffix(path.Base(name), ".seg")
	i := slices.IndexFunc(state.Segments, func(g manifest.Segment) bool {
		return tlog.SegmentID(g.FirstSeq, g.LastSeq) == id
	})
	if i < 0 {
		return // the segment was compacted
	}
	c.Removed++
	g := &state.Segments[i]
	if !g.Object.Exists() {
		c.T.Fatalf("node %d: the file of segment %s is being removed, but the durable manifest lists no object", m.ID, id)
	}
	meta, err := vfs.ReadFile(disk, strings.TrimSuffix(name, ".seg")+".meta", 1<<30)
	isWhole := uint64(len(meta)) == g.Object.Bytes-g.Object.MetaOffset
	if err != nil || !isWhole && !isThinTail(disk, strings.TrimSuffix(name, ".seg")+".meta", g.Object) {
		c.T.Fatalf("node %d: the file of segment %s is being removed, but only %d bytes of its meta tail are durable: %v", m.ID, id, len(meta),
			err)
	}
	c.CheckObject(g)
}

// isThinTail reports whether a file is the complete thin tail of an object. A tail can be thinned before
// the segment's file is removed.
func isThinTail(disk vfs.FS, name string, o manifest.Object) bool {
	f, err := disk.Open(name)
	if err != nil {
		return false
	}
	defer f.Close()
	thin, err := thintail.Open(f)
	return err == nil && thin.IsOf(o.Bytes, o.SHA256)
}

// CutPower cuts a node's power in the middle of a step.
func (c *TierCluster) CutPower(m *Machine, keep vfs.Keep) {
	m.FS = m.FS.CrashClone(vfs.CrashOptions{Keep: keep})
	m.Down = true
	c.Wire = slices.DeleteFunc(c.Wire, func(p Packet) bool { return p.To == m.ID || p.From == m.ID })
}

// Fill writes until the given number of new segments is recorded on all nodes.
func (c *TierCluster) Fill(segments int) {
	c.T.Helper()
	lead := c.Leader()
	want := len(lead.Ledger().Recorded()) + segments
	for len(lead.Ledger().Recorded()) < want {
		c.WriteSome(8)
		lead = c.Leader()
	}
	c.Until("segments on all nodes", func() bool {
		return c.OnAllNodes(func(n *node.Node) bool { return len(n.Ledger().Manifest().Segments) >= want })
	})
}

// WriteSome writes the given number of new keys in one batch and remembers them.
func (c *TierCluster) WriteSome(keys int) {
	c.T.Helper()
	var cmd ledger.Command
	for range keys {
		c.Serial++
		key := fmt.Sprintf("key-%05d", c.Serial)
		value := strings.Repeat(fmt.Sprintf("%s-%d ", key, c.Serial), 20)
		cmd.Ops = append(cmd.Ops, ledger.WriteOp{Op: tlog.OpPut, Key: []byte(key), Value: []byte(value)})
	}
	if _, err := c.AwaitOutcome(c.Leader().Driver().Begin(&cmd, c.Now.Add(10*time.Second))); err != nil {
		c.T.Fatalf("write: %v\n%s", err, c)
	}
	for _, op := range cmd.Ops {
		c.Wrote[string(op.Key)] = string(op.Value)
	}
}

// OnAllNodes reports whether a condition holds on every running node.
func (c *TierCluster) OnAllNodes(holds func(*node.Node) bool) bool {
	return !slices.ContainsFunc(c.Machines, func(m *Machine) bool { return m.Node != nil && !holds(m.Node) })
}

// AllUploaded reports whether every recorded segment has an object, on every running node.
func (c *TierCluster) AllUploaded() bool {
	return c.OnAllNodes(func(n *node.Node) bool {
		return !slices.ContainsFunc(n.Ledger().Recorded(), func(r manifest.Recorded) bool { return !r.Object.Exists() })
	})
}

// CheckAll reads every written key on every node, and every recorded object.
func (c *TierCluster) CheckAll() {
	c.T.Helper()
	c.AwaitEqualLedgers()
	for _, m := range c.Machines {
		if m.Node == nil {
			continue
		}
		for key, value := range c.Wrote {
			e, err := m.Node.Ledger().Get([]byte(key), ledger.Selector{})
			if err != nil || string(e.Value) != value {
				c.T.Fatalf("node %d: %s: %v", m.ID, key, err)
			}
		}
	}
	for _, p := range c.Leader().Ledger().Placements() {
		if p.Object.Exists() {
			c.CheckObject(&p.Segment)
		}
	}
}

// ColdCount returns the number of segments that n has evicted.
func (c *TierCluster) ColdCount(n *node.Node) (cold int) {
	for _, p := range n.Ledger().Placements() {
		if p.Cold {
			cold++
		}
	}
	return cold
}

// RunRound runs a tiering round on n.
func (c *TierCluster) RunRound(n *node.Node, evict bool) (nodeapi.TierResult, error) {
	c.T.Helper()
	p := n.Driver().BeginTier(evict, c.Now.Add(time.Minute))
	c.Until("the outcome of a round", func() bool { _, _, done := p.Outcome(); return done })
	r, err, _ := p.Outcome()
	return r, err
}

// NewLaggingTierCluster returns a cluster and a stopped follower that needs a snapshot. All
// segments of the snapshot have objects.
func NewLaggingTierCluster(t *testing.T, size int, tune func(*tier.Options)) (*TierCluster, *Machine) {
	t.Helper()
	c := NewTierCluster(t, size, tune, func(o *node.Options) { o.KeepLogBytes, o.WAL.FileBytes = -1, 16<<10 })
	c.Leader()
	c.Fill(1)
	lag := c.Member(c.Follower().ID())
	last := lag.Node.Driver().LogReader().LastIndex()
	if size == 2 { // the leader has no quorum without the follower, so it is stopped only at the end
		c.Fill(5)
		if _, err := c.RunRound(c.Leader(), false); err != nil {
			t.Fatal(err)
		}
		c.Until("objects", c.AllUploaded)
		c.Kill(lag.ID)
		return c, lag
	}
	c.Kill(lag.ID)
	c.Fill(5)
	if _, err := c.RunRound(c.Leader(), false); err != nil {
		t.Fatal(err)
	}
	c.Until("objects", c.AllUploaded)
	c.Fill(1) // so that the fetched manifest lists the objects
	if _, err := c.RunRound(c.Leader(), false); err != nil {
		t.Fatal(err)
	}
	c.Until("the log is trimmed", func() bool { return c.Leader().Driver().LogReader().FirstIndex() > last+1 })
	return c, lag
}

// RestartAndCatchUp restarts a lagging member, waits for its snapshot, and checks all data.
func (c *TierCluster) RestartAndCatchUp(m *Machine) {
	c.T.Helper()
	c.Restart(m.ID)
	c.Until("the snapshot is installed", func() bool { return CounterValue(c.T, m.Node, "scribe_node_snapshots_installed_total") == 1 })
	c.CheckAll()
}
