package node

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// newScrubCluster returns a cluster with some segments, all of which have objects.
func newScrubCluster(t *testing.T, size, segments int, tune func(*tier.Options), edit func(*Options)) *tierCluster {
	t.Helper()
	c := newTierCluster(t, size, tune, edit)
	c.leader()
	c.fill(segments)
	if _, err := c.runRound(c.leader(), false); err != nil {
		t.Fatal(err)
	}
	c.until("all segments have objects", c.allUploaded)
	return c
}

func (c *tierCluster) scrub(n *Node) nodeapi.ScrubResult {
	c.t.Helper()
	r, err := n.Scrub(context.Background())
	if err != nil {
		c.t.Fatal(err)
	}
	return r
}

// scrubOneFinding scrubs n and returns the only finding.
func (c *tierCluster) scrubOneFinding(n *Node) nodeapi.ScrubFinding {
	c.t.Helper()
	r := c.scrub(n)
	if len(r.Findings) != 1 {
		c.t.Fatalf("node %d: findings are %+v", n.opts.NodeID, r.Findings)
	}
	return r.Findings[0]
}

// expectCleanScrub checks that a scrub finds nothing on any node.
func (c *tierCluster) expectCleanScrub() {
	c.t.Helper()
	for _, m := range c.nodes {
		if r := c.scrub(m.node); len(r.Findings) > 0 {
			c.t.Fatalf("node %d: %+v", m.id, r.Findings)
		}
	}
}

func (c *tierCluster) fileOf(n *Node, i int) string { return n.ledger.Copies()[i].File }

func (c *tierCluster) fsys(n *Node) *vfs.Mem { return c.member(n.opts.NodeID).fsys }

// flipBit flips one bit of a file.
func flipBit(t *testing.T, fsys vfs.FS, name string, at int64) {
	t.Helper()
	f, err := fsys.OpenRW(name)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var b [1]byte
	if _, err := f.ReadAt(b[:], at); err != nil {
		t.Fatal(err)
	}
	b[0] ^= 0x10
	if _, err := f.WriteAt(b[:], at); err != nil {
		t.Fatal(err)
	}
}

func repairCount(n *Node, what, source string) int {
	return int(scrubCounter(n, "repairs", what, source))
}

// The kinds of scrubbed copies, as they appear in metrics and findings.
const (
	whatFile   = "file"
	whatMeta   = "meta"
	whatObject = "object"
)

func segmentID(r manifest.Recorded) string { return tlog.SegmentID(r.FirstSeq, r.LastSeq) }

// scrubCounter returns the value of a scrubber counter with the label "what" and, if it has one,
// "source".
func scrubCounter(n *Node, name string, labels ...string) float64 {
	families, err := n.opts.Registerer.(*prometheus.Registry).Gather()
	if err != nil {
		panic(err)
	}
	for _, f := range families {
		if f.GetName() != "scribe_scrub_"+name+"_total" {
			continue
		}
		for _, m := range f.Metric {
			var has []string
			for _, l := range m.Label { // sorted by name: source, what
				has = append([]string{l.GetValue()}, has...)
			}
			if slices.Equal(has, labels) {
				return m.Counter.GetValue()
			}
		}
	}
	return 0
}

// evictAll evicts all of n's segment files.
func (c *tierCluster) evictAll(n *Node) {
	c.t.Helper()
	for _, cp := range n.ledger.Copies() {
		if err := n.ledger.Evict(context.Background(), cp.ID); err != nil {
			c.t.Fatal(err)
		}
	}
	c.settle()
}

