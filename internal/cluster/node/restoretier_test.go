package node

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// TestRepeatedRestores runs a series of clusters on one bucket. Each is restored from its
// predecessor, which loses all disks at an arbitrary point among seals, compactions, uploads and
// evictions. Each must have the published entries, record and publish them again, and sweep its
// predecessors' objects once an operator has discarded them.
func TestRepeatedRestores(t *testing.T) {
	tune := func(o *tier.Options) { o.MaxLocalBytes, o.DeleteAfter = 30<<10, 5*time.Second }
	edit := func(o *Options) { o.Ledger.CompactFanIn = 2 }
	first := newTierCluster(t, 3, tune, edit)
	c, before := first, uint64(0)
	for round := range 6 {
		c.writeMore()
		c.until("a new state is published", func() bool { return c.leader().TierStatus().Published > before })
		for range round * 3 { // stop at a different point in each round
			c.writeSome(5)
			c.tick(1)
		}
		lead := c.leader()
		id, cluster := lead.LedgerID(), lead.ClusterID()
		p, err := archive.Read(context.Background(), c.store)
		if err != nil {
			t.Fatal(err)
		}
		before = p.Checkpoint.Size
		t.Logf("published %d entries in %d segments, recorded through %d; the ledger has %d", before, len(p.State.Segments),
			p.State.RecordedThrough(), lead.ledger.NextSeq())
		kept := map[string]string{}
		for key, value := range c.wrote {
			if e, err := lead.ledger.Get([]byte(key), ledger.Selector{}); err == nil && e.Seq < p.Checkpoint.Size {
				kept[key] = value
			}
		}
		if len(kept) == 0 {
			t.Fatal("nothing is published")
		}
		c = c.restoreCluster(p, tune, edit)
		c.wrote = kept
		lead = c.leader()
		if lead.LedgerID() != id || lead.ClusterID() == cluster {
			t.Fatalf("ledger %s of cluster %s, was %s of %s", lead.LedgerID(), lead.ClusterID(), id, cluster)
		}
		c.checkAll()
		if root, err := lead.ledger.RootAt(p.Checkpoint.Size); err != nil || root != p.Checkpoint.Root {
			t.Fatalf("root is %s, want the published %s: %v", root, p.Checkpoint.Root, err)
		}
	}
	c.writeMore()
	c.until("all is recorded and published", func() bool {
		lead := c.leader()
		return c.allUploaded() && len(lead.ledger.RestoreCommands()) == 0 && lead.ledger.MergesDone() &&
			lead.TierStatus().Published == lead.ledger.Candidate().TreeSize
	})
	c.takeStores(true)
	first.now = first.now.Add(time.Hour) // the store's clock, which has not advanced since the first restore
	c.until("leftover objects are swept", func() bool { return len(c.objects()) == len(c.leader().ledger.Recorded()) })
	c.checkOneEach()
	c.checkAll()
}

// writeMore writes a few segments while the existing ones are compacted.
func (c *tierCluster) writeMore() {
	c.t.Helper()
	for range 40 {
		c.writeSome(8)
		c.tick(1)
	}
}

// restoreCluster returns a three-node cluster on the same store that is restored from p.
func (c *tierCluster) restoreCluster(p *archive.Published, tune func(*tier.Options), edit func(*Options)) *tierCluster {
	c.t.Helper()
	instant := func(ctx context.Context, _ time.Duration) error { return ctx.Err() }
	next := newTierCluster(c.t, 3, func(o *tier.Options) {
		tune(o)
		o.Store = c.store
		o.Ranges = objstore.NewRanges(c.store, objstore.RangesOptions{Inline: true, HedgeShare: -1, AheadBytes: -1, Sleep: instant})
	}, func(o *Options) {
		o.Restore = p
		edit(o)
	})
	next.store, next.serial = c.store, c.serial
	next.now = c.now
	return next
}

// TestOldClusterReturnsAfterRestore checks that the new cluster owns the archive and publishes,
// compacts and sweeps. The old cluster must still accept writes and keep its data, but under any
// leader none of its nodes may upload, publish, sweep or evict, and all must report why.
func TestOldClusterReturnsAfterRestore(t *testing.T) {
	tune, edit := func(o *tier.Options) { o.DeleteAfter = 5 * time.Second }, func(o *Options) { o.Ledger.CompactFanIn = 2 }
	old := newTierCluster(t, 3, tune, edit)
	old.writeMore()
	if r, err := old.runRound(old.leader(), false); err != nil || r.Published == 0 {
		t.Fatalf("%+v, %v", r, err)
	}
	p, err := archive.Read(context.Background(), old.store)
	if err != nil {
		t.Fatal(err)
	}
	c := old.restoreCluster(p, tune, edit)
	c.until("the new cluster owns the archive", func() bool { return old.owner().Cluster == c.leader().ClusterID() })
	for _, m := range old.nodes { // make the old nodes eager to evict
		m.node.tier.Tune(func(o *tier.Options) { o.MaxLocalBytes = 1 })
	}
	lost := func() bool {
		return old.onAllNodes(func(n *Node) bool {
			st := n.TierStatus()
			return !st.Usable && strings.Contains(st.Problem, "belongs to cluster "+c.leader().ClusterID())
		})
	}
	old.until("every old node reports the takeover", lost)
	names, colds := old.objects(), 0
	for _, m := range old.nodes {
		colds += old.coldCount(m.node)
	}
	if colds > 0 {
		t.Fatalf("%d segments were evicted", colds)
	}
	for range 3 {
		old.writeMore()
		for _, m := range old.nodes {
			if r, err := old.runRound(m.node, true); !errors.Is(err, objstore.ErrUnavailable) || len(r.Uploaded)+len(r.Evicted) > 0 ||
				!strings.Contains(err.Error(), "belongs to cluster") {
				t.Fatalf("node %d: %+v, %v", m.id, r, err)
			}
		}
		if now := old.objects(); !slices.Equal(now, names) {
			t.Fatalf("%q, before %q", now, names)
		}
		id := old.leader().opts.NodeID
		old.kill(id)
		old.restart(id)
		old.tick(100)
		old.until("the next leader reports the takeover", lost)
		old.checkAll()
	}
	c.writeMore()
	c.until("the new cluster has published and compacted everything", func() bool {
		lead := c.leader()
		return c.allUploaded() && len(lead.ledger.RestoreCommands()) == 0 && lead.ledger.MergesDone() &&
			lead.TierStatus().Published == lead.ledger.Candidate().TreeSize
	})
	if r, err := c.runRound(c.follower(), true); err != nil || len(r.Evicted) == 0 {
		t.Fatalf("%+v, %v", r, err)
	}
	c.takeStores(true)
	old.now = old.now.Add(time.Hour) // the store's clock
	c.until("leftover objects are swept", func() bool { return len(c.objects()) == len(c.leader().ledger.Recorded()) })
	old.tick(30)
	if !lost() {
		t.Fatal("the old cluster no longer reports the takeover")
	}
	c.checkOneEach()
	c.checkAll()
	for key, value := range old.wrote {
		for _, m := range old.nodes {
			if e, err := m.node.ledger.Get([]byte(key), ledger.Selector{}); err != nil || string(e.Value) != value {
				t.Fatalf("node %d: %s: %v", m.id, key, err)
			}
		}
	}
}
