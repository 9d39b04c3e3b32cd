package node

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

var errStoreDown = errors.New("the store is down")

// fakeCold is a minimal object store that can be made unavailable.
type fakeCold struct {
	held         map[string][]byte
	down         bool
	deniesAccess bool
}

func (s *fakeCold) Open(o manifest.Object, meta io.ReaderAt) (segfile.Source, error) {
	return &fakeColdObject{s, o, meta}, nil
}

func (s *fakeCold) Fetch(_ context.Context, o manifest.Object, off, n uint64) (io.ReadCloser, error) {
	if s.down {
		return nil, errStoreDown
	}
	return io.NopCloser(bytes.NewReader(s.held[o.Name][off : off+n])), nil
}

type fakeColdObject struct {
	s    *fakeCold
	o    manifest.Object
	meta io.ReaderAt
}

func (x *fakeColdObject) Name() string { return "shelf/" + x.o.Name }
func (x *fakeColdObject) Size() int64  { return int64(x.o.Bytes) }

func (x *fakeColdObject) ReadAt(p []byte, off int64) (int, error) {
	if off >= int64(x.o.MetaOffset) {
		return x.meta.ReadAt(p, off-int64(x.o.MetaOffset))
	}
	if x.s.down {
		return 0, errStoreDown
	}
	if x.s.deniesAccess {
		return 0, &objstore.UnavailableError{Object: x.o.Name, Err: objstore.ErrAccessDenied}
	}
	return copy(p, x.s.held[x.o.Name][off:]), nil
}

// newColdCluster bootstraps a cluster whose members have an object store and no block cache.
func newColdCluster(t *testing.T, size int) (*cluster, *fakeCold) {
	s := &fakeCold{held: map[string][]byte{}}
	return newCluster(t, size, func(o *Options) { o.Ledger.Cold, o.Ledger.BlockCacheBytes = s, -1 }), s
}

func (c *cluster) beginCommand(n *Node, data []byte) *Pending {
	p := &Pending{write: newProposal(bytes.Clone(data))}
	if err := n.submitter.enqueue(p.write); err != nil {
		c.t.Fatal(err)
	}
	return p
}

// moveToCold seals all entries, moves the segments to the store and evicts the local files.
func (c *cluster) moveToCold(s *fakeCold) {
	c.t.Helper()
	lead := c.leader()
	sealed, err := c.awaitOutcome(c.beginCommand(lead, ledger.SealNow()))
	if err != nil {
		c.t.Fatal(err)
	}
	c.until("segments everywhere", func() bool {
		for _, m := range c.nodes {
			if through, err := m.node.ledger.Installed(); err != nil || through < sealed.FirstSeq {
				return false
			}
		}
		return true
	})
	for _, g := range lead.ledger.Untiered() {
		id := tlog.SegmentID(g.FirstSeq, g.LastSeq)
		b, err := vfs.ReadFile(c.member(lead.opts.NodeID).fsys, "data/segments/"+id+".seg", 1<<30)
		if err != nil {
			c.t.Fatal(err)
		}
		r, err := segfile.Open(segfile.NewBytesSource(id, b))
		if err != nil {
			c.t.Fatal(err)
		}
		o := manifest.Object{Name: id, Bytes: uint64(len(b)), SHA256: sha256.Sum256(b), MetaOffset: r.MetaOffset()}
		s.held[id] = b
		if _, err := c.awaitOutcome(c.beginCommand(lead, ledger.TieredCommand(g, o).Data)); err != nil {
			c.t.Fatal(err)
		}
	}
	c.awaitEqualLedgers()
	c.settle()
	for _, m := range c.nodes {
		for _, g := range m.node.ledger.Manifest().Segments {
			if err := m.node.ledger.Evict(c.t.Context(), g.ID); err != nil {
				c.t.Fatal(err)
			}
		}
	}
}

func ifSeq(key string, seq uint64) *ledger.Command {
	cmd := put(key, "of its time")
	cmd.Ops[0].Conditions = []ledger.Condition{{Kind: ledger.IfMatch, Seqs: []uint64{seq}}}
	return cmd
}

