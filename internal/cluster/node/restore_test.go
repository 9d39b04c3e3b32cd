package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/datadir"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// withColdStore gives the nodes an object store, but no tier daemon to fill it.
func withColdStore(store objstore.Store) func(*Options) {
	return func(o *Options) {
		o.Ledger.Cold = tier.NewCold(store, objstore.NewRanges(store, objstore.RangesOptions{Inline: true}))
		o.Ledger.CompactFanIn = -1
	}
}

// upload uploads n's segments and records their objects in the log.
func (c *cluster) upload(n *Node, store objstore.Store) {
	c.t.Helper()
	for _, g := range n.ledger.Untiered() {
		part := ledger.SegmentPart{FirstSeq: g.FirstSeq, LastSeq: g.LastSeq, Root: g.Root, Bytes: g.Bytes}
		f, err := n.ledger.OpenSegment(part)
		if err != nil {
			c.t.Fatal(err)
		}
		src, err := segfile.NewFileSource(f.Name(), f.File)
		if err != nil {
			c.t.Fatal(err)
		}
		table, err := sstable.Open(src, sstable.Options{})
		if err != nil {
			c.t.Fatal(err)
		}
		o, _, err := objstore.NewUploader(store, objstore.UploaderOptions{}).Upload(context.Background(), objstore.SegmentFile{
			SegmentMetadata: objstore.SegmentMetadata{FirstSeq: g.FirstSeq, LastSeq: g.LastSeq, Entries: g.Entries, Root: g.Root,
				MetaOffset: int64(table.MetaOffset())}, Bytes: f, Size: int64(f.Bytes)})
		if err != nil {
			c.t.Fatal(err)
		}
		f.Close()
		w := ledger.TieredCommand(g, manifest.Object{Name: o.Name, Bytes: uint64(o.Bytes), SHA256: o.SHA256, MetaOffset: uint64(o.MetaOffset)})
		if err := n.loop.proposer.propose([]*proposal{{data: w.Data, maintenanceKey: &w.Key}}); err != nil {
			c.t.Fatal(err)
		}
	}
	c.settle()
}

// publication returns n's newest state that can be published.
func (c *cluster) publication(n *Node) archive.Publication {
	c.t.Helper()
	state, _, err := n.ledger.Archive(n.ledger.Candidate())
	if err != nil || state == nil {
		c.t.Fatalf("no state to publish: %v", err)
	}
	text, err := n.ledger.Checkpoint(state.TreeSize)
	if err != nil {
		c.t.Fatal(err)
	}
	return archive.Publication{Identity: archive.Identity{LedgerID: n.LedgerID(), Origin: n.ledger.Origin()}, State: state,
		Checkpoint: []byte(text), Tree: n.ledger, Parallel: 1}
}

func (c *cluster) publish(n *Node, store objstore.Store) error {
	return archive.Publish(context.Background(), store, c.publication(n))
}

// writeSealed writes count entries and waits until every node has them in a segment.
func (c *cluster) writeSealed(n *Node, name string, count int) {
	c.t.Helper()
	for i := range count {
		c.mustWrite(n, fmt.Sprintf("%s/%d", name, i%7), fmt.Sprintf("%s %d", name, i))
	}
	c.sealAll(n)
}

func (c *cluster) sealAll(n *Node) {
	c.t.Helper()
	p := &proposal{data: ledger.SealNow(), done: make(chan outcome, 1)}
	if err := n.submitter.enqueue(p); err != nil {
		c.t.Fatal(err)
	}
	c.until("a seal", func() bool {
		for _, m := range c.nodes {
			if m.node == nil {
				continue
			}
			if through, _ := m.node.ledger.Installed(); through == 0 || len(m.node.ledger.BuiltRoots()) > 0 {
				return false
			}
		}
		return true
	})
	c.tick(3)
}

