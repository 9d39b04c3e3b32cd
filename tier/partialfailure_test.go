package tier_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// failRequests makes the store fail one kind of request for the named objects, with a different
// fault for each.
func failRequests(c *nodetest.TierCluster, op objstore.Op, names ...string) {
	kinds := []objstore.FaultKind{objstore.Refused, objstore.Overloaded, objstore.Stalled}
	c.Faults = func(r objstore.Request) objstore.Fault {
		if i := slices.Index(names, r.Key); i >= 0 && r.Op == op {
			return objstore.Fault{Kind: kinds[i%len(kinds)]}
		}
		return objstore.Fault{}
	}
}

// TestUploadsPastFailures fails the uploads of six consecutive segments, which is enough to suggest
// a failing store. All other segments, including later ones, must be uploaded, and the status must
// name the waiting ones.
func TestUploadsPastFailures(t *testing.T) {
	c := nodetest.NewTierCluster(t, 1, nil, nil)
	n := c.Node(1)
	c.Machines[0].Suspended["tier"] = true
	c.Fill(8)
	var names []string
	for _, r := range n.Ledger().Recorded()[1:7] {
		names = append(names, objstore.SegmentName(r.FirstSeq, r.LastSeq, r.Root))
	}
	failRequests(c, objstore.OpPut, names...)
	clear(c.Machines[0].Suspended)
	lacking := func() (waiting []string) {
		for _, r := range n.Ledger().Recorded() {
			if !r.Object.Exists() {
				waiting = append(waiting, objstore.SegmentName(r.FirstSeq, r.LastSeq, r.Root))
			}
		}
		return waiting
	}
	for range 3 {
		c.Fill(1)
		c.Until("the other segments are uploaded", func() bool { c.Now = c.Now.Add(time.Second); return len(lacking()) <= len(names) })
		for range 20 { // let the backoff grow
			c.Now = c.Now.Add(30 * time.Second)
			c.Tick(10)
		}
	}
	if got := lacking(); !slices.Equal(got, names) {
		t.Fatalf("waiting segments are %q, want %q", got, names)
	}
	if p := n.TierStatus().Problem; !strings.Contains(p, names[0]) || !strings.Contains(p, "5 segments more") {
		t.Errorf("the problem is %q", p)
	}
	c.Faults = nil
	c.Now = c.Now.Add(2 * time.Minute)
	c.Until("objects", c.AllUploaded)
	if s := n.TierStatus(); s.Code != "" && s.Code != condition.ArchiveOverdue {
		t.Errorf("the problem is still %q after recovery", s.Problem)
	}
	c.Until("the publication", func() bool { return n.TierStatus().Problem == "" })
	c.CheckAll()
}

// TestFailingUploadDelaysNoOthers checks that other segments are uploaded promptly, however long
// one upload keeps failing.
func TestFailingUploadDelaysNoOthers(t *testing.T) {
	c := nodetest.NewTierCluster(t, 1, nil, nil)
	n := c.Node(1)
	c.Machines[0].Suspended["tier"] = true
	c.Fill(1)
	r := n.Ledger().Recorded()[0]
	failRequests(c, objstore.OpPut, objstore.SegmentName(r.FirstSeq, r.LastSeq, r.Root))
	clear(c.Machines[0].Suspended)
	for range 5 {
		for range 20 {
			c.Now = c.Now.Add(30 * time.Second)
			c.Tick(10)
		}
		c.Fill(1)
		sealed := c.Now
		c.Until("the new segment is uploaded", func() bool {
			all := n.Ledger().Recorded()
			return all[len(all)-1].Object.Exists()
		})
		if took := c.Now.Sub(sealed); took > 3*time.Second {
			t.Errorf("the upload took %v", took)
		}
	}
}

