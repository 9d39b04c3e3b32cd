package node_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/datadir"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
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
func withColdStore(store objstore.Store) func(*node.Options) {
	return func(o *node.Options) {
		o.Ledger.Cold = tier.NewCold(store, objstore.NewRanges(store, objstore.RangesOptions{Inline: true}))
		o.Ledger.CompactFanIn = -1
	}
}

// upload uploads n's segments and records their objects in the log.
func upload(c *nodetest.Cluster, n *node.Node, store objstore.Store) {
	c.T.Helper()
	for _, g := range n.Ledger().Untiered() {
		part := ledger.SegmentPart{FirstSeq: g.FirstSeq, LastSeq: g.LastSeq, Root: g.Root, Bytes: g.Bytes}
		f, err := n.Ledger().OpenSegment(part)
		if err != nil {
			c.T.Fatal(err)
		}
		src, err := segfile.NewFileSource(f.Name(), f.File)
		if err != nil {
			c.T.Fatal(err)
		}
		table, err := sstable.Open(src, sstable.Options{})
		if err != nil {
			c.T.Fatal(err)
		}
		o, _, err := objstore.NewUploader(store, objstore.UploaderOptions{}).Upload(context.Background(), objstore.SegmentFile{
			SegmentMetadata: objstore.SegmentMetadata{FirstSeq: g.FirstSeq, LastSeq: g.LastSeq, Entries: g.Entries, Root: g.Root,
				MetaOffset: int64(table.MetaOffset())}, Bytes: f, Size: int64(f.Bytes)})
		if err != nil {
			c.T.Fatal(err)
		}
		f.Close()
		w := ledger.TieredCommand(g, manifest.Object{Name: o.Name, Bytes: uint64(o.Bytes), SHA256: o.SHA256, MetaOffset: uint64(o.MetaOffset)})
		if err := n.ProposeMaintenance(w); err != nil {
			c.T.Fatal(err)
		}
	}
	c.Settle()
}

// publication returns n's newest state that can be published.
func publication(c *nodetest.Cluster, n *node.Node) archive.Publication {
	c.T.Helper()
	state, _, err := n.Ledger().Archive(n.Ledger().Candidate())
	if err != nil || state == nil {
		c.T.Fatalf("no state to publish: %v", err)
	}
	text, err := n.Ledger().Checkpoint(state.TreeSize)
	if err != nil {
		c.T.Fatal(err)
	}
	return archive.Publication{Identity: archive.Identity{LedgerID: n.LedgerID(), Origin: n.Ledger().Origin()}, State: state,
		Checkpoint: []byte(text), Tree: n.Ledger(), Parallel: 1}
}

func publish(c *nodetest.Cluster, n *node.Node, store objstore.Store) error {
	return archive.Publish(context.Background(), store, publication(c, n))
}

// writeSealed writes count entries and waits until every node has them in a segment.
func writeSealed(c *nodetest.Cluster, n *node.Node, name string, count int) {
	c.T.Helper()
	for i := range count {
		c.MustWrite(n, fmt.Sprintf("%s/%d", name, i%7), fmt.Sprintf("%s %d", name, i))
	}
	c.SealAll(n)
}