// TestScrubOfHealthyNodes checks that a scrub finds nothing and reads every file, every meta tail
// and, on the leader, every object.
func TestScrubOfHealthyNodes(t *testing.T) {
	c := newScrubCluster(t, 3, 3, nil, nil)
	c.evictAll(c.follower())
	for _, m := range c.nodes {
		n := m.node
		var local, objects uint64
		copies := n.ledger.Copies()
		for _, cp := range copies {
			local += cp.Bytes
		}
		recorded := n.ledger.Objects()
		for _, r := range recorded {
			objects += r.Object.Bytes
		}
		if n != c.leader() {
			recorded, objects = nil, 0
		}
		gets := c.store.Count(objstore.OpGet)
		r := c.scrub(n)
		if r.Segments != len(copies) || r.Objects != len(recorded) || r.Objects+r.SkippedObjects != len(n.ledger.Objects()) || len(r.Findings) != 0 {
			t.Fatalf("node %d: %+v of %d copies and %d objects", m.id, r, len(copies), len(recorded))
		}
		// the parts that a table caches are read twice
		if r.Bytes < local+objects || r.Bytes > 4*local+objects {
			t.Fatalf("node %d: read %d bytes, with %d local and %d in objects", m.id, r.Bytes, local, objects)
		}
		counted := scrubCounter(n, "bytes", whatFile) +
			scrubCounter(n, "bytes", whatMeta) +
			scrubCounter(n, "bytes", whatObject)
		if uint64(counted) != r.Bytes {
			t.Fatalf("node %d: the metrics count %v bytes, but %d were read", m.id, counted, r.Bytes)
		}
		wantGets := int64(len(recorded))
		if n == c.leader() {
			wantGets += 5 // "latest", the identity, the manifest, the checkpoint and a tile
		}
		if got := c.store.Count(objstore.OpGet) - gets; got != wantGets {
			t.Fatalf("node %d: %d requests for %d objects", m.id, got, len(recorded))
		}
	}
}

// TestScrubRepairsFiles checks that the scrubber finds a flipped bit anywhere in a segment file,
// and that the file is rebuilt if the bit is in derived data, or else fetched from a member.
func TestScrubRepairsFiles(t *testing.T) {
	c := newScrubCluster(t, 3, 3, nil, nil)
	n := c.follower()
	size := int64(n.ledger.Copies()[1].Bytes)
	rounds, rebuilt := 0, 0
	for at := int64(3); at < size; at += size/7 + 1 {
		flipBit(t, c.fsys(n), c.fileOf(n, 1), at)
		f := c.scrubOneFinding(n)
		if f.File != c.fileOf(n, 1) || f.Segment != n.ledger.Copies()[1].ID || f.Reason == "" {
			t.Fatalf("finding for a flip at %d: %+v", at, f)
		}
		if f.Repaired {
			rebuilt++
			continue
		}
		c.until("the repair", func() bool { return !n.copier.AwaitsRepair(f.Segment) })
		rounds++
		if got := repairCount(n, whatFile, "member"); got != rounds {
			t.Fatalf("the metrics count %d repairs, want %d", got, rounds)
		}
	}
	if rounds == 0 || rebuilt == 0 || repairCount(n, whatFile, "local_file") != rebuilt {
		t.Fatalf("%d files were fetched and %d rebuilt", rounds, rebuilt)
	}
	c.expectCleanScrub()
	c.checkAll()
}

// TestScrubFindsMissingFiles checks that a deleted file is detected although the node has it open.
func TestScrubFindsMissingFiles(t *testing.T) {
	c := newScrubCluster(t, 3, 2, nil, nil)
	n := c.follower()
	if err := c.fsys(n).Remove(c.fileOf(n, 0)); err != nil {
		t.Fatal(err)
	}
	if f := c.scrubOneFinding(n); !strings.Contains(f.Reason, "deleted while open") {
		t.Fatalf("%+v", f)
	}
	c.until("the repair", func() bool { return repairCount(n, whatFile, "member") == 1 })
	c.expectCleanScrub()
}