// TestPreconditionsOnColdSegments checks that the precondition of a write on a cold key is looked
// up once, by the node that received the write. Applying it does not need the store. If the lookup
// fails, nothing is proposed.
func TestPreconditionsOnColdSegments(t *testing.T) {
	c, s := newColdCluster(t, 3)
	lead, through := c.leader(), c.follower()
	a, b := c.mustWrite(lead, "a", "1"), c.mustWrite(lead, "b", "1")
	c.moveToCold(s)
	deadline := c.now.Add(10 * time.Second)
	// Two writes, through the leader and through a follower, are looked up while the store is up
	// and applied while it is down. A third write conflicts with the first.
	first, second := lead.Driver().Begin(ifSeq("a", a.FirstSeq), deadline), through.Driver().Begin(ifSeq("b", b.FirstSeq), deadline)
	third := through.Driver().Begin(ifSeq("a", a.FirstSeq), deadline)
	s.down = true
	if _, err := c.awaitOutcome(first); err != nil {
		t.Fatal(err)
	}
	if _, err := c.awaitOutcome(second); err != nil {
		t.Fatal(err)
	}
	var failed *ledger.PreconditionError
	if _, err := c.awaitOutcome(third); !errors.As(err, &failed) || failed.Seq <= b.FirstSeq {
		t.Fatalf("the conflicting write: %v", err)
	}
	c.awaitEqualLedgers()
	for _, n := range []*Node{lead, through} {
		if _, err := c.awaitOutcome(n.Driver().Begin(ifSeq("b", 1), deadline)); !errors.As(err, &failed) {
			t.Fatalf("a precondition on a memtable entry must not need the store: %v", err)
		}
		if _, err := c.write(n, "c", "an unconditional write"); err != nil {
			t.Fatal(err)
		}
	}
	s.down = false
	c.mustWrite(lead, "d", "1")
	c.moveToCold(s)
	s.down = true
	before := c.leader().ledger.AppliedIndex()
	for _, n := range []*Node{lead, through} {
		var cold *ledger.ColdError
		if _, err := c.awaitOutcome(n.Driver().Begin(ifSeq("d", 1), deadline)); !errors.As(err, &cold) || !errors.Is(err, errStoreDown) {
			t.Fatalf("write with a failed lookup: %v", err)
		}
	}
	c.settle()
	if now := c.leader().ledger.AppliedIndex(); now != before {
		t.Fatalf("%d entries were proposed", now-before)
	}
	c.awaitEqualLedgers()
}

// TestStuckApplyRebuildsFromPeer covers a member that cannot apply an entry because an object,
// which the other members no longer need, is corrupt or inaccessible. The member waits until a peer
// has a state past that entry, and then rebuilds from it.
func TestStuckApplyRebuildsFromPeer(t *testing.T) {
	t.Run("corrupt", func(t *testing.T) {
		testStuckApply(t, func(s *fakeCold) {
			for name := range s.held {
				s.held[name][20] ^= 1
			}
		})
	})
	t.Run("rejected", func(t *testing.T) { testStuckApply(t, func(s *fakeCold) { s.deniesAccess = true }) })
}

