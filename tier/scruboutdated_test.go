package tier_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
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
			c := nodetest.NewScrubCluster(t, 3, 2, nil, nil)
			lagging := c.Follower()
			id := lagging.ID()
			c.EvictAll(lagging)
			// Block uploads. Otherwise the leader uploads the compacted segment and the member uses
			// that.
			putting := func(r objstore.Request) objstore.Fault {
				if r.Op == objstore.OpPut && strings.HasPrefix(r.Key, objstore.SegmentPrefix) {
					return objstore.Fault{Kind: objstore.Refused}
				}
				return objstore.Fault{}
			}
			c.Faults = putting
			c.Member(id).Suspended["compact"] = true
			for _, w := range c.Leader().Ledger().MergesLeft(true) {
				if _, err := c.AwaitOutcome(c.BeginCommand(c.Leader(), w.Data)); err != nil {
					t.Fatal(err)
				}
			}
			c.Until("the other members have compacted", func() bool { return c.Leader().Ledger().MergesDone() })
			outdated := lagging.Ledger().Placements()[0].Segment
			if _, ok := lagging.Ledger().Outdated(tlog.SegmentID(outdated.FirstSeq, outdated.LastSeq)); !ok {
				t.Fatalf("%+v is not outdated", outdated)
			}

			// Corruption in transit is retried.
			n := 0
			c.Faults = func(r objstore.Request) objstore.Fault {
				if n++; r.Op == objstore.OpGet && r.Key == outdated.Object.Name {
					return objstore.Fault{Kind: objstore.Flipped, At: int64(n)}
				}
				return putting(r)
			}
			clear(c.Member(id).Suspended)
			for range 5 {
				lagging.Driver().ScrubStep()
				c.Tick(1)
			}
			if err := lagging.Err(); err != nil {
				t.Fatal(err)
			}
			c.Faults = putting

			test.corrupt(c.Store, outdated.Object.Name)
			expectRebuild(c.Cluster, id)
			c.Faults = nil
			c.CheckAll()
			c.ExpectCleanScrub()
		})
	}
}

