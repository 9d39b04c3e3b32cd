package node

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// failing has the store fail requests of one kind for some objects, in turn in each way in which it can.
func (c *tierCluster) failing(op objstore.Op, names ...string) {
	kinds := []objstore.FaultKind{objstore.Refused, objstore.Overloaded, objstore.Stalled}
	c.faults = func(r objstore.Request) objstore.Fault {
		if i := slices.Index(names, r.Key); i >= 0 && r.Op == op {
			return objstore.Fault{Kind: kinds[i%len(kinds)]}
		}
		return objstore.Fault{}
	}
}

// TestUploadsPastFailures: six segments never get an object, in a row and more than would be taken for a store that fails. All
// others do, those too that are sealed later, and it is said which ones wait.
func TestUploadsPastFailures(t *testing.T) {
	c := newTierCluster(t, 1, nil, nil)
	n := c.node(1)
	c.nodes[0].lazy["tier"] = true
	c.fill(8)
	var names []string
	for _, r := range n.ledger.Recorded()[1:7] {
		names = append(names, objstore.SegmentName(r.FirstSeq, r.LastSeq, r.Root))
	}
	c.failing(objstore.OpPut, names...)
	clear(c.nodes[0].lazy)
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
		c.until("the others' objects", func() bool { c.now = c.now.Add(time.Second); return len(lacking()) <= len(names) })
		for range 20 { // the pauses grow
			c.now = c.now.Add(30 * time.Second)
			c.tick(10)
		}
	}
	if got := lacking(); !slices.Equal(got, names) {
		t.Fatalf("%q wait, %q fail", got, names)
	}
	if p := n.TierStatus().Problem; !strings.Contains(p, names[0]) || !strings.Contains(p, "5 segments more") {
		t.Errorf("the problem is %q", p)
	}
	c.faults = nil
	c.now = c.now.Add(2 * time.Minute)
	c.until("objects", c.tiered)
	if p := n.TierStatus().Problem; p != "" {
		t.Errorf("all is well, and the problem is %q", p)
	}
	c.checkAll()
}

// TestOneUploadDelaysNone: one segment does not get its object, for as long as you like. Others get theirs at once.
func TestOneUploadDelaysNone(t *testing.T) {
	c := newTierCluster(t, 1, nil, nil)
	n := c.node(1)
	c.nodes[0].lazy["tier"] = true
	c.fill(1)
	r := n.ledger.Recorded()[0]
	c.failing(objstore.OpPut, objstore.SegmentName(r.FirstSeq, r.LastSeq, r.Root))
	clear(c.nodes[0].lazy)
	for range 5 {
		for range 20 {
			c.now = c.now.Add(30 * time.Second)
			c.tick(10)
		}
		c.fill(1)
		sealed := c.now
		c.until("its object", func() bool {
			all := n.ledger.Recorded()
			return all[len(all)-1].Object.Exists()
		})
		if took := c.now.Sub(sealed); took > 3*time.Second {
			t.Errorf("it took %v", took)
		}
	}
}

// TestEvictRoundPastFailures: who asks for all files to go is told of one that cannot, behind those that could.
func TestEvictRoundPastFailures(t *testing.T) {
	c := newScrubCluster(t, 1, 6, nil, nil)
	n := c.node(1)
	objects := n.ledger.Objects()
	c.failing(objstore.OpGet, objects[0].Object.Name, objects[3].Object.Name)
	r, err := c.round(n, true)
	if len(r.Evicted) != 4 || err == nil || !strings.Contains(err.Error(), objects[0].Object.Name) {
		t.Fatalf("%+v, %v", r, err)
	}
}

