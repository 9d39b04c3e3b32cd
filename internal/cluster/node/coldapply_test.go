package node_test

import (
	"crypto/sha256"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// newColdCluster bootstraps a cluster whose members have an object store and no block cache.
func newColdCluster(t *testing.T, size int) (*nodetest.Cluster, *node.FakeCold) {
	s := &node.FakeCold{Held: map[string][]byte{}}
	return nodetest.NewCluster(t, size, func(o *node.Options) { o.Ledger.Cold, o.Ledger.BlockCacheBytes = s, -1 }), s
}

// moveToCold seals all entries, moves the segments to the store and evicts the local files.
func moveToCold(c *nodetest.Cluster, s *node.FakeCold) {
	c.T.Helper()
	lead := c.Leader()
	sealed, err := c.AwaitOutcome(c.BeginCommand(lead, ledger.SealNow()))
	if err != nil {
		c.T.Fatal(err)
	}
	c.Until("segments everywhere", func() bool {
		for _, m := range c.Machines {
			if through, err := m.Node.Ledger().Installed(); err != nil || through < sealed.FirstSeq {
				return false
			}
		}
		return true
	})
	for _, g := range lead.Ledger().Untiered() {
		id := tlog.SegmentID(g.FirstSeq, g.LastSeq)
		b, err := vfs.ReadFile(c.Member(lead.ID()).FS, "data/segments/"+id+".seg", 1<<30)
		if err != nil {
			c.T.Fatal(err)
		}
		r, err := segfile.Open(segfile.NewBytesSource(id, b))
		if err != nil {
			c.T.Fatal(err)
		}
		o := manifest.Object{Name: id, Bytes: uint64(len(b)), SHA256: sha256.Sum256(b), MetaOffset: r.MetaOffset()}
		s.Held[id] = b
		if _, err := c.AwaitOutcome(c.BeginCommand(lead, ledger.TieredCommand(g, o).Data)); err != nil {
			c.T.Fatal(err)
		}
	}
	c.AwaitEqualLedgers()
	c.Settle()
	for _, m := range c.Machines {
		for _, g := range m.Node.Ledger().Manifest().Segments {
			if err := m.Node.Ledger().Evict(c.T.Context(), g.ID); err != nil {
				c.T.Fatal(err)
			}
		}
	}
}

// TestPreconditionsOnColdSegments checks that the precondition of a write on a cold key is looked
// up once, by the node that received the write. Applying it does not need the store. If the lookup
// fails, nothing is proposed.
func TestPreconditionsOnColdSegments(t *testing.T) {
	c, s := newColdCluster(t, 3)
	lead, through := c.Leader(), c.Follower()
	a, b := c.MustWrite(lead, "a", "1"), c.MustWrite(lead, "b", "1")
	moveToCold(c, s)
	deadline := c.Now.Add(10 * time.Second)
	// Two writes, through the leader and through a follower, are looked up while the store is up
	// and applied while it is down. A third write conflicts with the first.
	first, second := lead.Driver().Begin(node.IfSeq("a", a.FirstSeq), deadline), through.Driver().Begin(node.IfSeq("b", b.FirstSeq), deadline)
	third := through.Driver().Begin(node.IfSeq("a", a.FirstSeq), deadline)
	s.Down = true
	if _, err := c.AwaitOutcome(first); err != nil {
		t.Fatal(err)
	}
	if _, err := c.AwaitOutcome(second); err != nil {
		t.Fatal(err)
	}
	var failed *ledger.PreconditionError
	if _, err := c.AwaitOutcome(third); !errors.As(err, &failed) || failed.Seq <= b.FirstSeq {
		t.Fatalf("the conflicting write: %v", err)
	}
	c.AwaitEqualLedgers()
	for _, n := range []*node.Node{lead, through} {
		if _, err := c.AwaitOutcome(n.Driver().Begin(node.IfSeq("b", 1), deadline)); !errors.As(err, &failed) {
			t.Fatalf("a precondition on a memtable entry must not need the store: %v", err)
		}
		if _, err := c.Write(n, "c", "an unconditional write"); err != nil {
			t.Fatal(err)
		}
	}
	s.Down = false
	c.MustWrite(lead, "d", "1")
	moveToCold(c, s)
	s.Down = true
	before := c.Leader().Ledger().AppliedIndex()
	for _, n := range []*node.Node{lead, through} {
		var cold *ledger.ColdError
		if _, err := c.AwaitOutcome(n.Driver().Begin(node.IfSeq("d", 1), deadline)); !errors.As(err, &cold) ||
			!errors.Is(err, node.ErrStoreDown) {
			t.Fatalf("write with a failed lookup: %v", err)
		}
	}
	c.Settle()
	if now := c.Leader().Ledger().AppliedIndex(); now != before {
		t.Fatalf("%d entries were proposed", now-before)
	}
	c.AwaitEqualLedgers()
}

// TestStuckApplyRebuildsFromPeer covers a member that cannot apply an entry because an object,
// which the other members no longer need, is corrupt or inaccessible. The member waits until a peer
// has a state past that entry, and then rebuilds from it.
func TestStuckApplyRebuildsFromPeer(t *testing.T) {
	t.Run("corrupt", func(t *testing.T) {
		testStuckApply(t, func(s *node.FakeCold) {
			for name := range s.Held {
				s.Held[name][20] ^= 1
			}
		})
	})
	t.Run("rejected", func(t *testing.T) { testStuckApply(t, func(s *node.FakeCold) { s.DeniesAccess = true }) })
}

func testStuckApply(t *testing.T, breakStore func(*node.FakeCold)) {
	c, s := newColdCluster(t, 3)
	a := c.MustWrite(c.Leader(), "a", "1")
	moveToCold(c, s)
	lead, lagging := c.Leader(), c.Follower()
	id := lagging.ID()
	data, err := command.EncodeWrite(node.IfSeq("a", a.FirstSeq))
	if err != nil {
		t.Fatal(err)
	}
	c.Member(id).Suspended["apply"] = true
	if _, err := c.AwaitOutcome(c.BeginCommand(lead, data)); err != nil {
		t.Fatal(err)
	}
	breakStore(s)
	clear(c.Member(id).Suspended)
	c.Tick(1000)
	if _, corruption := lagging.Ledger().ApplyStuck(); corruption == nil || lagging.Err() != nil ||
		lagging.Driver().Copier().Progress() != "requesting the manifest" {
		t.Fatalf("%v, %v, %q", corruption, lagging.Err(), lagging.Driver().Copier().Progress())
	}
	for i := range 3 {
		c.MustWrite(lead, "b", string(rune('0'+i)))
		if _, err := c.AwaitOutcome(c.BeginCommand(lead, ledger.SealNow())); err != nil {
			t.Fatal(err)
		}
	}
	c.Until("the node fails", func() bool { c.Tick(10); return lagging.Err() != nil })
	if !vfs.IsCorrupt(lagging.Err()) || !lagging.NeedsRebuild() {
		t.Fatal(lagging.Err())
	}
	least := lagging.MinRebuildIndex()
	c.Kill(id)
	c.Restart(id)
	c.Until("the node has rebuilt its state", func() bool {
		n := c.Node(id)
		return n.Err() == nil && n.Status().Ready && n.AppliedIndex() == lead.AppliedIndex()
	})
	if got := c.Node(id).MinRebuildIndex(); got != least || got == 0 {
		t.Errorf("the minimum snapshot index is %d after the restart, want %d", got, least)
	}
}

// TestApplyWaitsForStore checks that a command without precondition lookups, as older logs contain,
// only blocks the apply loop while the store is down. Earlier entries are applied and acknowledged,
// the node does not fail, and later entries are applied in order once the store is back.
func TestApplyWaitsForStore(t *testing.T) {
	c, s := newColdCluster(t, 3)
	a := c.MustWrite(c.Leader(), "a", "1")
	moveToCold(c, s)
	lead := c.Leader()
	data, err := command.EncodeWrite(node.IfSeq("a", a.FirstSeq))
	if err != nil {
		t.Fatal(err)
	}
	s.Down = true
	before, old, after := beginWrite(c, lead, "before"), c.BeginCommand(lead, data), beginWrite(c, lead, "after")
	c.Tick(20)
	if _, err, done := before.p.Outcome(); !done || err != nil {
		t.Fatalf("the earlier write: done=%v, %v", done, err)
	}
	for _, p := range []*node.Pending{old, after.p} {
		if _, err, done := p.Outcome(); done {
			t.Fatalf("the write completed while the store was down: %v", err)
		}
	}
	for _, m := range c.Machines {
		if worked, err := m.Node.Driver().ApplyStep(); worked || !errors.Is(err, node.ErrBlocked) || m.Node.Err() != nil {
			t.Fatalf("node %d: %v, %v, %v", m.ID, worked, err, m.Node.Err())
		}
	}
	s.Down = false
	first, err := c.AwaitOutcome(old)
	if err != nil {
		t.Fatal(err)
	}
	if second, err := c.AwaitOutcome(after.p); err != nil || second.FirstSeq != first.FirstSeq+1 {
		t.Fatalf("entry %d, and then %d, %v", first.FirstSeq, second.FirstSeq, err)
	}
	c.AwaitEqualLedgers()
	if got, err := c.Read(c.Follower(), "a"); err != nil || !strings.HasPrefix(got, "of its time") {
		t.Fatalf("%q, %v", got, err)
	}
}