func testStuckApply(t *testing.T, breakStore func(*fakeCold)) {
	c, s := newColdCluster(t, 3)
	a := c.mustWrite(c.leader(), "a", "1")
	c.moveToCold(s)
	lead, lagging := c.leader(), c.follower()
	id := lagging.opts.NodeID
	data, err := command.EncodeWrite(ifSeq("a", a.FirstSeq))
	if err != nil {
		t.Fatal(err)
	}
	c.member(id).suspended["apply"] = true
	if _, err := c.awaitOutcome(c.beginCommand(lead, data)); err != nil {
		t.Fatal(err)
	}
	breakStore(s)
	clear(c.member(id).suspended)
	c.tick(1000)
	if _, corruption := lagging.ledger.ApplyStuck(); corruption == nil || lagging.Err() != nil || lagging.copier.Progress() != "requesting the manifest" {
		t.Fatalf("%v, %v, %q", corruption, lagging.Err(), lagging.copier.Progress())
	}
	for i := range 3 {
		c.mustWrite(lead, "b", string(rune('0'+i)))
		if _, err := c.awaitOutcome(c.beginCommand(lead, ledger.SealNow())); err != nil {
			t.Fatal(err)
		}
	}
	c.until("the node fails", func() bool { c.tick(10); return lagging.Err() != nil })
	if !vfs.IsCorrupt(lagging.Err()) || !lagging.NeedsRebuild() {
		t.Fatal(lagging.Err())
	}
	least := lagging.rebuilder.minIndex.Load()
	c.kill(id)
	c.restart(id)
	c.until("the node has rebuilt its state", func() bool {
		n := c.node(id)
		return n.Err() == nil && n.Status().Ready && n.applied.index.Load() == lead.applied.index.Load()
	})
	if got := c.node(id).rebuilder.minIndex.Load(); got != least || got == 0 {
		t.Errorf("the minimum snapshot index is %d after the restart, want %d", got, least)
	}
}

// TestApplyQueueSkipsToSnapshot checks that queued entries are skipped in favor of a snapshot that
// covers them.
func TestApplyQueueSkipsToSnapshot(t *testing.T) {
	entries := func(index uint64) applyBatch { return applyBatch{entries: []raft.Entry{{Index: index}}} }
	a := applyQueue{batches: []applyBatch{entries(1), entries(2)}}
	if a.hasSnapshot() || a.skipToSnapshot() || len(a.batches) != 2 {
		t.Fatalf("no snapshot in batches %+v", a.batches)
	}
	a.push(applyBatch{install: &raft.Snapshot{Index: 7}, entries: []raft.Entry{{Index: 8}}})
	a.push(entries(9))
	if !a.hasSnapshot() || !a.skipToSnapshot() || len(a.batches) != 2 || a.batches[0].install == nil || a.batches[1].entries[0].Index != 9 {
		t.Fatalf("%+v", a.batches)
	}
}

// TestApplyWaitsForStore checks that a command without precondition lookups, as older logs contain,
// only blocks the apply loop while the store is down. Earlier entries are applied and acknowledged,
// the node does not fail, and later entries are applied in order once the store is back.
func TestApplyWaitsForStore(t *testing.T) {
	c, s := newColdCluster(t, 3)
	a := c.mustWrite(c.leader(), "a", "1")
	c.moveToCold(s)
	lead := c.leader()
	data, err := command.EncodeWrite(ifSeq("a", a.FirstSeq))
	if err != nil {
		t.Fatal(err)
	}
	s.down = true
	before, old, after := c.beginWrite(lead, "before"), c.beginCommand(lead, data), c.beginWrite(lead, "after")
	c.tick(20)
	if _, err, done := before.p.Outcome(); !done || err != nil {
		t.Fatalf("the earlier write: done=%v, %v", done, err)
	}
	for _, p := range []*Pending{old, after.p} {
		if _, err, done := p.Outcome(); done {
			t.Fatalf("the write completed while the store was down: %v", err)
		}
	}
	for _, m := range c.nodes {
		if worked, err := m.node.Driver().ApplyStep(); worked || !errors.Is(err, ErrBlocked) || m.node.Err() != nil {
			t.Fatalf("node %d: %v, %v, %v", m.id, worked, err, m.node.Err())
		}
	}
	s.down = false
	first, err := c.awaitOutcome(old)
	if err != nil {
		t.Fatal(err)
	}
	if second, err := c.awaitOutcome(after.p); err != nil || second.FirstSeq != first.FirstSeq+1 {
		t.Fatalf("entry %d, and then %d, %v", first.FirstSeq, second.FirstSeq, err)
	}
	c.awaitEqualLedgers()
	if got, err := c.read(c.follower(), "a"); err != nil || !strings.HasPrefix(got, "of its time") {
		t.Fatalf("%q, %v", got, err)
	}
}
