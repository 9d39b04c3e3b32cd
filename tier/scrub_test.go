package tier_test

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

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/ledger/prove"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

func segmentID(r manifest.Recorded) string { return tlog.SegmentID(r.FirstSeq, r.LastSeq) }

// TestScrubOfHealthyNodes checks that a scrub finds nothing and reads every file, every meta tail
// and, on the leader, every object.
func TestScrubOfHealthyNodes(t *testing.T) {
	c := nodetest.NewScrubCluster(t, 3, 3, nil, nil)
	c.EvictAll(c.Follower())
	for _, m := range c.Machines {
		n := m.Node
		var local, objects uint64
		copies := n.Ledger().Copies()
		for _, cp := range copies {
			local += cp.Bytes
		}
		recorded := n.Ledger().Objects()
		for _, r := range recorded {
			objects += r.Object.Bytes
		}
		if n != c.Leader() {
			recorded, objects = nil, 0
		}
		gets := c.Store.Count(objstore.OpGet)
		r := c.Scrub(n)
		if r.Segments != len(copies) || r.Objects != len(recorded) || r.Objects+r.SkippedObjects != len(n.Ledger().Objects()) ||
			len(r.Findings) != 0 {
			t.Fatalf("node %d: %+v of %d copies and %d objects", m.ID, r, len(copies), len(recorded))
		}
		// the parts that a table caches are read twice
		if r.Bytes < local+objects || r.Bytes > 4*local+objects {
			t.Fatalf("node %d: read %d bytes, with %d local and %d in objects", m.ID, r.Bytes, local, objects)
		}
		counted := nodetest.ScrubCounter(n, "bytes", nodetest.WhatFile) +
			nodetest.ScrubCounter(n, "bytes", nodetest.WhatMeta) +
			nodetest.ScrubCounter(n, "bytes", nodetest.WhatObject)
		if uint64(counted) != r.Bytes {
			t.Fatalf("node %d: the metrics count %v bytes, but %d were read", m.ID, counted, r.Bytes)
		}
		wantGets := int64(len(recorded))
		if n == c.Leader() {
			wantGets += 5 // "latest", the identity, the manifest, the checkpoint and a tile
		}
		if got := c.Store.Count(objstore.OpGet) - gets; got != wantGets {
			t.Fatalf("node %d: %d requests for %d objects", m.ID, got, len(recorded))
		}
	}
}

// TestScrubRepairsFiles checks that the scrubber finds a flipped bit anywhere in a segment file,
// and that the file is rebuilt if the bit is in derived data, or else fetched from a member.
func TestScrubRepairsFiles(t *testing.T) {
	c := nodetest.NewScrubCluster(t, 3, 3, nil, nil)
	n := c.Follower()
	size := int64(n.Ledger().Copies()[1].Bytes)
	rounds, rebuilt := 0, 0
	for at := int64(3); at < size; at += size/7 + 1 {
		nodetest.FlipBit(t, c.FSOf(n), c.FileOf(n, 1), at)
		f := c.ScrubOneFinding(n)
		if f.File != c.FileOf(n, 1) || f.Segment != n.Ledger().Copies()[1].ID || f.Reason == "" {
			t.Fatalf("finding for a flip at %d: %+v", at, f)
		}
		if f.Repaired {
			rebuilt++
			continue
		}
		c.Until("the repair", func() bool { return !n.Driver().Copier().AwaitsRepair(f.Segment) })
		rounds++
		if got := nodetest.RepairCount(n, nodetest.WhatFile, "member"); got != rounds {
			t.Fatalf("the metrics count %d repairs, want %d", got, rounds)
		}
	}
	if rounds == 0 || rebuilt == 0 || nodetest.RepairCount(n, nodetest.WhatFile, "local_file") != rebuilt {
		t.Fatalf("%d files were fetched and %d rebuilt", rounds, rebuilt)
	}
	c.ExpectCleanScrub()
	c.CheckAll()
}

