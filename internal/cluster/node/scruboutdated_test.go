package node

import (
	"errors"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// TestLaggingCompactionWithoutInputs covers a member that has evicted the inputs of a compaction
// that the others have completed. If an input object is corrupt or swept, the member rebuilds from
// a peer. Corruption in transit must not trigger a rebuild.
func TestLaggingCompactionWithoutInputs(t *testing.T) {
	for _, test := range []struct {
		name    string
		corrupt func(s *objstore.Mem, object string)
	}{
		{"corrupt", func(s *objstore.Mem, object string) {
			s.Tamper(object, func(b []byte) []byte { b[50] ^= 4; return b })
		}},
		{"swept", func(s *objstore.Mem, object string) {
			if err := s.Delete(t.Context(), object); err != nil {
				t.Fatal(err)
			}
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := newScrubCluster(t, 3, 2, nil, nil)
			lagging := c.follower()
			id := lagging.opts.NodeID
			c.evictAll(lagging)
			// Block uploads. Otherwise the leader uploads the compacted segment and the member uses
			// that.
			putting := func(r objstore.Request) objstore.Fault {
				if r.Op == objstore.OpPut && strings.HasPrefix(r.Key, objstore.SegmentPrefix) {
					return objstore.Fault{Kind: objstore.Refused}
				}
				return objstore.Fault{}
			}
			c.faults = putting
			c.member(id).suspended["compact"] = true
			for _, w := range c.leader().ledger.MergesLeft(true) {
				if _, err := c.awaitOutcome(c.beginCommand(c.leader(), w.Data)); err != nil {
					t.Fatal(err)
				}
			}
			c.until("the other members have compacted", func() bool { return c.leader().ledger.MergesDone() })
			outdated := lagging.ledger.Placements()[0].Segment
			if _, ok := lagging.ledger.Outdated(tlog.SegmentID(outdated.FirstSeq, outdated.LastSeq)); !ok {
				t.Fatalf("%+v is not outdated", outdated)
			}

			// Corruption in transit is retried.
			n := 0
			c.faults = func(r objstore.Request) objstore.Fault {
				if n++; r.Op == objstore.OpGet && r.Key == outdated.Object.Name {
					return objstore.Fault{Kind: objstore.Flipped, At: int64(n)}
				}
				return putting(r)
			}
			clear(c.member(id).suspended)
			for range 5 {
				lagging.Driver().ScrubStep()
				c.tick(1)
			}
			if err := lagging.Err(); err != nil {
				t.Fatal(err)
			}
			c.faults = putting

			test.corrupt(c.store, outdated.Object.Name)
			c.expectRebuild(id)
			c.faults = nil
			c.checkAll()
			c.expectCleanScrub()
		})
	}
}

// TestLaggingCompactionUsesOutputObject checks that a member whose compaction inputs were evicted
// and swept uses the compacted segment from the store instead of rebuilding.
func TestLaggingCompactionUsesOutputObject(t *testing.T) {
	c := newScrubCluster(t, 3, 2, nil, nil)
	lagging := c.followerBehindCompaction()
	id := lagging.opts.NodeID
	outdated := lagging.ledger.Placements()[0].Segment
	if _, ok := lagging.ledger.Outdated(tlog.SegmentID(outdated.FirstSeq, outdated.LastSeq)); !ok {
		t.Fatalf("%+v is not outdated", outdated)
	}
	if err := c.store.Delete(t.Context(), outdated.Object.Name); err != nil {
		t.Fatal(err)
	}
	met := false
	for key := range c.wrote {
		if _, err := lagging.ledger.Get([]byte(key), ledger.Selector{}); err != nil {
			if met = errors.As(err, new(*ledger.ColdError)); !met || vfs.IsCorrupt(err) {
				t.Fatalf("read of a compacted entry: %v", err)
			}
		}
	}
	if !met {
		t.Fatal("no read hit the missing object")
	}
	for range 10 {
		lagging.Driver().ScrubStep()
		c.tick(1)
	}
	if err := lagging.Err(); err != nil {
		t.Fatal(err)
	}
	clear(c.member(id).suspended)
	c.until("the compaction is installed locally", func() bool { return lagging.ledger.MergesDone() })
	c.checkAll()
	c.expectCleanScrub()
}

// TestLeaderWithCorruptCompactionOutput is like TestLaggingCompactionUsesOutputObject, but the
// output object is corrupt too, and the lagging member is the leader, which would have to repair
// it. It rebuilds from a peer, and the next leader repairs the object.
func TestLeaderWithCorruptCompactionOutput(t *testing.T) {
	c := newScrubCluster(t, 3, 2, nil, nil)
	lagging := c.followerBehindCompaction()
	id := lagging.opts.NodeID
	outdated := lagging.ledger.Placements()[0].Segment
	if err := c.awaitChange(c.leader().Driver().BeginChange(membership.Transfer, id, c.now.Add(1e10))); err != nil {
		t.Fatal(err)
	}
	if err := c.store.Delete(t.Context(), outdated.Object.Name); err != nil {
		t.Fatal(err)
	}
	merge := lagging.ledger.Objects()[0].Object.Name
	if merge == outdated.Object.Name || !c.store.Tamper(merge, func(b []byte) []byte { b[50] ^= 4; return b }) {
		t.Fatal("the compacted segment has no object")
	}
	if f := c.scrubOneFinding(lagging); f.Repaired || !lagging.scrubber.HasCorruptObject(f.Segment) {
		t.Fatalf("%+v", f)
	}
	for key := range c.wrote { // the failed reads trigger a check of the missing object
		lagging.ledger.Get([]byte(key), ledger.Selector{})
	}
	c.expectRebuild(id)
	if f := c.scrubOneFinding(c.leader()); !f.Repaired {
		t.Fatalf("%+v", f)
	}
	c.checkAll()
	c.expectCleanScrub()
}

// TestFollowerWithCorruptCompactionOutput checks that a lagging follower waits until the leader has
// repaired the output object from its own file.
func TestFollowerWithCorruptCompactionOutput(t *testing.T) {
	c := newScrubCluster(t, 3, 2, nil, nil)
	lagging := c.followerBehindCompaction()
	id := lagging.opts.NodeID
	merge := lagging.ledger.Objects()[0]
	if err := c.store.Delete(t.Context(), lagging.ledger.Placements()[0].Segment.Object.Name); err != nil {
		t.Fatal(err)
	}
	if !c.store.Tamper(merge.Object.Name, func(b []byte) []byte { b[len(b)-300] ^= 4; return b }) {
		t.Fatal("the compacted segment has no object")
	}
	for range 3 { // the object's meta tail is corrupt
		lagging.ledger.CompactStep()
	}
	meet := func() {
		for range 150 { // seconds; a checked object is not checked again for one minute
			for key := range c.wrote {
				lagging.ledger.Get([]byte(key), ledger.Selector{})
			}
			if _, err := lagging.Driver().ScrubStep(); err != nil {
				t.Fatal(err)
			}
			c.tick(10)
		}
	}
	meet()
	if !lagging.scrubber.HasCorruptObject(segmentID(merge)) {
		t.Fatal("the follower did not detect the corruption")
	}
	if f := c.scrubOneFinding(c.leader()); !f.Repaired {
		t.Fatalf("%+v", f)
	}
	meet()
	clear(c.member(id).suspended)
	c.until("the compaction is installed locally", func() bool { return lagging.ledger.MergesDone() })
	c.checkAll()
	c.expectCleanScrub()
}

// followerBehindCompaction returns a follower that has evicted the inputs of a compaction that the
// other members have completed and uploaded.
func (c *tierCluster) followerBehindCompaction() *Node {
	c.t.Helper()
	lagging := c.follower()
	c.evictAll(lagging)
	c.member(lagging.opts.NodeID).suspended["compact"] = true
	for _, w := range c.leader().ledger.MergesLeft(true) {
		if _, err := c.awaitOutcome(c.beginCommand(c.leader(), w.Data)); err != nil {
			c.t.Fatal(err)
		}
	}
	c.until("the compacted segment has an object", func() bool { return c.leader().ledger.MergesDone() && c.allUploaded() })
	return lagging
}

// expectRebuild scrubs until the member fails as corrupt, restarts it, and waits for its rebuild.
func (c *cluster) expectRebuild(id uint64) {
	lagging := c.node(id)
	c.until("the node fails", func() bool {
		if lagging.Err() == nil {
			lagging.Driver().ScrubStep()
		}
		c.tick(10)
		return lagging.Err() != nil
	})
	if !vfs.IsCorrupt(lagging.Err()) || !lagging.NeedsRebuild() {
		c.t.Fatal(lagging.Err())
	}
	c.kill(id)
	c.restart(id)
	c.until("the node has rebuilt its state", func() bool {
		n := c.node(id)
		return n.Err() == nil && n.Status().Ready && n.ledger.MergesDone()
	})
}