// TestEvictsPastFailures: of ten files six cannot go, since their objects cannot be read. The others go, as far as is needed, and
// those when they can.
func TestEvictsPastFailures(t *testing.T) {
	c := newScrubCluster(t, 1, 10, func(o *tier.Options) { o.Interval = time.Minute }, nil)
	n := c.node(1)
	var names []string
	for _, r := range n.ledger.Objects()[:6] {
		names = append(names, r.Object.Name)
	}
	c.failing(objstore.OpGet, names...)
	var all uint64
	for _, p := range n.ledger.Placed() {
		all += p.Bytes
	}
	n.tier.Tune(func(o *tier.Options) { o.MaxLocalBytes = int64(all) * 8 / 10 })
	c.until("room", func() bool { c.now = c.now.Add(30 * time.Second); return c.colds(n) >= 2 })
	if cold := c.colds(n); cold > 3 {
		t.Errorf("%d of 10 files are gone, to make room for two", cold)
	}
	n.tier.Tune(func(o *tier.Options) { o.MaxLocalBytes = 1 })
	c.until("the others", func() bool { c.now = c.now.Add(30 * time.Second); return c.colds(n) == 4 })
	if p := n.TierStatus().Problem; !strings.Contains(p, "evict: ") || !strings.Contains(p, names[0]) {
		t.Errorf("the problem is %q", p)
	}
	c.faults = nil
	c.until("the rest", func() bool { c.now = c.now.Add(30 * time.Second); return c.colds(n) == 10 })
	c.checkAll()
}

// TestEvictionHasObjectsMended: an object that a file was to go for is missing. The file stays until there is a good one, and the
// others go.
func TestEvictionHasObjectsMended(t *testing.T) {
	c := newScrubCluster(t, 3, 5, nil, func(o *Options) { o.ScrubObjectsInterval = 1000 * time.Hour })
	n := c.follower()
	name := n.ledger.Placed()[0].Object.Name
	if err := c.store.Delete(context.Background(), name); err != nil {
		t.Fatal(err)
	}
	n.tier.Tune(func(o *tier.Options) { o.MaxLocalBytes = 1 })
	c.until("the others", func() bool { return c.colds(n) >= 4 })
	if worked, err := n.ScrubStep(); !worked || err != nil {
		t.Fatal("the scrubber does not look at it", err)
	}
	c.until("the one that was missing", func() bool { c.now = c.now.Add(time.Second); return c.colds(n) == 5 })
	c.checkAll()
}

// TestScrubPastUnreadObjects: the store does not give some of the objects. The others are read and mended all the same, by the
// scrubber and by a pass that somebody asks for, and those once it does.
func TestScrubPastUnreadObjects(t *testing.T) {
	c := newScrubCluster(t, 1, 9, nil, func(o *Options) { o.ScrubObjectsInterval = 10 * time.Minute })
	n := c.node(1)
	objects := n.ledger.Objects()
	good := func(r manifest.Recorded) bool {
		defer c.well()()
		data, _, err := objstore.ReadAll(context.Background(), c.store, r.Object.Name, 1<<30)
		return err == nil && uint64(len(data)) == r.Object.Bytes
	}
	spoil := func(r manifest.Recorded) {
		c.store.Tamper(r.Object.Name, func(b []byte) []byte { b[77] ^= 1; return b })
	}
	scrub := func(d time.Duration) {
		for end := c.now.Add(d); c.now.Before(end); c.now = c.now.Add(10 * time.Second) {
			if _, err := n.ScrubStep(); err != nil {
				t.Fatal(err)
			}
		}
	}
	var names []string
	for _, r := range objects[1:7] {
		names = append(names, r.Object.Name)
	}
	c.failing(objstore.OpGet, names...)
	scrub(time.Hour)
	for _, r := range []manifest.Recorded{objects[0], objects[8]} {
		if spoil(r); good(r) {
			t.Fatal("the damage cannot be seen")
		}
	}
	scrub(time.Hour)
	if !good(objects[0]) || !good(objects[8]) {
		t.Error("damage is not mended after an hour; all objects are to be read every 10 minutes")
	}
	spoil(objects[7])
	r := c.scrub(n)
	if r.Objects != 3 || len(r.Findings) != 1+len(names) || !r.Findings[0].Repaired || r.Findings[1].Repaired ||
		!strings.Contains(r.Findings[1].Reason, "cannot be read") {
		t.Errorf("%+v", r)
	}
	spoil(objects[1])
	c.faults = nil
	if scrub(time.Hour + 10*time.Minute); !good(objects[1]) {
		t.Error("what could not be read before is not read again")
	}
}