// TestEvictRoundPastFailures checks that a round evicts all the files that it can, and then reports
// one that it cannot.
func TestEvictRoundPastFailures(t *testing.T) {
	c := nodetest.NewScrubCluster(t, 1, 6, nil, nil)
	n := c.Node(1)
	objects := n.Ledger().Objects()
	failRequests(c, objstore.OpGet, objects[0].Object.Name, objects[3].Object.Name)
	r, err := c.RunRound(n, true)
	if len(r.Evicted) != 4 || err == nil || !strings.Contains(err.Error(), objects[0].Object.Name) {
		t.Fatalf("%+v, %v", r, err)
	}
}

// TestEvictsPastFailures makes the objects of six of ten files unreadable. The other files are
// evicted as needed, and those six once their objects are readable.
func TestEvictsPastFailures(t *testing.T) {
	c := nodetest.NewScrubCluster(t, 1, 10, func(o *tier.Options) { o.Interval = time.Minute }, nil)
	n := c.Node(1)
	var names []string
	for _, r := range n.Ledger().Objects()[:6] {
		names = append(names, r.Object.Name)
	}
	failRequests(c, objstore.OpGet, names...)
	var all uint64
	for _, p := range n.Ledger().Placements() {
		all += p.Bytes
	}
	n.Driver().TierDaemon().Tune(func(o *tier.Options) { o.MaxLocalBytes = int64(all) * 8 / 10 })
	c.Until("eviction frees local space", func() bool { c.Now = c.Now.Add(30 * time.Second); return c.ColdCount(n) >= 2 })
	if cold := c.ColdCount(n); cold > 3 {
		t.Errorf("%d of 10 files were evicted to free the space of two", cold)
	}
	n.Driver().TierDaemon().Tune(func(o *tier.Options) { o.MaxLocalBytes = 1 })
	c.Until("the other files are evicted", func() bool { c.Now = c.Now.Add(30 * time.Second); return c.ColdCount(n) == 4 })
	if p := n.TierStatus().Problem; !strings.Contains(p, "evict: ") || !strings.Contains(p, names[0]) {
		t.Errorf("the problem is %q", p)
	}
	c.Faults = nil
	c.Until("the remaining files are evicted", func() bool { c.Now = c.Now.Add(30 * time.Second); return c.ColdCount(n) == 10 })
	c.CheckAll()
}

// TestEvictionTriggersRepair checks that a file whose object is missing stays until the object is
// repaired, while the other files are evicted.
func TestEvictionTriggersRepair(t *testing.T) {
	c := nodetest.NewScrubCluster(t, 3, 5, nil, func(o *node.Options) { o.ScrubObjectsInterval = 1000 * time.Hour })
	n := c.Follower()
	name := n.Ledger().Placements()[0].Object.Name
	if err := c.Store.Delete(context.Background(), name); err != nil {
		t.Fatal(err)
	}
	n.Driver().TierDaemon().Tune(func(o *tier.Options) { o.MaxLocalBytes = 1 })
	c.Until("the other files are evicted", func() bool { return c.ColdCount(n) >= 4 })
	if worked, err := n.Driver().ScrubStep(); !worked || err != nil {
		t.Fatal("the scrubber did not check the missing object:", err)
	}
	c.Until("the repaired segment is evicted", func() bool { c.Now = c.Now.Add(time.Second); return c.ColdCount(n) == 5 })
	c.CheckAll()
}

// TestEvictionReportsCorruptObject covers corruption that no listing of the store reveals. Only the
// eviction reads the object, so it must alert the scrubber.
func TestEvictionReportsCorruptObject(t *testing.T) {
	c := nodetest.NewScrubCluster(t, 1, 2, nil, func(o *node.Options) { o.ScrubObjectsInterval = 1000 * time.Hour })
	n := c.Node(1)
	c.Scrub(n) // The next regular check of each object is now far away.
	object := n.Ledger().Placements()[0].Object
	c.Store.Tamper(object.Name, func(b []byte) []byte { b[object.MetaOffset] ^= 1; return b })
	n.Driver().TierDaemon().Tune(func(o *tier.Options) { o.MaxLocalBytes = 1 })
	c.Until("the other file is evicted", func() bool { return c.ColdCount(n) == 1 })
	c.Until("the repaired segment is evicted", func() bool {
		c.Now = c.Now.Add(time.Second)
		if _, err := n.Driver().ScrubStep(); err != nil {
			t.Fatal(err)
		}
		return c.ColdCount(n) == 2
	})
	c.CheckAll()
}