// TestScrubFindsMissingFiles checks that a deleted file is detected although the node has it open.
func TestScrubFindsMissingFiles(t *testing.T) {
	c := nodetest.NewScrubCluster(t, 3, 2, nil, nil)
	n := c.Follower()
	if err := c.FSOf(n).Remove(c.FileOf(n, 0)); err != nil {
		t.Fatal(err)
	}
	if f := c.ScrubOneFinding(n); !strings.Contains(f.Reason, "deleted while open") {
		t.Fatalf("%+v", f)
	}
	c.Until("the repair", func() bool { return nodetest.RepairCount(n, nodetest.WhatFile, "member") == 1 })
	c.ExpectCleanScrub()
}

// TestScrubSingleNode checks that a node without peers repairs its files from the store. If the
// object is corrupt too, the node reports that and keeps running, and the file is repaired once the
// object is intact.
func TestScrubSingleNode(t *testing.T) {
	c := nodetest.NewScrubCluster(t, 1, 3, nil, nil)
	n := c.Node(1)
	nodetest.FlipBit(t, c.FSOf(n), c.FileOf(n, 1), 100)
	id := c.ScrubOneFinding(n).Segment
	c.Until("the repair", func() bool { return nodetest.RepairCount(n, nodetest.WhatFile, "object_store") == 1 })
	c.ExpectCleanScrub()
	c.CheckAll()

	object := n.Ledger().Objects()[2].Object.Name
	good, _, err := objstore.ReadAll(context.Background(), c.Store, object, 1<<30)
	if err != nil {
		t.Fatal(err)
	}
	c.Store.Tamper(object, func(b []byte) []byte { b[200] ^= 1; return b })
	nodetest.FlipBit(t, c.FSOf(n), c.FileOf(n, 2), 100)
	r := c.Scrub(n)
	if len(r.Findings) != 2 || r.Findings[0].Repaired || r.Findings[1].Repaired ||
		!strings.Contains(r.Findings[1].Reason, "not repaired") {
		t.Fatalf("%+v", r.Findings)
	}
	if d := n.Status().Damaged; len(d) != 2 || d[0].What != nodetest.WhatFile || d[1].What != nodetest.WhatObject ||
		d[0].Segment != r.Findings[0].Segment ||
		!strings.Contains(d[1].Problem, object) {
		t.Errorf("the status lists %+v", d)
	}
	gets := 0
	c.OnRequest = func(_ *nodetest.Machine, r objstore.Request, responded bool) {
		if r.Op == objstore.OpGet && r.Key == object && !responded {
			gets++
		}
	}
	c.Tick(100)
	if n.Err() != nil || nodetest.RepairCount(n, nodetest.WhatFile, "object_store") != 1 ||
		!n.Driver().Scrubber().HasCorruptObject(r.Findings[1].Segment) {
		t.Fatalf("after a while: %v, %d repairs", n.Err(), nodetest.RepairCount(n, nodetest.WhatFile, "object_store"))
	}
	if gets == 0 || gets > 10 {
		t.Fatalf("a corrupt object was requested %d times in ten seconds", gets)
	}
	c.Store.Tamper(object, func([]byte) []byte { return good })
	c.Tick(int(time.Minute / (100 * time.Millisecond))) // wait until the corrupt object is retried
	c.Until("the repair", func() bool { return nodetest.RepairCount(n, nodetest.WhatFile, "object_store") == 2 })
	c.ExpectCleanScrub()
	c.CheckAll()
	if d := n.Status().Damaged; len(d) != 0 {
		t.Errorf("the status lists %+v after all repairs", d)
	}
	if n.Driver().Scrubber().HasCorruptObject(r.Findings[1].Segment) || id == "" {
		t.Fatal("the object is still marked as corrupt")
	}
}