// TestLaggingCompactionUsesOutputObject checks that a member whose compaction inputs were evicted
// and swept uses the compacted segment from the store instead of rebuilding.
func TestLaggingCompactionUsesOutputObject(t *testing.T) {
	c := nodetest.NewScrubCluster(t, 3, 2, nil, nil)
	lagging := followerBehindCompaction(c)
	id := lagging.ID()
	outdated := lagging.Ledger().Placements()[0].Segment
	if _, ok := lagging.Ledger().Outdated(tlog.SegmentID(outdated.FirstSeq, outdated.LastSeq)); !ok {
		t.Fatalf("%+v is not outdated", outdated)
	}
	if err := c.Store.Delete(t.Context(), outdated.Object.Name); err != nil {
		t.Fatal(err)
	}
	met := false
	for key := range c.Wrote {
		if _, err := lagging.Ledger().Get([]byte(key), ledger.Selector{}); err != nil {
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
		c.Tick(1)
	}
	if err := lagging.Err(); err != nil {
		t.Fatal(err)
	}
	clear(c.Member(id).Suspended)
	c.Until("the compaction is installed locally", func() bool { return lagging.Ledger().MergesDone() })
	c.CheckAll()
	c.ExpectCleanScrub()
}

// TestLeaderWithCorruptCompactionOutput is like TestLaggingCompactionUsesOutputObject, but the
// output object is corrupt too, and the lagging member is the leader, which would have to repair
// it. It rebuilds from a peer, and the next leader repairs the object.
func TestLeaderWithCorruptCompactionOutput(t *testing.T) {
	c := nodetest.NewScrubCluster(t, 3, 2, nil, nil)
	lagging := followerBehindCompaction(c)
	id := lagging.ID()
	outdated := lagging.Ledger().Placements()[0].Segment
	if err := c.AwaitChange(c.Leader().Driver().BeginChange(membership.Transfer, id, c.Now.Add(1e10))); err != nil {
		t.Fatal(err)
	}
	if err := c.Store.Delete(t.Context(), outdated.Object.Name); err != nil {
		t.Fatal(err)
	}
	merge := lagging.Ledger().Objects()[0].Object.Name
	if merge == outdated.Object.Name || !c.Store.Tamper(merge, func(b []byte) []byte { b[50] ^= 4; return b }) {
		t.Fatal("the compacted segment has no object")
	}
	if f := c.ScrubOneFinding(lagging); f.Repaired || !lagging.Driver().Scrubber().HasCorruptObject(f.Segment) {
		t.Fatalf("%+v", f)
	}
	for key := range c.Wrote { // the failed reads trigger a check of the missing object
		lagging.Ledger().Get([]byte(key), ledger.Selector{})
	}
	expectRebuild(c.Cluster, id)
	if f := c.ScrubOneFinding(c.Leader()); !f.Repaired {
		t.Fatalf("%+v", f)
	}
	c.CheckAll()
	c.ExpectCleanScrub()
}

// TestFollowerWithCorruptCompactionOutput checks that a lagging follower waits until the leader has
// repaired the output object from its own file.
func TestFollowerWithCorruptCompactionOutput(t *testing.T) {
	c := nodetest.NewScrubCluster(t, 3, 2, nil, nil)
	lagging := followerBehindCompaction(c)
	id := lagging.ID()
	merge := lagging.Ledger().Objects()[0]
	if err := c.Store.Delete(t.Context(), lagging.Ledger().Placements()[0].Segment.Object.Name); err != nil {
		t.Fatal(err)
	}
	if !c.Store.Tamper(merge.Object.Name, func(b []byte) []byte { b[len(b)-300] ^= 4; return b }) {
		t.Fatal("the compacted segment has no object")
	}
	for range 3 { // the object's meta tail is corrupt
		lagging.Ledger().CompactStep()
	}
	meet := func() {
		for range 150 { // seconds; a checked object is not checked again for one minute
			for key := range c.Wrote {
				lagging.Ledger().Get([]byte(key), ledger.Selector{})
			}
			if _, err := lagging.Driver().ScrubStep(); err != nil {
				t.Fatal(err)
			}
			c.Tick(10)
		}
	}
	meet()
	if !lagging.Driver().Scrubber().HasCorruptObject(segmentID(merge)) {
		t.Fatal("the follower did not detect the corruption")
	}
	if f := c.ScrubOneFinding(c.Leader()); !f.Repaired {
		t.Fatalf("%+v", f)
	}
	meet()
	clear(c.Member(id).Suspended)
	c.Until("the compaction is installed locally", func() bool { return lagging.Ledger().MergesDone() })
	c.CheckAll()
	c.ExpectCleanScrub()
}

// followerBehindCompaction returns a follower that has evicted the inputs of a compaction that the
// other members have completed and uploaded.
func followerBehindCompaction(c *nodetest.TierCluster) *node.Node {
	c.T.Helper()
	lagging := c.Follower()
	c.EvictAll(lagging)
	c.Member(lagging.ID()).Suspended["compact"] = true
	for _, w := range c.Leader().Ledger().MergesLeft(true) {
		if _, err := c.AwaitOutcome(c.BeginCommand(c.Leader(), w.Data)); err != nil {
			c.T.Fatal(err)
		}
	}
	c.Until("the compacted segment has an object", func() bool { return c.Leader().Ledger().MergesDone() && c.AllUploaded() })
	return lagging
}

// expectRebuild scrubs until the member fails as corrupt, restarts it, and waits for its rebuild.
func expectRebuild(c *nodetest.Cluster, id uint64) {
	lagging := c.Node(id)
	c.Until("the node fails", func() bool {
		if lagging.Err() == nil {
			lagging.Driver().ScrubStep()
		}
		c.Tick(10)
		return lagging.Err() != nil
	})
	if !vfs.IsCorrupt(lagging.Err()) || !lagging.NeedsRebuild() {
		c.T.Fatal(lagging.Err())
	}
	c.Kill(id)
	c.Restart(id)
	c.Until("the node has rebuilt its state", func() bool {
		n := c.Node(id)
		return n.Err() == nil && n.Status().Ready && n.Ledger().MergesDone()
	})
}