// TestEvictsDespiteSlowOwnershipChecks makes the check that starts each round take longer than the
// interval between rounds. No eviction can start during such a check.
func TestEvictsDespiteSlowOwnershipChecks(t *testing.T) {
	c := nodetest.NewScrubCluster(t, 1, 3, nil, nil)
	n := c.Node(1)
	checks := 0
	c.OnRequest = func(_ *nodetest.Machine, r objstore.Request, responded bool) {
		if !responded || r.Key != objstore.LatestName || c.Removed == 3 {
			return
		}
		c.Now = c.Now.Add(2 * time.Second)
		checks++
		if checks > 100 {
			t.Fatalf("after 100 checks, %d of 3 files were evicted", c.ColdCount(n))
		}
	}
	n.Driver().TierDaemon().Tune(func(o *tier.Options) { o.MaxLocalBytes = 1 })
	c.Until("all files are evicted", func() bool { return c.ColdCount(n) == 3 })
}

// TestScrubPastUnreadableObjects checks that both background and requested scrubs verify and repair
// the readable objects while others are unreadable, and verify those later.
func TestScrubPastUnreadableObjects(t *testing.T) {
	c := nodetest.NewScrubCluster(t, 1, 9, nil, func(o *node.Options) { o.ScrubObjectsInterval = 10 * time.Minute })
	n := c.Node(1)
	objects := n.Ledger().Objects()
	good := func(r manifest.Recorded) bool {
		defer c.SuspendFaults()()
		data, _, err := objstore.ReadAll(context.Background(), c.Store, r.Object.Name, 1<<30)
		return err == nil && uint64(len(data)) == r.Object.Bytes
	}
	corrupt := func(r manifest.Recorded) {
		c.Store.Tamper(r.Object.Name, func(b []byte) []byte { b[77] ^= 1; return b })
	}
	scrub := func(d time.Duration) {
		for end := c.Now.Add(d); c.Now.Before(end); c.Now = c.Now.Add(10 * time.Second) {
			if _, err := n.Driver().ScrubStep(); err != nil {
				t.Fatal(err)
			}
		}
	}
	var names []string
	for _, r := range objects[1:7] {
		names = append(names, r.Object.Name)
	}
	failRequests(c, objstore.OpGet, names...)
	scrub(time.Hour)
	for _, r := range []manifest.Recorded{objects[0], objects[8]} {
		if corrupt(r); good(r) {
			t.Fatal("test setup: the corruption is not detectable")
		}
	}
	scrub(time.Hour)
	if !good(objects[0]) || !good(objects[8]) {
		t.Error("corruption was not repaired after an hour, with a scrub interval of 10 minutes")
	}
	corrupt(objects[7])
	r := c.Scrub(n)
	if r.Objects != 3 || len(r.Findings) != 1+len(names) || !r.Findings[0].Repaired || r.Findings[1].Repaired ||
		!strings.Contains(r.Findings[1].Reason, "cannot be read") {
		t.Errorf("%+v", r)
	}
	corrupt(objects[1])
	c.Faults = nil
	if scrub(time.Hour + 10*time.Minute); !good(objects[1]) {
		t.Error("a previously unreadable object was not scrubbed again")
	}
}

