package node

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/condition"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// failRequests makes the store fail one kind of request for the named objects, with a different
// fault for each.
func (c *tierCluster) failRequests(op objstore.Op, names ...string) {
	kinds := []objstore.FaultKind{objstore.Refused, objstore.Overloaded, objstore.Stalled}
	c.faults = func(r objstore.Request) objstore.Fault {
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
	c := newTierCluster(t, 1, nil, nil)
	n := c.node(1)
	c.nodes[0].suspended["tier"] = true
	c.fill(8)
	var names []string
	for _, r := range n.ledger.Recorded()[1:7] {
		names = append(names, objstore.SegmentName(r.FirstSeq, r.LastSeq, r.Root))
	}
	c.failRequests(objstore.OpPut, names...)
	clear(c.nodes[0].suspended)
	lacking := func() (waiting []string) {
		for _, r := range n.ledger.Recorded() {
			if !r.Object.Exists() {
				waiting = append(waiting, objstore.SegmentName(r.FirstSeq, r.LastSeq, r.Root))
			}
		}
		return waiting
	}
	for range 3 {
		c.fill(1)
		c.until("the other segments are uploaded", func() bool { c.now = c.now.Add(time.Second); return len(lacking()) <= len(names) })
		for range 20 { // let the backoff grow
			c.now = c.now.Add(30 * time.Second)
			c.tick(10)
		}
	}
	if got := lacking(); !slices.Equal(got, names) {
		t.Fatalf("waiting segments are %q, want %q", got, names)
	}
	if p := n.TierStatus().Problem; !strings.Contains(p, names[0]) || !strings.Contains(p, "5 segments more") {
		t.Errorf("the problem is %q", p)
	}
	c.faults = nil
	c.now = c.now.Add(2 * time.Minute)
	c.until("objects", c.allUploaded)
	if s := n.TierStatus(); s.Code != "" && s.Code != condition.ArchiveOverdue {
		t.Errorf("the problem is still %q after recovery", s.Problem)
	}
	c.until("the publication", func() bool { return n.TierStatus().Problem == "" })
	c.checkAll()
}

// TestFailingUploadDelaysNoOthers checks that other segments are uploaded promptly, however long
// one upload keeps failing.
func TestFailingUploadDelaysNoOthers(t *testing.T) {
	c := newTierCluster(t, 1, nil, nil)
	n := c.node(1)
	c.nodes[0].suspended["tier"] = true
	c.fill(1)
	r := n.ledger.Recorded()[0]
	c.failRequests(objstore.OpPut, objstore.SegmentName(r.FirstSeq, r.LastSeq, r.Root))
	clear(c.nodes[0].suspended)
	for range 5 {
		for range 20 {
			c.now = c.now.Add(30 * time.Second)
			c.tick(10)
		}
		c.fill(1)
		sealed := c.now
		c.until("the new segment is uploaded", func() bool {
			all := n.ledger.Recorded()
			return all[len(all)-1].Object.Exists()
		})
		if took := c.now.Sub(sealed); took > 3*time.Second {
			t.Errorf("the upload took %v", took)
		}
	}
}

// TestEvictRoundPastFailures checks that a round evicts all the files that it can, and then reports
// one that it cannot.
func TestEvictRoundPastFailures(t *testing.T) {
	c := newScrubCluster(t, 1, 6, nil, nil)
	n := c.node(1)
	objects := n.ledger.Objects()
	c.failRequests(objstore.OpGet, objects[0].Object.Name, objects[3].Object.Name)
	r, err := c.runRound(n, true)
	if len(r.Evicted) != 4 || err == nil || !strings.Contains(err.Error(), objects[0].Object.Name) {
		t.Fatalf("%+v, %v", r, err)
	}
}

// TestEvictsPastFailures makes the objects of six of ten files unreadable. The other files are
// evicted as needed, and those six once their objects are readable.
func TestEvictsPastFailures(t *testing.T) {
	c := newScrubCluster(t, 1, 10, func(o *tier.Options) { o.Interval = time.Minute }, nil)
	n := c.node(1)
	var names []string
	for _, r := range n.ledger.Objects()[:6] {
		names = append(names, r.Object.Name)
	}
	c.failRequests(objstore.OpGet, names...)
	var all uint64
	for _, p := range n.ledger.Placements() {
		all += p.Bytes
	}
	n.tier.Tune(func(o *tier.Options) { o.MaxLocalBytes = int64(all) * 8 / 10 })
	c.until("eviction frees local space", func() bool { c.now = c.now.Add(30 * time.Second); return c.coldCount(n) >= 2 })
	if cold := c.coldCount(n); cold > 3 {
		t.Errorf("%d of 10 files were evicted to free the space of two", cold)
	}
	n.tier.Tune(func(o *tier.Options) { o.MaxLocalBytes = 1 })
	c.until("the other files are evicted", func() bool { c.now = c.now.Add(30 * time.Second); return c.coldCount(n) == 4 })
	if p := n.TierStatus().Problem; !strings.Contains(p, "evict: ") || !strings.Contains(p, names[0]) {
		t.Errorf("the problem is %q", p)
	}
	c.faults = nil
	c.until("the remaining files are evicted", func() bool { c.now = c.now.Add(30 * time.Second); return c.coldCount(n) == 10 })
	c.checkAll()
}

// TestEvictionTriggersRepair checks that a file whose object is missing stays until the object is
// repaired, while the other files are evicted.
func TestEvictionTriggersRepair(t *testing.T) {
	c := newScrubCluster(t, 3, 5, nil, func(o *Options) { o.ScrubObjectsInterval = 1000 * time.Hour })
	n := c.follower()
	name := n.ledger.Placements()[0].Object.Name
	if err := c.store.Delete(context.Background(), name); err != nil {
		t.Fatal(err)
	}
	n.tier.Tune(func(o *tier.Options) { o.MaxLocalBytes = 1 })
	c.until("the other files are evicted", func() bool { return c.coldCount(n) >= 4 })
	if worked, err := n.Driver().ScrubStep(); !worked || err != nil {
		t.Fatal("the scrubber did not check the missing object:", err)
	}
	c.until("the repaired segment is evicted", func() bool { c.now = c.now.Add(time.Second); return c.coldCount(n) == 5 })
	c.checkAll()
}

// TestScrubPastUnreadableObjects checks that both background and requested scrubs verify and repair
// the readable objects while others are unreadable, and verify those later.
func TestScrubPastUnreadableObjects(t *testing.T) {
	c := newScrubCluster(t, 1, 9, nil, func(o *Options) { o.ScrubObjectsInterval = 10 * time.Minute })
	n := c.node(1)
	objects := n.ledger.Objects()
	good := func(r manifest.Recorded) bool {
		defer c.suspendFaults()()
		data, _, err := objstore.ReadAll(context.Background(), c.store, r.Object.Name, 1<<30)
		return err == nil && uint64(len(data)) == r.Object.Bytes
	}
	corrupt := func(r manifest.Recorded) {
		c.store.Tamper(r.Object.Name, func(b []byte) []byte { b[77] ^= 1; return b })
	}
	scrub := func(d time.Duration) {
		for end := c.now.Add(d); c.now.Before(end); c.now = c.now.Add(10 * time.Second) {
			if _, err := n.Driver().ScrubStep(); err != nil {
				t.Fatal(err)
			}
		}
	}
	var names []string
	for _, r := range objects[1:7] {
		names = append(names, r.Object.Name)
	}
	c.failRequests(objstore.OpGet, names...)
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
	r := c.scrub(n)
	if r.Objects != 3 || len(r.Findings) != 1+len(names) || !r.Findings[0].Repaired || r.Findings[1].Repaired ||
		!strings.Contains(r.Findings[1].Reason, "cannot be read") {
		t.Errorf("%+v", r)
	}
	corrupt(objects[1])
	c.faults = nil
	if scrub(time.Hour + 10*time.Minute); !good(objects[1]) {
		t.Error("a previously unreadable object was not scrubbed again")
	}
}

// TestSweepReportsFailures checks that a leftover object that cannot be deleted is reported until
// the delete succeeds.
func TestSweepReportsFailures(t *testing.T) {
	c := newTierCluster(t, 1, nil, nil)
	c.fill(1)
	c.until("objects", c.allUploaded)
	n := c.leader()
	name := objstore.SegmentName(0, 0, [32]byte{7})
	if _, err := c.store.Put(t.Context(), name, objstore.BytesBody([]byte("left over")), objstore.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	c.failRequests(objstore.OpDelete, name)
	hours := func() {
		for range 12 {
			c.now = c.now.Add(20 * time.Minute)
			c.tick(20)
		}
	}
	if hours(); !strings.Contains(n.TierStatus().Problem, "sweep: ") || !strings.Contains(n.TierStatus().Problem, name) {
		t.Errorf("the problem is %q", n.TierStatus().Problem)
	}
	c.faults = nil
	if hours(); n.TierStatus().Problem != "" || slices.Contains(c.objects(), name) {
		t.Errorf("the problem is %q, the objects are %q", n.TierStatus().Problem, c.objects())
	}
}

// TestScrubRepairsCorruptTrailer corrupts the trailer of an object in a folder store. The object
// must be recreated from the segment's file.
func TestScrubRepairsCorruptTrailer(t *testing.T) {
	disk, trialUploads := vfs.NewMem(), 0
	c := newScrubCluster(t, 1, 2, func(o *tier.Options) {
		dir, err := objstore.NewDir(disk, "store", objstore.DirOptions{Now: func() time.Time { return time.Unix(1_800_000_000, 0) }})
		if err != nil {
			t.Fatal(err)
		}
		o.Store, o.Ranges = trialUploadCounter{dir, &trialUploads}, objstore.NewRanges(dir, objstore.RangesOptions{Inline: true, HedgeShare: -1, AheadBytes: -1})
	}, nil)
	n := c.leader()
	object := n.ledger.Objects()[0].Object
	// the magic, the size, the SHA-256, the padding, the checksum
	for _, pastEnd := range []int64{3, 20, 40, 2000, 4090} {
		flipBit(t, disk, "store/"+object.Name, int64(object.Bytes)+pastEnd)
		if f := c.scrubOneFinding(n); !f.Repaired {
			t.Errorf("corruption %d bytes into the trailer: %+v", pastEnd, f)
		}
	}
	if trialUploads != 5 {
		t.Errorf("%d of 5 repairs made a trial upload before the delete", trialUploads)
	}
	c.expectCleanScrub()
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
	c := newTierCluster(t, 3, nil, nil)
	for _, m := range c.nodes {
		m.suspended["tier"], m.suspended["compact"] = true, true
	}
	c.fill(3)
	for _, w := range c.leader().ledger.MergesLeft(true) {
		if _, err := c.awaitOutcome(c.beginCommand(c.leader(), w.Data)); err != nil {
			t.Fatal(err)
		}
	}
	for _, m := range c.nodes {
		m.suspended["tier"] = false
	}
	c.tick(100)
	if names := c.objects(); len(names) > 0 {
		t.Fatalf("compaction inputs %q were uploaded", names)
	}
	c.now = c.now.Add(time.Hour)
	c.until("objects", c.allUploaded)
	if names := c.objects(); len(names) != 3 {
		t.Fatalf("objects %q", names)
	}
	for _, m := range c.nodes {
		m.suspended["compact"] = false
	}
	c.until("the compacted segment is uploaded", func() bool { return len(c.leader().ledger.Recorded()) == 1 && c.allUploaded() })
	c.checkAll()
}