// newArchivedCluster returns a three-node cluster, its store and its published state.
func newArchivedCluster(t *testing.T) (*cluster, *objstore.Mem, *archive.Published) {
	t.Helper()
	store := objstore.NewMem(objstore.MemOptions{})
	c := newCluster(t, 3, withColdStore(store))
	lead := c.leader()
	for i := range 3 {
		c.writeSealed(lead, fmt.Sprintf("part %d", i), 20)
		if _, err := c.awaitOutcome(lead.Driver().Begin(&ledger.Command{IdempotencyKey: fmt.Sprintf("once %d", i),
			Ops: put("idempotent", fmt.Sprint(i)).Ops}, time.Time{})); err != nil {
			t.Fatal(err)
		}
	}
	c.sealAll(lead)
	c.upload(lead, store)
	p := c.publication(lead)
	if err := archive.Claim(t.Context(), store, p.Identity); err != nil {
		t.Fatal(err)
	}
	if err := archive.Publish(t.Context(), store, p); err != nil {
		t.Fatal(err)
	}
	published, err := archive.Read(t.Context(), store)
	if err != nil {
		t.Fatal(err)
	}
	return c, store, published
}

// newRestoredCluster returns a three-node cluster that is restored from a published state.
func newRestoredCluster(t *testing.T, now time.Time, store objstore.Store, p *archive.Published) *cluster {
	t.Helper()
	c := newCluster(t, 3, func(o *Options) {
		withColdStore(store)(o)
		o.Restore = p
	})
	c.now = now
	return c
}

// TestRestoreCluster restores a cluster that has lost all its disks. Three initial members with the
// same published state form a cluster, which accepts writes, publishes, adds a member, and is
// restored again.
func TestRestoreCluster(t *testing.T) {
	old, store, published := newArchivedCluster(t)
	lead := old.leader()
	want := map[string]string{}
	for i := range 7 {
		for part := range 3 {
			key := fmt.Sprintf("part %d/%d", part, i)
			value, err := old.read(lead, key)
			if err != nil {
				t.Fatal(err)
			}
			want[key] = value
		}
	}
	wasLedger, wasCluster, origin := lead.LedgerID(), lead.ClusterID(), lead.ledger.Origin()
	for round := range 2 {
		c := newRestoredCluster(t, old.now, store, published)
		lead := c.leader()
		if lead.LedgerID() != wasLedger || lead.ClusterID() == wasCluster || lead.ledger.Origin() != origin {
			t.Fatalf("ledger %s in cluster %s, origin %s", lead.LedgerID(), lead.ClusterID(), lead.ledger.Origin())
		}
		for _, m := range c.nodes {
			if m.node.ClusterID() != lead.ClusterID() {
				t.Fatal("the initial members have different cluster IDs")
			}
			if root, err := m.node.ledger.RootAt(published.Checkpoint.Size); err != nil || root != published.Checkpoint.Root {
				t.Fatalf("node %d has root %s, want the published %s: %v", m.id, root, published.Checkpoint.Root, err)
			}
			if st := m.node.Status(); len(st.Members) != 3 || st.Members[0].RaftAddr != raftAddr(1) {
				t.Fatalf("members are %+v", st.Members)
			}
		}
		for key, value := range want {
			if got, err := c.read(c.follower(), key); err != nil || got != value {
				t.Fatalf("%s is %q, was %q: %v", key, got, value, err)
			}
		}
		r, err := c.awaitOutcome(lead.Driver().Begin(&ledger.Command{IdempotencyKey: "once 1", Ops: put("idempotent", "1").Ops}, time.Time{}))
		if err != nil || !r.Replayed || r.FirstSeq >= published.Checkpoint.Size {
			t.Fatalf("replay of a write from before the restore: %+v, %v", r, err)
		}
		c.until("all segments recorded, with objects", func() bool { return len(lead.ledger.RestoreCommands()) == 0 })
		name := fmt.Sprintf("restored %d", round)
		c.writeSealed(lead, name, 20)
		c.awaitEqualLedgers()
		c.upload(lead, store)
		if err := c.publish(lead, store); err != nil {
			t.Fatal(err)
		}
		next, err := archive.Read(t.Context(), store)
		if err != nil || next.Checkpoint.Size <= published.Checkpoint.Size || next.Version <= published.Version {
			t.Fatalf("published state: %+v, %v", next, err)
		}
		want[name+"/3"] = name + " 17"
		// A member joins and another loses power. The log starts at the restored seal point.
		j := c.addMachine(4)
		withColdStore(store)(&j.opts)
		j.opts.Join = &datadir.JoinInfo{ClusterID: lead.ClusterID(), LedgerID: lead.LedgerID()}
		for _, m := range c.nodes[:3] {
			j.opts.Join.Members = append(j.opts.Join.Members, nodeapi.View{NodeID: m.id, RaftAddr: raftAddr(m.id)})
		}
		if err := c.awaitChange(lead.Driver().BeginJoin(nodeapi.JoinRequest{NodeID: 4, RaftAddr: raftAddr(4), HTTPAddr: httpAddr(4)}, time.Time{})); err != nil {
			t.Fatal(err)
		}
		c.open(j)
		c.kill(c.follower().opts.NodeID)
		for _, m := range c.nodes {
			if m.node == nil {
				c.restart(m.id)
			}
		}
		c.awaitEqualLedgers()
		if j.node.ledger.NextSeq() < next.Checkpoint.Size || j.node.LedgerID() != wasLedger {
			t.Fatalf("the member that joined has %d entries of ledger %s", j.node.ledger.NextSeq(), j.node.LedgerID())
		}
		published = next
	}
}