// TestSweepSaysWhatItMeets: an object that is left over cannot be deleted. That is said until it can be.
func TestSweepSaysWhatItMeets(t *testing.T) {
	c := newTierCluster(t, 1, nil, nil)
	c.fill(1)
	c.until("objects", c.tiered)
	n := c.leader()
	name := objstore.SegmentName(0, 0, [32]byte{7})
	if _, err := c.store.Put(t.Context(), name, objstore.BytesBody([]byte("left over")), objstore.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	c.failing(objstore.OpDelete, name)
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

// TestScrubMendsDamagedTrailer: of an object in a folder, what describes it is damaged. It is made anew from the segment's file.
func TestScrubMendsDamagedTrailer(t *testing.T) {
	disk, rehearsed := vfs.NewMem(), 0
	c := newScrubCluster(t, 1, 2, func(o *tier.Options) {
		dir, err := objstore.NewDir(disk, "store", objstore.DirOptions{Now: func() time.Time { return time.Unix(1_800_000_000, 0) }})
		if err != nil {
			t.Fatal(err)
		}
		o.Store, o.Ranges = rehearsals{dir, &rehearsed}, objstore.NewRanges(dir, objstore.RangesOptions{Inline: true, HedgeShare: -1, AheadBytes: -1})
	}, nil)
	n := c.leader()
	object := n.ledger.Objects()[0].Object
	for _, behind := range []int64{3, 20, 40, 2000, 4090} { // the magic, the size, the SHA-256, what is zero, the checksum
		flip(t, disk, "store/"+object.Name, int64(object.Bytes)+behind)
		if f := c.found(n); !f.Repaired {
			t.Errorf("damaged %d bytes into the trailer: %+v", behind, f)
		}
	}
	if rehearsed != 5 {
		t.Errorf("of 5 objects %d were put under another name before they were deleted", rehearsed)
	}
	c.clean()
}

// rehearsals counts what is put to see whether the store takes it.
type rehearsals struct {
	objstore.Store
	n *int
}

func (r rehearsals) Put(ctx context.Context, key string, body objstore.Body, opts objstore.PutOptions) (objstore.Object, error) {
	if strings.HasPrefix(key, objstore.ScratchPrefix+"mend-") {
		*r.n++
	}
	return r.Store.Put(ctx, key, body, opts)
}

// TestUploadsBeforeLateMerges: segments that are about to be merged are not uploaded, but those whose merge does not come are.
func TestUploadsBeforeLateMerges(t *testing.T) {
	c := newTierCluster(t, 3, nil, nil)
	for _, m := range c.nodes {
		m.lazy["tier"], m.lazy["compact"] = true, true
	}
	c.fill(3)
	for _, w := range c.leader().ledger.MergesLeft(true) {
		if _, err := c.outcome(c.command(c.leader(), w.Data)); err != nil {
			t.Fatal(err)
		}
	}
	for _, m := range c.nodes {
		m.lazy["tier"] = false
	}
	c.tick(100)
	if names := c.objects(); len(names) > 0 {
		t.Fatalf("%q are about to be merged", names)
	}
	c.now = c.now.Add(time.Hour)
	c.until("objects", c.tiered)
	if names := c.objects(); len(names) != 3 {
		t.Fatalf("objects %q", names)
	}
	for _, m := range c.nodes {
		m.lazy["compact"] = false
	}
	c.until("the merge and its object", func() bool { return len(c.leader().ledger.Recorded()) == 1 && c.tiered() })
	c.checkAll()
}