// TestSweepReportsFailures checks that a leftover object that cannot be deleted is reported until
// the delete succeeds.
func TestSweepReportsFailures(t *testing.T) {
	c := nodetest.NewTierCluster(t, 1, nil, nil)
	c.Fill(1)
	c.Until("objects", c.AllUploaded)
	n := c.Leader()
	name := objstore.SegmentName(0, 0, [32]byte{7})
	if _, err := c.Store.Put(t.Context(), name, objstore.BytesBody([]byte("left over")), objstore.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	failRequests(c, objstore.OpDelete, name)
	hours := func() {
		for range 12 {
			c.Now = c.Now.Add(20 * time.Minute)
			c.Tick(20)
		}
	}
	if hours(); !strings.Contains(n.TierStatus().Problem, "sweep: ") || !strings.Contains(n.TierStatus().Problem, name) {
		t.Errorf("the problem is %q", n.TierStatus().Problem)
	}
	c.Faults = nil
	if hours(); n.TierStatus().Problem != "" || slices.Contains(c.Objects(), name) {
		t.Errorf("the problem is %q, the objects are %q", n.TierStatus().Problem, c.Objects())
	}
}

// TestScrubRepairsCorruptTrailer corrupts the trailer of an object in a folder store. The object
// must be recreated from the segment's file.
func TestScrubRepairsCorruptTrailer(t *testing.T) {
	disk, trialUploads := vfs.NewMem(), 0
	c := nodetest.NewScrubCluster(t, 1, 2, func(o *tier.Options) {
		dir, err := objstore.NewDir(disk, "store", objstore.DirOptions{Now: func() time.Time { return time.Unix(1_800_000_000, 0) }})
		if err != nil {
			t.Fatal(err)
		}
		o.Store, o.Ranges = trialUploadCounter{dir, &trialUploads}, objstore.NewRanges(dir, objstore.RangesOptions{Inline: true, HedgeShare: -1, AheadBytes: -1})
	}, nil)
	n := c.Leader()
	object := n.Ledger().Objects()[0].Object
	// the magic, the size, the SHA-256, the padding, the checksum
	for _, pastEnd := range []int64{3, 20, 40, 2000, 4090} {
		nodetest.FlipBit(t, disk, "store/"+object.Name, int64(object.Bytes)+pastEnd)
		if f := c.ScrubOneFinding(n); !f.Repaired {
			t.Errorf("corruption %d bytes into the trailer: %+v", pastEnd, f)
		}
	}
	if trialUploads != 5 {
		t.Errorf("%d of 5 repairs made a trial upload before the delete", trialUploads)
	}
	c.ExpectCleanScrub()
}

// trialUploadCounter counts the trial uploads that precede a repair.
type trialUploadCounter struct {
	objstore.Store
	n *int
}

func (r trialUploadCounter) Put(ctx context.Context, key string, body objstore.Body, opts objstore.PutOptions) (objstore.Object, error) {
	if strings.HasPrefix(key, objstore.ScratchPrefix+"mend-") {
		*r.n++
	}
	return r.Store.Put(ctx, key, body, opts)
}

// TestUploadsBeforeLateCompaction checks that the inputs of a pending compaction are not uploaded,
// unless the compaction is overdue.
func TestUploadsBeforeLateCompaction(t *testing.T) {
	c := nodetest.NewTierCluster(t, 3, nil, nil)
	for _, m := range c.Machines {
		m.Suspended["tier"], m.Suspended["compact"] = true, true
	}
	c.Fill(3)
	for _, w := range c.Leader().Ledger().MergesLeft(true) {
		if _, err := c.AwaitOutcome(c.BeginCommand(c.Leader(), w.Data)); err != nil {
			t.Fatal(err)
		}
	}
	for _, m := range c.Machines {
		m.Suspended["tier"] = false
	}
	c.Tick(100)
	if names := c.Objects(); len(names) > 0 {
		t.Fatalf("compaction inputs %q were uploaded", names)
	}
	c.Now = c.Now.Add(time.Hour)
	c.Until("objects", c.AllUploaded)
	if names := c.Objects(); len(names) != 3 {
		t.Fatalf("objects %q", names)
	}
	for _, m := range c.Machines {
		m.Suspended["compact"] = false
	}
	c.Until("the compacted segment is uploaded", func() bool { return len(c.Leader().Ledger().Recorded()) == 1 && c.AllUploaded() })
	c.CheckAll()
}