// TestSurvivorConflicts checks that after a restore, a surviving member of the old cluster cannot
// publish, and that the archive stays unchanged.
func TestSurvivorConflicts(t *testing.T) {
	old, store, published := newArchivedCluster(t)
	survivor := old.leader()
	for i := range 10 {
		old.mustWrite(survivor, fmt.Sprintf("unpublished/%d", i), "lost by the restore")
	}
	c := newRestoredCluster(t, old.now, store, published)
	lead := c.leader()
	c.writeSealed(lead, "restored", 30)
	c.upload(lead, store)
	if err := c.publish(lead, store); err != nil {
		t.Fatal(err)
	}
	after, err := archive.Read(t.Context(), store)
	if err != nil {
		t.Fatal(err)
	}
	old.writeSealed(survivor, "more", 60)
	old.upload(survivor, store)
	var conflict *archive.ConflictError
	if err := old.publish(survivor, store); !errors.As(err, &conflict) || conflict.Size != after.Checkpoint.Size {
		t.Fatalf("publish by the survivor: got %v, want a conflict", err)
	}
	if now, err := archive.Read(t.Context(), store); err != nil || now.SHA256 != after.SHA256 {
		t.Fatalf("published state: %+v, %v", now, err)
	}
	c.writeSealed(lead, "again", 10)
	c.upload(lead, store)
	if err := c.publish(lead, store); err != nil {
		t.Fatal(err)
	}
}

// TestDifferentStatesFormDifferentClusters checks that initial members that restore different
// states, or none, get different cluster IDs.
func TestDifferentStatesFormDifferentClusters(t *testing.T) {
	old, store, first := newArchivedCluster(t)
	lead := old.leader()
	old.writeSealed(lead, "more", 10)
	old.upload(lead, store)
	if err := old.publish(lead, store); err != nil {
		t.Fatal(err)
	}
	second, err := archive.Read(t.Context(), store)
	if err != nil {
		t.Fatal(err)
	}
	clusters := map[string]bool{lead.ClusterID(): true}
	for _, p := range []*archive.Published{first, second} {
		c := newRestoredCluster(t, old.now, store, p)
		clusters[c.leader().ClusterID()] = true
	}
	if len(clusters) != 3 {
		t.Fatalf("clusters are %v", clusters)
	}
}