// TestScrubSingleNode checks that a node without peers repairs its files from the store. If the
// object is corrupt too, the node reports that and keeps running, and the file is repaired once the
// object is intact.
func TestScrubSingleNode(t *testing.T) {
	c := newScrubCluster(t, 1, 3, nil, nil)
	n := c.node(1)
	flipBit(t, c.fsys(n), c.fileOf(n, 1), 100)
	id := c.scrubOneFinding(n).Segment
	c.until("the repair", func() bool { return repairCount(n, whatFile, "object_store") == 1 })
	c.expectCleanScrub()
	c.checkAll()

	object := n.ledger.Objects()[2].Object.Name
	good, _, err := objstore.ReadAll(context.Background(), c.store, object, 1<<30)
	if err != nil {
		t.Fatal(err)
	}
	c.store.Tamper(object, func(b []byte) []byte { b[200] ^= 1; return b })
	flipBit(t, c.fsys(n), c.fileOf(n, 2), 100)
	r := c.scrub(n)
	if len(r.Findings) != 2 || r.Findings[0].Repaired || r.Findings[1].Repaired ||
		!strings.Contains(r.Findings[1].Reason, "not repaired") {
		t.Fatalf("%+v", r.Findings)
	}
	if d := n.Status().Damaged; len(d) != 2 || d[0].What != whatFile || d[1].What != whatObject || d[0].Segment != r.Findings[0].Segment ||
		!strings.Contains(d[1].Problem, object) {
		t.Errorf("the status lists %+v", d)
	}
	gets := 0
	c.onRequest = func(_ *machine, r objstore.Request, responded bool) {
		if r.Op == objstore.OpGet && r.Key == object && !responded {
			gets++
		}
	}
	c.tick(100)
	if n.Err() != nil || repairCount(n, whatFile, "object_store") != 1 || !n.scrubber.HasCorruptObject(r.Findings[1].Segment) {
		t.Fatalf("after a while: %v, %d repairs", n.Err(), repairCount(n, whatFile, "object_store"))
	}
	if gets == 0 || gets > 10 {
		t.Fatalf("a corrupt object was requested %d times in ten seconds", gets)
	}
	c.store.Tamper(object, func([]byte) []byte { return good })
	c.tick(int(time.Minute / (100 * time.Millisecond))) // wait until the corrupt object is retried
	c.until("the repair", func() bool { return repairCount(n, whatFile, "object_store") == 2 })
	c.expectCleanScrub()
	c.checkAll()
	if d := n.Status().Damaged; len(d) != 0 {
		t.Errorf("the status lists %+v after all repairs", d)
	}
	if n.scrubber.HasCorruptObject(r.Findings[1].Segment) || id == "" {
		t.Fatal("the object is still marked as corrupt")
	}
}

// TestScrubWithoutPeersOrStore checks that corruption that cannot be repaired has no other effect.
func TestScrubWithoutPeersOrStore(t *testing.T) {
	c := newCluster(t, 1, withoutCompaction)
	c.leader()
	c.fillSegments(3)
	n := c.node(1)
	flipBit(t, c.member(1).fsys, n.ledger.Copies()[0].File, 100)
	r, err := n.Scrub(context.Background())
	if err != nil || len(r.Findings) != 1 || r.Findings[0].Repaired || r.Objects != 0 {
		t.Fatalf("%+v, %v", r, err)
	}
	c.tick(30)
	if n.Err() != nil || n.copier.Progress() != "" {
		t.Fatal("the node failed or started a fetch:", n.Err())
	}
}

// TestScrubRepairsMetaTails checks that meta tails are repaired from their objects, and that a
// failed repair is reported.
func TestScrubRepairsMetaTails(t *testing.T) {
	c := newScrubCluster(t, 1, 3, nil, nil)
	n := c.node(1)
	c.evictAll(n)
	size := int64(n.ledger.Copies()[1].Bytes)
	for at := int64(0); at < size; at += size/9 + 1 {
		flipBit(t, c.fsys(n), c.fileOf(n, 1), at)
		f := c.scrubOneFinding(n)
		if !strings.HasSuffix(f.File, ".meta") || f.File != c.fileOf(n, 1) || !f.Repaired || f.From != nodeapi.FromStore ||
			f.Offset > size {
			t.Fatalf("finding for a flip at %d of %d: %+v", at, size, f)
		}
	}
	c.expectCleanScrub()
	c.checkAll()
	if err := c.fsys(n).Remove(c.fileOf(n, 0)); err != nil {
		t.Fatal(err)
	}
	if f := c.scrubOneFinding(n); !f.Repaired {
		t.Fatalf("%+v", f)
	}
	flipBit(t, c.fsys(n), c.fileOf(n, 1), size/2)
	c.faults = func(r objstore.Request) objstore.Fault {
		if r.Op == objstore.OpGet {
			return objstore.Fault{Kind: objstore.Overloaded}
		}
		return objstore.Fault{}
	}
	r, err := n.Scrub(context.Background())
	if err == nil || len(r.Findings) != 1 || r.Findings[0].Repaired || !strings.Contains(r.Findings[0].Reason, "not repaired") {
		t.Fatalf("while the store is down: %+v, %v", r, err)
	}
	c.faults = nil
	if f := c.scrubOneFinding(n); !f.Repaired {
		t.Fatalf("%+v", f)
	}
	c.expectCleanScrub()
}