// newArchivedCluster returns a three-node cluster, its store and its published state.
func newArchivedCluster(t *testing.T) (*nodetest.Cluster, *objstore.Mem, *archive.Published) {
	t.Helper()
	store := objstore.NewMem(objstore.MemOptions{})
	c := nodetest.NewCluster(t, 3, withColdStore(store))
	lead := c.Leader()
	for i := range 3 {
		writeSealed(c, lead, fmt.Sprintf("part %d", i), 20)
		if _, err := c.AwaitOutcome(lead.Driver().Begin(&ledger.Command{IdempotencyKey: fmt.Sprintf("once %d", i),
			Ops: nodetest.Put("idempotent", fmt.Sprint(i)).Ops}, time.Time{})); err != nil {
			t.Fatal(err)
		}
	}
	c.SealAll(lead)
	upload(c, lead, store)
	p := publication(c, lead)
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
func newRestoredCluster(t *testing.T, now time.Time, store objstore.Store, p *archive.Published) *nodetest.Cluster {
	t.Helper()
	c := nodetest.NewCluster(t, 3, func(o *node.Options) {
		withColdStore(store)(o)
		o.Restore = p
	})
	c.Now = now
	return c
}

// TestRestoreCluster restores a cluster that has lost all its disks. Three initial members with the
// same published state form a cluster, which accepts writes, publishes, adds a member, and is
// restored again.
func TestRestoreCluster(t *testing.T) {
	old, store, published := newArchivedCluster(t)
	lead := old.Leader()
	want := map[string]string{}
	for i := range 7 {
		for part := range 3 {
			key := fmt.Sprintf("part %d/%d", part, i)
			value, err := old.Read(lead, key)
			if err != nil {
				t.Fatal(err)
			}
			want[key] = value
		}
	}
	wasLedger, wasCluster, origin := lead.LedgerID(), lead.ClusterID(), lead.Ledger().Origin()
	for round := range 2 {
		c := newRestoredCluster(t, old.Now, store, published)
		lead := c.Leader()
		if lead.LedgerID() != wasLedger || lead.ClusterID() == wasCluster || lead.Ledger().Origin() != origin {
			t.Fatalf("ledger %s in cluster %s, origin %s", lead.LedgerID(), lead.ClusterID(), lead.Ledger().Origin())
		}
		for _, m := range c.Machines {
			if m.Node.ClusterID() != lead.ClusterID() {
				t.Fatal("the initial members have different cluster IDs")
			}
			if root, err := m.Node.Ledger().RootAt(published.Checkpoint.Size); err != nil || root != published.Checkpoint.Root {
				t.Fatalf("node %d has root %s, want the published %s: %v", m.ID, root, published.Checkpoint.Root, err)
			}
			if st := m.Node.Status(); len(st.Members) != 3 || st.Members[0].RaftAddr != nodetest.RaftAddr(1) {
				t.Fatalf("members are %+v", st.Members)
			}
		}
		for key, value := range want {
			if got, err := c.Read(c.Follower(), key); err != nil || got != value {
				t.Fatalf("%s is %q, was %q: %v", key, got, value, err)
			}
		}
		r, err := c.AwaitOutcome(lead.Driver().Begin(&ledger.Command{IdempotencyKey: "once 1",
			Ops: nodetest.Put("idempotent", "1").Ops}, time.Time{}))
		if err != nil || !r.Replayed || r.FirstSeq >= published.Checkpoint.Size {
			t.Fatalf("replay of a write from before the restore: %+v, %v", r, err)
		}
		c.Until("all segments recorded, with objects", func() bool { return len(lead.Ledger().RestoreCommands()) == 0 })
		name := fmt.Sprintf("restored %d", round)
		writeSealed(c, lead, name, 20)
		c.AwaitEqualLedgers()
		upload(c, lead, store)
		if err := publish(c, lead, store); err != nil {
			t.Fatal(err)
		}
		next, err := archive.Read(t.Context(), store)
		if err != nil || next.Checkpoint.Size <= published.Checkpoint.Size || next.Version <= published.Version {
			t.Fatalf("published state: %+v, %v", next, err)
		}
		want[name+"/3"] = name + " 17"
		// A member joins and another loses power. The log starts at the restored seal point.
		j := c.AddMachine(4)
		withColdStore(store)(&j.Options)
		j.Options.Join = &datadir.JoinInfo{ClusterID: lead.ClusterID(), LedgerID: lead.LedgerID()}
		for _, m := range c.Machines[:3] {
			j.Options.Join.Members = append(j.Options.Join.Members, nodeapi.View{NodeID: m.ID, RaftAddr: nodetest.RaftAddr(m.ID)})
		}
		if err := c.AwaitChange(lead.Driver().BeginJoin(nodeapi.JoinRequest{NodeID: 4, RaftAddr: nodetest.RaftAddr(4),
			HTTPAddr: nodetest.HTTPAddr(4)}, time.Time{})); err != nil {
			t.Fatal(err)
		}
		c.Open(j)
		c.Kill(c.Follower().ID())
		for _, m := range c.Machines {
			if m.Node == nil {
				c.Restart(m.ID)
			}
		}
		c.AwaitEqualLedgers()
		if j.Node.Ledger().NextSeq() < next.Checkpoint.Size || j.Node.LedgerID() != wasLedger {
			t.Fatalf("the member that joined has %d entries of ledger %s", j.Node.Ledger().NextSeq(), j.Node.LedgerID())
		}
		published = next
	}
}

// TestSurvivorConflicts checks that after a restore, a surviving member of the old cluster cannot
// publish, and that the archive stays unchanged.
func TestSurvivorConflicts(t *testing.T) {
	old, store, published := newArchivedCluster(t)
	survivor := old.Leader()
	for i := range 10 {
		old.MustWrite(survivor, fmt.Sprintf("unpublished/%d", i), "lost by the restore")
	}
	c := newRestoredCluster(t, old.Now, store, published)
	lead := c.Leader()
	writeSealed(c, lead, "restored", 30)
	upload(c, lead, store)
	if err := publish(c, lead, store); err != nil {
		t.Fatal(err)
	}
	after, err := archive.Read(t.Context(), store)
	if err != nil {
		t.Fatal(err)
	}
	writeSealed(old, survivor, "more", 60)
	upload(old, survivor, store)
	var conflict *archive.ConflictError
	if err := publish(old, survivor, store); !errors.As(err, &conflict) || conflict.Size != after.Checkpoint.Size {
		t.Fatalf("publish by the survivor: got %v, want a conflict", err)
	}
	if now, err := archive.Read(t.Context(), store); err != nil || now.SHA256 != after.SHA256 {
		t.Fatalf("published state: %+v, %v", now, err)
	}
	writeSealed(c, lead, "again", 10)
	upload(c, lead, store)
	if err := publish(c, lead, store); err != nil {
		t.Fatal(err)
	}
}

// TestDifferentStatesFormDifferentClusters checks that initial members that restore different
// states, or none, get different cluster IDs.
func TestDifferentStatesFormDifferentClusters(t *testing.T) {
	old, store, first := newArchivedCluster(t)
	lead := old.Leader()
	writeSealed(old, lead, "more", 10)
	upload(old, lead, store)
	if err := publish(old, lead, store); err != nil {
		t.Fatal(err)
	}
	second, err := archive.Read(t.Context(), store)
	if err != nil {
		t.Fatal(err)
	}
	clusters := map[string]bool{lead.ClusterID(): true}
	for _, p := range []*archive.Published{first, second} {
		c := newRestoredCluster(t, old.Now, store, p)
		clusters[c.Leader().ClusterID()] = true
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
	options := func(fsys vfs.FS, restore bool) node.Options {
		opts := node.SmallOptions(fsys)
		withColdStore(store)(&opts)
		opts.Manual = true
		if restore {
			opts.Restore = published
		}
		return opts
	}
	check := func(when string, n *node.Node) {
		t.Helper()
		defer n.Close()
		if root, err := n.Ledger().RootAt(published.Checkpoint.Size); err != nil || root != published.Checkpoint.Root ||
			n.LedgerID() != published.Identity.LedgerID {
			t.Fatalf("%s: ledger %s with %d entries: %v", when, n.LedgerID(), n.Ledger().NextSeq(), err)
		}
		p := n.Driver().Begin(nodetest.Put("more", "value"), time.Time{})
		for range 1000 {
			if _, err := node.AllSteps().Without("compact", "fetch", "serve", "tier", "sign", "backfill", "scrub").Run(n); err != nil {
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
	n, err := node.Open(opts)
	if err != nil {
		t.Fatal(err)
	}
	check("without a crash", n)
	rejected, empty := 0, 0
	for i, disk := range disks {
		when := fmt.Sprintf("crash %d", i)
		n, err := node.Open(options(disk.CrashClone(vfs.CrashOptions{Keep: vfs.KeepAll}), true))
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
		n, err = node.Open(options(untouched, false))
		var rejection *identity.RefusedError
		switch {
		case errors.As(err, &rejection) && began:
			rejected++
		case err != nil:
			t.Fatalf("%s, without Options.Restore: %v", when, err)
		case !began && n.Ledger().NextSeq() == 0: // the restore had written nothing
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
	try := func(edit func(*node.Options)) error {
		fsys := vfs.NewMem()
		opts := node.SmallOptions(fsys)
		withColdStore(store)(&opts)
		opts.Restore, opts.Manual = published, true
		edit(&opts)
		n, err := node.Open(opts)
		if err != nil {
			return err
		}
		n.Close()
		return nil
	}
	var rejected *identity.RefusedError
	for name, edit := range map[string]func(*node.Options){
		"no store":       func(o *node.Options) { o.Ledger.Cold = nil },
		"another origin": func(o *node.Options) { o.Ledger.Origin = "other" },
		"a join":         func(o *node.Options) { o.Join = &datadir.JoinInfo{ClusterID: raft.ClusterID{1}.String()} },
	} {
		if err := try(edit); !errors.As(err, &rejected) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if err := try(func(*node.Options) {}); err != nil {
		t.Error(err)
	}
	// A corrupt object is reported as such, and the next start retries the store.
	fsys := vfs.NewMem()
	opts := node.SmallOptions(fsys)
	withColdStore(store)(&opts)
	opts.Restore, opts.Manual = published, true
	name := published.State.Segments[0].Object.Name
	var whole []byte
	store.Tamper(name, func(b []byte) []byte { whole = bytes.Clone(b); b[len(b)-200] ^= 1; return b })
	var corrupt *vfs.CorruptError
	if _, err := node.Open(opts); !errors.As(err, &corrupt) {
		t.Fatal(err)
	}
	store.Tamper(name, func([]byte) []byte { return whole })
	opts.Restore, opts.Seed = nil, 99
	n, err := node.Open(opts)
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	if got := n.Ledger().NextSeq(); got != published.Checkpoint.Size {
		t.Fatal(got)
	}
}