// TestScrubWithoutPeersOrStore checks that corruption that cannot be repaired has no other effect.
func TestScrubWithoutPeersOrStore(t *testing.T) {
	c := nodetest.NewCluster(t, 1, nodetest.WithoutCompaction)
	c.Leader()
	c.FillSegments(3)
	n := c.Node(1)
	nodetest.FlipBit(t, c.Member(1).FS, n.Ledger().Copies()[0].File, 100)
	r, err := n.Scrub(context.Background())
	if err != nil || len(r.Findings) != 1 || r.Findings[0].Repaired || r.Objects != 0 {
		t.Fatalf("%+v, %v", r, err)
	}
	c.Tick(30)
	if n.Err() != nil || n.Driver().Copier().Progress() != "" {
		t.Fatal("the node failed or started a fetch:", n.Err())
	}
}

// TestScrubRepairsMetaTails checks that meta tails are repaired from their objects, and that a
// failed repair is reported.
func TestScrubRepairsMetaTails(t *testing.T) {
	c := nodetest.NewScrubCluster(t, 1, 3, nil, nil)
	n := c.Node(1)
	c.EvictAll(n)
	size := int64(n.Ledger().Copies()[1].Bytes)
	for at := int64(0); at < size; at += size/9 + 1 {
		nodetest.FlipBit(t, c.FSOf(n), c.FileOf(n, 1), at)
		f := c.ScrubOneFinding(n)
		if !strings.HasSuffix(f.File, ".meta") || f.File != c.FileOf(n, 1) || !f.Repaired || f.From != nodeapi.FromStore ||
			f.Offset > size {
			t.Fatalf("finding for a flip at %d of %d: %+v", at, size, f)
		}
	}
	c.ExpectCleanScrub()
	c.CheckAll()
	if err := c.FSOf(n).Remove(c.FileOf(n, 0)); err != nil {
		t.Fatal(err)
	}
	if f := c.ScrubOneFinding(n); !f.Repaired {
		t.Fatalf("%+v", f)
	}
	nodetest.FlipBit(t, c.FSOf(n), c.FileOf(n, 1), size/2)
	c.Faults = func(r objstore.Request) objstore.Fault {
		if r.Op == objstore.OpGet {
			return objstore.Fault{Kind: objstore.Overloaded}
		}
		return objstore.Fault{}
	}
	r, err := n.Scrub(context.Background())
	if err == nil || len(r.Findings) != 1 || r.Findings[0].Repaired || !strings.Contains(r.Findings[0].Reason, "not repaired") {
		t.Fatalf("while the store is down: %+v, %v", r, err)
	}
	c.Faults = nil
	if f := c.ScrubOneFinding(n); !f.Repaired {
		t.Fatalf("%+v", f)
	}
	c.ExpectCleanScrub()
}

// TestScrubRepairsObjects checks that the leader detects any kind of corrupt object and replaces it
// with its own file.
func TestScrubRepairsObjects(t *testing.T) {
	c := nodetest.NewScrubCluster(t, 3, 3, nil, nil)
	lead := c.Leader()
	o := lead.Ledger().Objects()[1].Object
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
		f := c.ScrubOneFinding(lead)
		if !f.Repaired || f.From != nodeapi.FromLocal || !strings.HasSuffix(f.File, o.Name) {
			t.Fatalf("%s: %+v", name, f)
		}
		if fixed++; nodetest.RepairCount(lead, nodetest.WhatObject, "local_file") != fixed {
			t.Fatalf("%s: the metrics count %d repairs, want %d", name, nodetest.RepairCount(lead, nodetest.WhatObject, "local_file"), fixed)
		}
		data, head, err := objstore.ReadAll(context.Background(), c.Store, o.Name, 1<<30)
		if err != nil || sha256.Sum256(data) != o.SHA256 || !bytes.Equal(head.SHA256, o.SHA256[:]) {
			t.Fatalf("%s: the object does not match its record: %v", name, err)
		}
		if m, err := objstore.ParseSegmentMetadata(head.Metadata); err != nil || m.Root != lead.Ledger().Objects()[1].Root ||
			uint64(m.MetaOffset) != o.MetaOffset {
			t.Fatalf("%s: object metadata is %+v, %v", name, m, err)
		}
	}
	for name, change := range bodies {
		c.Store.Tamper(o.Name, change)
		check(name)
	}
	if err := c.Store.Delete(context.Background(), o.Name); err != nil {
		t.Fatal(err)
	}
	check("missing")
	foreign := objstore.BytesBody(make([]byte, o.Bytes))
	if err := c.Store.Delete(context.Background(), o.Name); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Store.Put(context.Background(), o.Name, foreign, objstore.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	check("another object")
	c.ExpectCleanScrub()
	c.CheckOneEach()
}