// TestScrubRepairsObjects checks that the leader detects any kind of corrupt object and replaces it
// with its own file.
func TestScrubRepairsObjects(t *testing.T) {
	c := newScrubCluster(t, 3, 3, nil, nil)
	lead := c.leader()
	o := lead.ledger.Objects()[1].Object
	bodies := map[string]func(b []byte) []byte{
		"truncated": func(b []byte) []byte { return b[:len(b)-1] },
		"longer":    func(b []byte) []byte { return append(b, 0) },
		"empty":     func([]byte) []byte { return nil },
	}
	for at := uint64(0); at < o.Bytes; at += o.Bytes/5 + 1 {
		bodies[fmt.Sprintf("flipped at %d", at)] = func(b []byte) []byte { b[at] ^= 0x80; return b }
	}
	fixed := 0
	check := func(name string) {
		t.Helper()
		f := c.scrubOneFinding(lead)
		if !f.Repaired || f.From != nodeapi.FromLocal || !strings.HasSuffix(f.File, o.Name) {
			t.Fatalf("%s: %+v", name, f)
		}
		if fixed++; repairCount(lead, whatObject, "local_file") != fixed {
			t.Fatalf("%s: the metrics count %d repairs, want %d", name, repairCount(lead, whatObject, "local_file"), fixed)
		}
		data, head, err := objstore.ReadAll(context.Background(), c.store, o.Name, 1<<30)
		if err != nil || sha256.Sum256(data) != o.SHA256 || !bytes.Equal(head.SHA256, o.SHA256[:]) {
			t.Fatalf("%s: the object does not match its record: %v", name, err)
		}
		if m, err := objstore.ParseSegmentMetadata(head.Metadata); err != nil || m.Root != lead.ledger.Objects()[1].Root ||
			uint64(m.MetaOffset) != o.MetaOffset {
			t.Fatalf("%s: object metadata is %+v, %v", name, m, err)
		}
	}
	for name, change := range bodies {
		c.store.Tamper(o.Name, change)
		check(name)
	}
	if err := c.store.Delete(context.Background(), o.Name); err != nil {
		t.Fatal(err)
	}
	check("missing")
	foreign := objstore.BytesBody(make([]byte, o.Bytes))
	if err := c.store.Delete(context.Background(), o.Name); err != nil {
		t.Fatal(err)
	}
	if _, err := c.store.Put(context.Background(), o.Name, foreign, objstore.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	check("another object")
	c.expectCleanScrub()
	c.checkOneEach()
}

// TestScrubIgnoresTransientCorruption checks that an object is repaired only if two reads are
// corrupt, because a response can be corrupted in transit.
func TestScrubIgnoresTransientCorruption(t *testing.T) {
	c := newScrubCluster(t, 1, 2, nil, nil)
	n := c.node(1)
	gets := 0
	c.faults = func(r objstore.Request) objstore.Fault {
		if r.Op == objstore.OpGet && strings.HasPrefix(r.Key, "segments/") {
			if gets++; gets%2 == 1 {
				return objstore.Fault{Kind: objstore.Flipped, At: 1000}
			}
		}
		return objstore.Fault{}
	}
	if r := c.scrub(n); len(r.Findings) != 0 || r.Objects != 2 || gets != 4 {
		t.Fatalf("%+v after %d requests", r, gets)
	}
	for _, kind := range []objstore.FaultKind{objstore.Overloaded, objstore.Stalled, objstore.Cut, objstore.Refused} {
		c.faults = func(r objstore.Request) objstore.Fault {
			if r.Op == objstore.OpGet {
				return objstore.Fault{Kind: kind, At: 100}
			}
			return objstore.Fault{}
		}
		r, err := n.Scrub(context.Background())
		if !errors.Is(err, objstore.ErrUnavailable) || len(r.Findings) != 0 || r.Segments != 2 {
			t.Fatalf("%v: %+v, %v", kind, r, err)
		}
	}
	if deletes := c.store.Count(objstore.OpDelete); len(c.objects()) != 2 {
		t.Fatalf("%d objects are left after %d deletes", len(c.objects()), deletes)
	}
}

// TestScrubDeletesNothingOverFaultyLink checks that an object that reads differently each time is
// not treated as corrupt, and that a corrupt object is kept while the store rejects its
// replacement.
func TestScrubDeletesNothingOverFaultyLink(t *testing.T) {
	c := newScrubCluster(t, 1, 2, nil, nil)
	n := c.node(1)
	o := n.ledger.Objects()[0].Object
	deletes, gets := 0, int64(0)
	with := func(faults func(r objstore.Request) objstore.Fault) {
		gets = 0
		c.faults = func(r objstore.Request) objstore.Fault {
			if r.Op == objstore.OpDelete && strings.HasPrefix(r.Key, objstore.SegmentPrefix) {
				deletes++
			}
			return faults(r)
		}
	}
	deleted := func() bool { return deletes > 0 }
	with(func(r objstore.Request) objstore.Fault {
		if r.Op == objstore.OpGet {
			gets++
			return objstore.Fault{Kind: objstore.Flipped, At: 100 + gets}
		}
		return objstore.Fault{}
	})
	if r, err := n.Scrub(context.Background()); err == nil || len(r.Findings) != 0 || deleted() {
		t.Fatalf("%+v, %v", r, err)
	}
	c.store.Tamper(o.Name, func(b []byte) []byte { b[77] ^= 1; return b })
	with(func(r objstore.Request) objstore.Fault {
		if r.Op == objstore.OpPut {
			return objstore.Fault{Kind: objstore.Refused}
		}
		return objstore.Fault{}
	})
	if f := c.scrubOneFinding(n); f.Repaired || deleted() {
		t.Fatalf("%+v", f)
	}
	with(func(r objstore.Request) objstore.Fault {
		if r.Op == objstore.OpGet && r.Key == o.Name {
			if gets++; gets > 2 {
				return objstore.Fault{Kind: objstore.Flipped, At: 100 + gets}
			}
		}
		return objstore.Fault{}
	})
	if f := c.scrubOneFinding(n); f.Repaired || deleted() || !strings.Contains(f.Reason, "in transit") {
		t.Fatalf("%+v", f)
	}
	trialUploads := 0
	with(func(r objstore.Request) objstore.Fault {
		switch {
		case r.Op == objstore.OpPut && strings.HasPrefix(r.Key, objstore.ScratchPrefix+"mend-"):
			trialUploads++
		case r.Op == objstore.OpDelete && r.Key == o.Name:
			return objstore.Fault{Kind: objstore.Overloaded}
		}
		return objstore.Fault{}
	})
	for range 3 {
		if f := c.scrubOneFinding(n); f.Repaired || trialUploads > 1 {
			t.Fatalf("%+v, %d trial uploads", f, trialUploads)
		}
	}
	with(func(objstore.Request) objstore.Fault { return objstore.Fault{} })
	if f := c.scrubOneFinding(n); !f.Repaired || !deleted() {
		t.Fatalf("%+v", f)
	}
	c.expectCleanScrub()
	if err := c.store.Delete(t.Context(), o.Name); err != nil {
		t.Fatal(err)
	}
	deletes = 0
	// no delete, because another node may have uploaded it in the meantime
	if f := c.scrubOneFinding(n); !f.Repaired || deleted() {
		t.Fatalf("%+v", f)
	}
	c.expectCleanScrub()
}

// TestRepairKeepsItsFile checks that a previously planned eviction does not remove a file whose
// object is being repaired.
func TestRepairKeepsItsFile(t *testing.T) {
	c := newScrubCluster(t, 1, 2, nil, nil)
	n := c.node(1)
	r := n.ledger.Objects()[0]
	id := segmentID(r)
	c.store.Tamper(r.Object.Name, func(b []byte) []byte { b[77] ^= 1; return b })
	evict := func() {
		n.tier.Evict(context.Background(), id)
		if n.ledger.Placements()[0].Cold {
			t.Fatal("the last file of the segment was evicted")
		}
	}
	c.faults = func(q objstore.Request) objstore.Fault {
		if q.Op == objstore.OpPut {
			return objstore.Fault{Kind: objstore.Overloaded}
		}
		return objstore.Fault{}
	}
	if f := c.scrubOneFinding(n); f.Repaired {
		t.Fatalf("%+v", f)
	}
	evict() // between two attempts
	deleted, tried := false, 0
	c.faults = func(q objstore.Request) objstore.Fault {
		if q.Op == objstore.OpDelete && q.Key == r.Object.Name {
			deleted = true
		}
		if deleted && q.Op == objstore.OpPut {
			return objstore.Fault{Kind: objstore.Overloaded}
		}
		return objstore.Fault{}
	}
	c.onRequest = func(_ *machine, q objstore.Request, _ bool) {
		if q.Op != objstore.OpHead && n.scrubber.HasCorruptObject(id) { // the repair is in progress
			tried++
			evict()
		}
	}
	if f := c.scrubOneFinding(n); f.Repaired || !deleted || tried == 0 {
		t.Fatalf("%+v, deleted %v, %d evictions", f, deleted, tried)
	}
	evict()
	c.faults, c.onRequest = nil, nil
	c.until("the object is repaired", func() bool {
		c.tick(20)
		n.Driver().ScrubStep()
		return !n.scrubber.HasCorruptObject(id)
	})
	c.checkAll()
	c.expectCleanScrub()
}

// TestRepairRetryAfterObjectMarkedGood marks the object as good between its repair and the repair's
// final read, which fails. The retry must not rely on the earlier finding.
func TestRepairRetryAfterObjectMarkedGood(t *testing.T) {
	c := newScrubCluster(t, 1, 2, nil, nil)
	n := c.node(1)
	r := n.ledger.Objects()[0]
	c.store.Tamper(r.Object.Name, func(b []byte) []byte { b[77] ^= 1; return b })
	put := false
	c.faults = func(q objstore.Request) objstore.Fault {
		switch {
		case q.Key != r.Object.Name:
		case q.Op == objstore.OpPut:
			put = true
		case put && q.Op == objstore.OpGet:
			n.scrubber.MarkGood(segmentID(r))
			return objstore.Fault{Kind: objstore.Overloaded}
		}
		return objstore.Fault{}
	}
	if f := c.scrubOneFinding(n); f.Repaired || !put {
		t.Fatalf("%+v", f)
	}
	gets := int64(0)
	c.faults = func(q objstore.Request) objstore.Fault {
		if q.Op == objstore.OpGet && q.Key == r.Object.Name {
			gets++
			return objstore.Fault{Kind: objstore.Flipped, At: 100 + gets%50}
		}
		return objstore.Fault{}
	}
	for range 200 {
		c.tick(10)
		n.Driver().ScrubStep()
	}
	c.faults = nil
	c.expectCleanScrub()
	if !slices.Contains(c.objects(), r.Object.Name) {
		t.Fatal("the intact object was deleted")
	}
}

// TestScrubRepairsObjectsOfEvictedSegments checks that a leader without a local file fetches one
// from a member. If no member has one, the corruption is reported and all nodes keep running.
func TestScrubRepairsObjectsOfEvictedSegments(t *testing.T) {
	c := newScrubCluster(t, 3, 2, nil, nil)
	lead := c.leader()
	c.evictAll(lead)
	r := lead.ledger.Objects()[0]
	c.store.Tamper(r.Object.Name, func(b []byte) []byte { b[50] ^= 4; return b })
	f := c.scrubOneFinding(lead)
	if f.Repaired || !strings.Contains(f.Reason, "from a member") || !lead.scrubber.HasCorruptObject(f.Segment) {
		t.Fatalf("%+v", f)
	}
	c.until("a file of the segment", func() bool { return !lead.ledger.Copies()[0].Meta })
	requests, inProgress := 0, 0
	c.faults = func(q objstore.Request) objstore.Fault {
		if q.Key == r.Object.Name {
			if requests++; lead.scrubber.UnderRepair(whatObject, f.Segment) {
				inProgress++
			}
		}
		return objstore.Fault{}
	}
	for range 10 {
		if _, err := lead.Driver().ScrubStep(); err != nil {
			t.Fatal(err)
		}
		c.tick(1)
	}
	if repairCount(lead, whatObject, "local_file") != 1 || lead.scrubber.HasCorruptObject(f.Segment) {
		t.Fatal("the object is not repaired")
	}
	if requests == 0 || inProgress != requests { // otherwise a caller that waits for the repair would give up
		t.Fatalf("the repair was reported as in progress during %d of its %d requests", inProgress, requests)
	}
	c.faults = nil
	c.expectCleanScrub()
	c.checkAll()

	for _, m := range c.nodes {
		c.evictAll(m.node)
	}
	c.store.Tamper(r.Object.Name, func(b []byte) []byte { b[50] ^= 4; return b })
	if f := c.scrubOneFinding(lead); f.Repaired {
		t.Fatalf("%+v", f)
	}
	c.until("the fetch gives up", func() bool { return !lead.copier.AwaitsRepair(f.Segment) })
	c.tick(50)
	for _, m := range c.nodes {
		if m.node.Err() != nil {
			t.Fatal(m.node.Err())
		}
	}
	if !lead.scrubber.HasCorruptObject(f.Segment) || repairCount(lead, whatObject, "local_file") != 1 {
		t.Fatal("the object is marked as intact")
	}
}

// lockingStore never deletes segment objects.
type lockingStore struct{ objstore.Store }

func (s *lockingStore) Delete(ctx context.Context, key string) error {
	if strings.HasPrefix(key, objstore.SegmentPrefix) {
		return &objstore.Error{Op: "delete", Key: key, Err: objstore.ErrLocked}
	}
	return s.Store.Delete(ctx, key)
}

// TestScrubReportsLockedObject checks that a corrupt object under Object Lock is reported, and that
// the local files of its segment are kept.
func TestScrubReportsLockedObject(t *testing.T) {
	c := newScrubCluster(t, 1, 2, func(o *tier.Options) { o.Store = &lockingStore{o.Store} }, nil)
	n := c.node(1)
	name := n.ledger.Objects()[0].Object.Name
	c.store.Tamper(name, func(b []byte) []byte { b[50] ^= 4; return b })
	trialUploads := 0
	c.faults = func(r objstore.Request) objstore.Fault {
		if r.Op == objstore.OpPut && strings.HasPrefix(r.Key, objstore.ScratchPrefix+"mend-") {
			trialUploads++
		}
		return objstore.Fault{}
	}
	var f nodeapi.ScrubFinding
	for range 3 { // only one trial upload, because it may be locked as well
		f = c.scrubOneFinding(n)
		if f.Repaired || !strings.Contains(f.Reason, objstore.ErrLocked.Error()) || !strings.Contains(f.Reason, "retention") ||
			trialUploads != 1 {
			t.Fatalf("%+v after %d trial uploads", f, trialUploads)
		}
	}
	if got := c.objects(); !slices.Contains(got, name) || !n.scrubber.HasCorruptObject(f.Segment) {
		t.Fatalf("the store has %q", got)
	}
	r, err := c.runRound(n, true)
	if err != nil || len(r.Evicted) != 1 || r.Evicted[0] == f.Segment || n.ledger.Copies()[0].Meta {
		t.Fatalf("evicted: %+v, %v", r, err)
	}
}

// TestReadCorruptionTriggersRepair checks that a read that hits corruption in an object or its
// local meta tail triggers a repair, even on a follower with background scrubbing disabled.
func TestReadCorruptionTriggersRepair(t *testing.T) {
	c := newScrubCluster(t, 3, 2, nil, func(o *Options) { o.ScrubBytesPerSecond, o.Ledger.BlockCacheBytes = -1, -1 })
	n := c.follower()
	c.evictAll(n)
	read := func() error {
		it, err := n.ledger.Entries(ledger.EntriesOptions{})
		if err != nil {
			return err
		}
		for it.Next() {
		}
		_, err = n.ledger.Prove([]byte("key-00001"), ledger.Selector{}, nil)
		return errors.Join(it.Close(), err)
	}
	step := func() {
		t.Helper()
		for range 5 {
			if _, err := n.Driver().ScrubStep(); err != nil {
				t.Fatal(err)
			}
			c.tick(1)
		}
	}
	if step(); read() != nil || n.scrubber.Wait() != 0 {
		t.Fatal("test setup: the read fails or the scrubber has work")
	}
	name := n.ledger.Objects()[0].Object.Name
	c.store.Tamper(name, func(b []byte) []byte { b[50] ^= 4; return b })
	if err := read(); !vfs.IsCorrupt(err) {
		t.Fatalf("got %v, want a corruption error", err)
	}
	step()
	if err := read(); err != nil || repairCount(n, whatObject, "local_file") != 1 {
		t.Fatalf("after the repair: %v", err)
	}
	meta := n.ledger.Copies()[1]
	for at := int64(0); at < int64(meta.Bytes); at += 16 {
		flipBit(t, c.fsys(n), meta.File, at)
	}
	if err := read(); err != nil {
		t.Fatalf("with a corrupt meta tail: %v", err)
	}
	step()
	if err := read(); err != nil || repairCount(n, whatMeta, "object_store") != 1 {
		t.Fatalf("after the repair: %v", err)
	}
	c.store.Tamper(name, func(b []byte) []byte { b[50] ^= 4; return b })
	gets := c.store.Count(objstore.OpGet)
	for range 20 {
		_ = read()
		step()
	}
	if got := c.store.Count(objstore.OpGet) - gets; got > 200 {
		t.Fatalf("%d requests for a corrupt object", got)
	}
}

// TestScrubRespectsRate checks that ScrubStep stays within the rate limit, spreads a pass over its
// interval, visits every file and object, and resumes where it stopped.
func TestScrubRespectsRate(t *testing.T) {
	const rate = 64 << 10
	c := newScrubCluster(t, 1, 4, nil, func(o *Options) {
		o.ScrubBytesPerSecond, o.ScrubInterval, o.ScrubObjectsInterval = rate, 20*time.Second, 60*time.Second
	})
	n := c.node(1)
	largest := uint64(0)
	for _, cp := range n.ledger.Copies() {
		largest = max(largest, cp.Bytes)
	}
	read := func() (sum float64) {
		for _, what := range []string{whatFile, whatMeta, whatObject} {
			sum += scrubCounter(n, "bytes", what)
		}
		return sum
	}
	count := func(what string) float64 { return scrubCounter(n, "copies", what) }
	begun := c.now
	for c.now.Sub(begun) < 120*time.Second {
		for worked := true; worked; {
			var err error
			if worked, err = n.Driver().ScrubStep(); err != nil {
				t.Fatal(err)
			}
		}
		if most := rate*c.now.Sub(begun).Seconds() + float64(2*largest); read() > most {
			t.Fatalf("read %v bytes in %v", read(), c.now.Sub(begun))
		}
		c.now = c.now.Add(50 * time.Millisecond)
	}
	copies := float64(len(n.ledger.Copies()))
	if got := count(whatFile); got < 5*copies || got > 7*copies {
		t.Errorf("read %v files in six intervals, with %v files in total", got, copies)
	}
	if got := count(whatObject); got < 1.5*copies || got > 2*copies+1 {
		t.Errorf("read %v objects in two intervals, with %v objects in total", got, copies)
	}
}

// TestScrubStepFindsCorruption checks that background scrubbing finds corruption, with the same
// steps in every run.
func TestScrubStepFindsCorruption(t *testing.T) {
	var last string
	for range 2 {
		c := newScrubCluster(t, 1, 3, nil, func(o *Options) { o.ScrubInterval, o.ScrubObjectsInterval = time.Second, time.Second })
		n := c.node(1)
		flipBit(t, c.fsys(n), c.fileOf(n, 2), 77)
		name := n.ledger.Objects()[0].Object.Name
		c.store.Tamper(name, func(b []byte) []byte { b[50] ^= 4; return b })
		var log strings.Builder
		for range 40 {
			worked, err := n.Driver().ScrubStep()
			fmt.Fprintln(&log, worked, err, n.scrubber.Wait())
			c.tick(1)
		}
		if repairCount(n, whatFile, "object_store") != 1 || repairCount(n, whatObject, "local_file") != 1 {
			t.Fatal("the corruption was not repaired:\n" + log.String())
		}
		c.expectCleanScrub()
		if last != "" && last != log.String() {
			t.Fatalf("the steps differ:\n%s\nprevious run:\n%s", &log, last)
		}
		last = log.String()
	}
}

// TestMissingObjectIsNoticedWithoutRead checks that every node that has evicted a segment reports
// the loss of its object, and stops doing so once the object is back.
func TestMissingObjectIsNoticedWithoutRead(t *testing.T) {
	c := newScrubCluster(t, 3, 2, nil, nil)
	for _, m := range c.nodes {
		c.evictAll(m.node)
	}
	r := c.leader().ledger.Objects()[0]
	awaitReports := func(want int) {
		t.Helper()
		c.until(fmt.Sprint(want, " nodes report the object"), func() bool {
			reports := 0
			for _, m := range c.nodes {
				if _, err := m.node.Driver().ScrubStep(); err != nil {
					t.Fatal(err)
				}
				if slices.ContainsFunc(m.node.Status().Damaged, func(d nodeapi.Damage) bool { return d.What == whatObject }) {
					reports++
				}
			}
			return reports == want
		})
	}
	var saved []byte
	c.store.Tamper(r.Object.Name, func(b []byte) []byte { saved = slices.Clone(b); return b })
	if err := c.store.Delete(t.Context(), r.Object.Name); err != nil {
		t.Fatal(err)
	}
	awaitReports(3)
	if _, err := c.store.Put(t.Context(), r.Object.Name, objstore.BytesBody(saved), objstore.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	awaitReports(0)
}

// TestScrubRebuildsDerivedDataOfObject checks that an object is repaired from its own entries if no
// member has its file.
func TestScrubRebuildsDerivedDataOfObject(t *testing.T) {
	c := newScrubCluster(t, 1, 2, nil, nil)
	n := c.leader()
	c.evictAll(n)
	o := n.ledger.Objects()[0].Object
	c.store.Tamper(o.Name, func(b []byte) []byte { b[o.MetaOffset+20] ^= 4; return b })
	if f := c.scrubOneFinding(n); !f.Repaired {
		t.Fatalf("%+v", f)
	}
	c.expectCleanScrub()
}