// TestCrashAtEveryStepOfRestore crashes a restoring start at every file system operation. The next
// start must complete or repeat the restore. A start without Options.Restore must complete it or
// reject the directory, and must never create an empty ledger there.
func TestCrashAtEveryStepOfRestore(t *testing.T) {
	_, store, published := newArchivedCluster(t)
	options := func(fsys vfs.FS, restore bool) Options {
		opts := testOptions(fsys)
		withColdStore(store)(&opts)
		opts.Manual = true
		if restore {
			opts.Restore = published
		}
		return opts
	}
	check := func(when string, n *Node) {
		t.Helper()
		defer n.Close()
		if root, err := n.ledger.RootAt(published.Checkpoint.Size); err != nil || root != published.Checkpoint.Root ||
			n.LedgerID() != published.Identity.LedgerID {
			t.Fatalf("%s: ledger %s with %d entries: %v", when, n.LedgerID(), n.ledger.NextSeq(), err)
		}
		p := n.Driver().Begin(put("more", "value"), time.Time{})
		for range 1000 {
			if _, err := AllSteps().Without("compact", "fetch", "serve", "tier", "sign", "backfill", "scrub").Run(n); err != nil {
				t.Fatalf("%s: %v", when, err)
			}
			if _, err, done := p.Outcome(); done {
				if err != nil {
					t.Fatalf("%s: %v", when, err)
				}
				return
			}
		}
		t.Fatalf("%s: the write did not complete", when)
	}
	mem := vfs.NewMem()
	var disks []*vfs.Mem
	keeps := []vfs.Keep{vfs.KeepNone, vfs.KeepAll}
	opts := options(vfs.NewInject(mem, vfs.OnOp(func(vfs.Op) {
		for _, keep := range keeps {
			disks = append(disks, mem.CrashClone(vfs.CrashOptions{Keep: keep}))
		}
	})), true)
	n, err := Open(opts)
	if err != nil {
		t.Fatal(err)
	}
	check("without a crash", n)
	rejected, empty := 0, 0
	for i, disk := range disks {
		when := fmt.Sprintf("crash %d", i)
		n, err := Open(options(disk.CrashClone(vfs.CrashOptions{Keep: vfs.KeepAll}), true))
		if err != nil {
			t.Fatalf("%s: %v", when, err)
		}
		check(when, n)
		untouched := disk.CrashClone(vfs.CrashOptions{Keep: vfs.KeepAll})
		names, _ := untouched.List("data") // the directory may not exist yet
		began := false
		for _, name := range names {
			began = began || name != "LOCK"
		}
		n, err = Open(options(untouched, false))
		var rejection *identity.RefusedError
		switch {
		case errors.As(err, &rejection) && began:
			rejected++
		case err != nil:
			t.Fatalf("%s, without Options.Restore: %v", when, err)
		case !began && n.ledger.NextSeq() == 0: // the restore had written nothing
			empty++
			n.Close()
		default:
			check(when+", without Options.Restore", n)
		}
	}
	if rejected < 10 || empty == len(disks) || len(disks) < 60 {
		t.Errorf("of %d crashes, %d were rejected and %d started empty", len(disks), rejected, empty)
	}
}

// TestRestoreRejected checks that an impossible restore is rejected with a reason, and that the
// directory remains usable for another attempt.
func TestRestoreRejected(t *testing.T) {
	_, store, published := newArchivedCluster(t)
	try := func(edit func(*Options)) error {
		fsys := vfs.NewMem()
		opts := testOptions(fsys)
		withColdStore(store)(&opts)
		opts.Restore, opts.Manual = published, true
		edit(&opts)
		n, err := Open(opts)
		if err != nil {
			return err
		}
		n.Close()
		return nil
	}
	var rejected *identity.RefusedError
	for name, edit := range map[string]func(*Options){
		"no store":       func(o *Options) { o.Ledger.Cold = nil },
		"another origin": func(o *Options) { o.Ledger.Origin = "other" },
		"a join":         func(o *Options) { o.Join = &datadir.JoinInfo{ClusterID: raft.ClusterID{1}.String()} },
	} {
		if err := try(edit); !errors.As(err, &rejected) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if err := try(func(*Options) {}); err != nil {
		t.Error(err)
	}
	// A corrupt object is reported as such, and the next start retries the store.
	fsys := vfs.NewMem()
	opts := testOptions(fsys)
	withColdStore(store)(&opts)
	opts.Restore, opts.Manual = published, true
	name := published.State.Segments[0].Object.Name
	var whole []byte
	store.Tamper(name, func(b []byte) []byte { whole = bytes.Clone(b); b[len(b)-200] ^= 1; return b })
	var corrupt *vfs.CorruptError
	if _, err := Open(opts); !errors.As(err, &corrupt) {
		t.Fatal(err)
	}
	store.Tamper(name, func([]byte) []byte { return whole })
	opts.Restore, opts.Seed = nil, 99
	n, err := Open(opts)
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	if got := n.ledger.NextSeq(); got != published.Checkpoint.Size {
		t.Fatal(got)
	}
}