// TestScrubIgnoresTransientCorruption checks that an object is repaired only if two reads are
// corrupt, because a response can be corrupted in transit.
func TestScrubIgnoresTransientCorruption(t *testing.T) {
	c := nodetest.NewScrubCluster(t, 1, 2, nil, nil)
	n := c.Node(1)
	gets := 0
	c.Faults = func(r objstore.Request) objstore.Fault {
		if r.Op == objstore.OpGet && strings.HasPrefix(r.Key, "segments/") {
			if gets++; gets%2 == 1 {
				return objstore.Fault{Kind: objstore.Flipped, At: 1000}
			}
		}
		return objstore.Fault{}
	}
	if r := c.Scrub(n); len(r.Findings) != 0 || r.Objects != 2 || gets != 4 {
		t.Fatalf("%+v after %d requests", r, gets)
	}
	for _, kind := range []objstore.FaultKind{objstore.Overloaded, objstore.Stalled, objstore.Cut, objstore.Refused} {
		c.Faults = func(r objstore.Request) objstore.Fault {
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
	if deletes := c.Store.Count(objstore.OpDelete); len(c.Objects()) != 2 {
		t.Fatalf("%d objects are left after %d deletes", len(c.Objects()), deletes)
	}
}

// TestScrubDeletesNothingOverFaultyLink checks that an object that reads differently each time is
// not treated as corrupt, and that a corrupt object is kept while the store rejects its
// replacement.
func TestScrubDeletesNothingOverFaultyLink(t *testing.T) {
	c := nodetest.NewScrubCluster(t, 1, 2, nil, nil)
	n := c.Node(1)
	o := n.Ledger().Objects()[0].Object
	deletes, gets := 0, int64(0)
	with := func(faults func(r objstore.Request) objstore.Fault) {
		gets = 0
		c.Faults = func(r objstore.Request) objstore.Fault {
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
	c.Store.Tamper(o.Name, func(b []byte) []byte { b[77] ^= 1; return b })
	with(func(r objstore.Request) objstore.Fault {
		if r.Op == objstore.OpPut {
			return objstore.Fault{Kind: objstore.Refused}
		}
		return objstore.Fault{}
	})
	if f := c.ScrubOneFinding(n); f.Repaired || deleted() {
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
	if f := c.ScrubOneFinding(n); f.Repaired || deleted() || !strings.Contains(f.Reason, "in transit") {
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
		if f := c.ScrubOneFinding(n); f.Repaired || trialUploads > 1 {
			t.Fatalf("%+v, %d trial uploads", f, trialUploads)
		}
	}
	with(func(objstore.Request) objstore.Fault { return objstore.Fault{} })
	if f := c.ScrubOneFinding(n); !f.Repaired || !deleted() {
		t.Fatalf("%+v", f)
	}
	c.ExpectCleanScrub()
	if err := c.Store.Delete(t.Context(), o.Name); err != nil {
		t.Fatal(err)
	}
	deletes = 0
	// no delete, because another node may have uploaded it in the meantime
	if f := c.ScrubOneFinding(n); !f.Repaired || deleted() {
		t.Fatalf("%+v", f)
	}
	c.ExpectCleanScrub()
}

// TestRepairKeepsItsFile checks that a previously planned eviction does not remove a file whose
// object is being repaired.
func TestRepairKeepsItsFile(t *testing.T) {
	c := nodetest.NewScrubCluster(t, 1, 2, nil, nil)
	n := c.Node(1)
	r := n.Ledger().Objects()[0]
	id := segmentID(r)
	c.Store.Tamper(r.Object.Name, func(b []byte) []byte { b[77] ^= 1; return b })
	evict := func() {
		n.Driver().TierDaemon().Evict(context.Background(), id)
		if n.Ledger().Placements()[0].Cold {
			t.Fatal("the last file of the segment was evicted")
		}
	}
	c.Faults = func(q objstore.Request) objstore.Fault {
		if q.Op == objstore.OpPut {
			return objstore.Fault{Kind: objstore.Overloaded}
		}
		return objstore.Fault{}
	}
	if f := c.ScrubOneFinding(n); f.Repaired {
		t.Fatalf("%+v", f)
	}
	evict() // between two attempts
	deleted, tried := false, 0
	c.Faults = func(q objstore.Request) objstore.Fault {
		if q.Op == objstore.OpDelete && q.Key == r.Object.Name {
			deleted = true
		}
		if deleted && q.Op == objstore.OpPut {
			return objstore.Fault{Kind: objstore.Overloaded}
		}
		return objstore.Fault{}
	}
	c.OnRequest = func(_ *nodetest.Machine, q objstore.Request, _ bool) {
		if q.Op != objstore.OpHead && n.Driver().Scrubber().HasCorruptObject(id) { // the repair is in progress
			tried++
			evict()
		}
	}
	if f := c.ScrubOneFinding(n); f.Repaired || !deleted || tried == 0 {
		t.Fatalf("%+v, deleted %v, %d evictions", f, deleted, tried)
	}
	evict()
	c.Faults, c.OnRequest = nil, nil
	c.Until("the object is repaired", func() bool {
		c.Tick(20)
		n.Driver().ScrubStep()
		return !n.Driver().Scrubber().HasCorruptObject(id)
	})
	c.CheckAll()
	c.ExpectCleanScrub()
}

// TestRepairRetryAfterObjectMarkedGood marks the object as good between its repair and the repair's
// final read, which fails. The retry must not rely on the earlier finding.
func TestRepairRetryAfterObjectMarkedGood(t *testing.T) {
	c := nodetest.NewScrubCluster(t, 1, 2, nil, nil)
	n := c.Node(1)
	r := n.Ledger().Objects()[0]
	c.Store.Tamper(r.Object.Name, func(b []byte) []byte { b[77] ^= 1; return b })
	put := false
	c.Faults = func(q objstore.Request) objstore.Fault {
		switch {
		case q.Key != r.Object.Name:
		case q.Op == objstore.OpPut:
			put = true
		case put && q.Op == objstore.OpGet:
			n.Driver().Scrubber().MarkGood(segmentID(r))
			return objstore.Fault{Kind: objstore.Overloaded}
		}
		return objstore.Fault{}
	}
	if f := c.ScrubOneFinding(n); f.Repaired || !put {
		t.Fatalf("%+v", f)
	}
	gets := int64(0)
	c.Faults = func(q objstore.Request) objstore.Fault {
		if q.Op == objstore.OpGet && q.Key == r.Object.Name {
			gets++
			return objstore.Fault{Kind: objstore.Flipped, At: 100 + gets%50}
		}
		return objstore.Fault{}
	}
	for range 200 {
		c.Tick(10)
		n.Driver().ScrubStep()
	}
	c.Faults = nil
	c.ExpectCleanScrub()
	if !slices.Contains(c.Objects(), r.Object.Name) {
		t.Fatal("the intact object was deleted")
	}
}

// TestScrubRepairsObjectsOfEvictedSegments checks that a leader without a local file fetches one
// from a member. If no member has one, the corruption is reported and all nodes keep running.
func TestScrubRepairsObjectsOfEvictedSegments(t *testing.T) {
	c := nodetest.NewScrubCluster(t, 3, 2, nil, nil)
	lead := c.Leader()
	c.EvictAll(lead)
	r := lead.Ledger().Objects()[0]
	c.Store.Tamper(r.Object.Name, func(b []byte) []byte { b[50] ^= 4; return b })
	f := c.ScrubOneFinding(lead)
	if f.Repaired || !strings.Contains(f.Reason, "from a member") || !lead.Driver().Scrubber().HasCorruptObject(f.Segment) {
		t.Fatalf("%+v", f)
	}
	c.Until("a file of the segment", func() bool { return !lead.Ledger().Copies()[0].Meta })
	requests, inProgress := 0, 0
	c.Faults = func(q objstore.Request) objstore.Fault {
		if q.Key == r.Object.Name {
			if requests++; lead.Driver().Scrubber().UnderRepair(nodetest.WhatObject, f.Segment) {
				inProgress++
			}
		}
		return objstore.Fault{}
	}
	for range 10 {
		if _, err := lead.Driver().ScrubStep(); err != nil {
			t.Fatal(err)
		}
		c.Tick(1)
	}
	if nodetest.RepairCount(lead, nodetest.WhatObject, "local_file") != 1 || lead.Driver().Scrubber().HasCorruptObject(f.Segment) {
		t.Fatal("the object is not repaired")
	}
	if requests == 0 || inProgress != requests { // otherwise a caller that waits for the repair would give up
		t.Fatalf("the repair was reported as in progress during %d of its %d requests", inProgress, requests)
	}
	c.Faults = nil
	c.ExpectCleanScrub()
	c.CheckAll()

	for _, m := range c.Machines {
		c.EvictAll(m.Node)
	}
	c.Store.Tamper(r.Object.Name, func(b []byte) []byte { b[50] ^= 4; return b })
	if f := c.ScrubOneFinding(lead); f.Repaired {
		t.Fatalf("%+v", f)
	}
	c.Until("the fetch gives up", func() bool { return !lead.Driver().Copier().AwaitsRepair(f.Segment) })
	c.Tick(50)
	for _, m := range c.Machines {
		if m.Node.Err() != nil {
			t.Fatal(m.Node.Err())
		}
	}
	if !lead.Driver().Scrubber().HasCorruptObject(f.Segment) || nodetest.RepairCount(lead, nodetest.WhatObject, "local_file") != 1 {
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
	c := nodetest.NewScrubCluster(t, 1, 2, func(o *tier.Options) { o.Store = &lockingStore{o.Store} }, nil)
	n := c.Node(1)
	name := n.Ledger().Objects()[0].Object.Name
	c.Store.Tamper(name, func(b []byte) []byte { b[50] ^= 4; return b })
	trialUploads := 0
	c.Faults = func(r objstore.Request) objstore.Fault {
		if r.Op == objstore.OpPut && strings.HasPrefix(r.Key, objstore.ScratchPrefix+"mend-") {
			trialUploads++
		}
		return objstore.Fault{}
	}
	var f nodeapi.ScrubFinding
	for range 3 { // only one trial upload, because it may be locked as well
		f = c.ScrubOneFinding(n)
		if f.Repaired || !strings.Contains(f.Reason, objstore.ErrLocked.Error()) || !strings.Contains(f.Reason, "retention") ||
			trialUploads != 1 {
			t.Fatalf("%+v after %d trial uploads", f, trialUploads)
		}
	}
	if got := c.Objects(); !slices.Contains(got, name) || !n.Driver().Scrubber().HasCorruptObject(f.Segment) {
		t.Fatalf("the store has %q", got)
	}
	r, err := c.RunRound(n, true)
	if err != nil || len(r.Evicted) != 1 || r.Evicted[0] == f.Segment || n.Ledger().Copies()[0].Meta {
		t.Fatalf("evicted: %+v, %v", r, err)
	}
}

// TestReadCorruptionTriggersRepair checks that a read that hits corruption in an object or its
// local meta tail triggers a repair, even on a follower with background scrubbing disabled.
func TestReadCorruptionTriggersRepair(t *testing.T) {
	c := nodetest.NewScrubCluster(t, 3, 2, nil, func(o *node.Options) { o.ScrubBytesPerSecond, o.Ledger.BlockCacheBytes = -1, -1 })
	n := c.Follower()
	c.EvictAll(n)
	read := func() error {
		it, err := n.Ledger().Entries(ledger.EntriesOptions{})
		if err != nil {
			return err
		}
		for it.Next() {
		}
		_, err = prove.New(n.Ledger()).Prove([]byte("key-00001"), ledger.Selector{}, nil)
		return errors.Join(it.Close(), err)
	}
	step := func() {
		t.Helper()
		for range 5 {
			if _, err := n.Driver().ScrubStep(); err != nil {
				t.Fatal(err)
			}
			c.Tick(1)
		}
	}
	if step(); read() != nil || n.Driver().Scrubber().Wait() != 0 {
		t.Fatal("test setup: the read fails or the scrubber has work")
	}
	name := n.Ledger().Objects()[0].Object.Name
	c.Store.Tamper(name, func(b []byte) []byte { b[50] ^= 4; return b })
	if err := read(); !vfs.IsCorrupt(err) {
		t.Fatalf("got %v, want a corruption error", err)
	}
	step()
	if err := read(); err != nil || nodetest.RepairCount(n, nodetest.WhatObject, "local_file") != 1 {
		t.Fatalf("after the repair: %v", err)
	}
	meta := n.Ledger().Copies()[1]
	for at := int64(0); at < int64(meta.Bytes); at += 16 {
		nodetest.FlipBit(t, c.FSOf(n), meta.File, at)
	}
	if err := read(); err != nil {
		t.Fatalf("with a corrupt meta tail: %v", err)
	}
	step()
	if err := read(); err != nil || nodetest.RepairCount(n, nodetest.WhatMeta, "object_store") != 1 {
		t.Fatalf("after the repair: %v", err)
	}
	c.Store.Tamper(name, func(b []byte) []byte { b[50] ^= 4; return b })
	gets := c.Store.Count(objstore.OpGet)
	for range 20 {
		_ = read()
		step()
	}
	if got := c.Store.Count(objstore.OpGet) - gets; got > 200 {
		t.Fatalf("%d requests for a corrupt object", got)
	}
}

// TestScrubRespectsRate checks that ScrubStep stays within the rate limit, spreads a pass over its
// interval, visits every file and object, and resumes where it stopped.
func TestScrubRespectsRate(t *testing.T) {
	const rate = 64 << 10
	c := nodetest.NewScrubCluster(t, 1, 4, nil, func(o *node.Options) {
		o.ScrubBytesPerSecond, o.ScrubInterval, o.ScrubObjectsInterval = rate, 20*time.Second, 60*time.Second
	})
	n := c.Node(1)
	largest := uint64(0)
	for _, cp := range n.Ledger().Copies() {
		largest = max(largest, cp.Bytes)
	}
	read := func() (sum float64) {
		for _, what := range []string{nodetest.WhatFile, nodetest.WhatMeta, nodetest.WhatObject} {
			sum += nodetest.ScrubCounter(n, "bytes", what)
		}
		return sum
	}
	count := func(what string) float64 { return nodetest.ScrubCounter(n, "copies", what) }
	begun := c.Now
	for c.Now.Sub(begun) < 120*time.Second {
		for worked := true; worked; {
			var err error
			if worked, err = n.Driver().ScrubStep(); err != nil {
				t.Fatal(err)
			}
		}
		if most := rate*c.Now.Sub(begun).Seconds() + float64(2*largest); read() > most {
			t.Fatalf("read %v bytes in %v", read(), c.Now.Sub(begun))
		}
		c.Now = c.Now.Add(50 * time.Millisecond)
	}
	copies := float64(len(n.Ledger().Copies()))
	if got := count(nodetest.WhatFile); got < 5*copies || got > 7*copies {
		t.Errorf("read %v files in six intervals, with %v files in total", got, copies)
	}
	if got := count(nodetest.WhatObject); got < 1.5*copies || got > 2*copies+1 {
		t.Errorf("read %v objects in two intervals, with %v objects in total", got, copies)
	}
}

// TestScrubStepFindsCorruption checks that background scrubbing finds corruption, with the same
// steps in every run.
func TestScrubStepFindsCorruption(t *testing.T) {
	var last string
	for range 2 {
		c := nodetest.NewScrubCluster(t, 1, 3, nil, func(o *node.Options) {
			o.ScrubInterval, o.ScrubObjectsInterval = time.Second,
				time.Second
		})
		n := c.Node(1)
		nodetest.FlipBit(t, c.FSOf(n), c.FileOf(n, 2), 77)
		name := n.Ledger().Objects()[0].Object.Name
		c.Store.Tamper(name, func(b []byte) []byte { b[50] ^= 4; return b })
		var log strings.Builder
		for range 40 {
			worked, err := n.Driver().ScrubStep()
			fmt.Fprintln(&log, worked, err, n.Driver().Scrubber().Wait())
			c.Tick(1)
		}
		if nodetest.RepairCount(n, nodetest.WhatFile, "object_store") != 1 || nodetest.RepairCount(n, nodetest.WhatObject, "local_file") != 1 {
			t.Fatal("the corruption was not repaired:\n" + log.String())
		}
		c.ExpectCleanScrub()
		if last != "" && last != log.String() {
			t.Fatalf("the steps differ:\n%s\nprevious run:\n%s", &log, last)
		}
		last = log.String()
	}
}

// TestMissingObjectIsNoticedWithoutRead checks that every node that has evicted a segment reports
// the loss of its object, and stops doing so once the object is back.
func TestMissingObjectIsNoticedWithoutRead(t *testing.T) {
	c := nodetest.NewScrubCluster(t, 3, 2, nil, nil)
	for _, m := range c.Machines {
		c.EvictAll(m.Node)
	}
	r := c.Leader().Ledger().Objects()[0]
	awaitReports := func(want int) {
		t.Helper()
		c.Until(fmt.Sprint(want, " nodes report the object"), func() bool {
			reports := 0
			for _, m := range c.Machines {
				if _, err := m.Node.Driver().ScrubStep(); err != nil {
					t.Fatal(err)
				}
				if slices.ContainsFunc(m.Node.Status().Damaged, func(d nodeapi.Damage) bool { return d.What == nodetest.WhatObject }) {
					reports++
				}
			}
			return reports == want
		})
	}
	var saved []byte
	c.Store.Tamper(r.Object.Name, func(b []byte) []byte { saved = slices.Clone(b); return b })
	if err := c.Store.Delete(t.Context(), r.Object.Name); err != nil {
		t.Fatal(err)
	}
	awaitReports(3)
	if _, err := c.Store.Put(t.Context(), r.Object.Name, objstore.BytesBody(saved), objstore.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	awaitReports(0)
}

// TestScrubRebuildsDerivedDataOfObject checks that an object is repaired from its own entries if no
// member has its file.
func TestScrubRebuildsDerivedDataOfObject(t *testing.T) {
	c := nodetest.NewScrubCluster(t, 1, 2, nil, nil)
	n := c.Leader()
	c.EvictAll(n)
	o := n.Ledger().Objects()[0].Object
	c.Store.Tamper(o.Name, func(b []byte) []byte { b[o.MetaOffset+20] ^= 4; return b })
	if f := c.ScrubOneFinding(n); !f.Repaired {
		t.Fatalf("%+v", f)
	}
	c.ExpectCleanScrub()
}
