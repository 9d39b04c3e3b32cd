package tier_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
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
	edit := func(o *node.Options) { o.Ledger.CompactFanIn = 2 }
	first := nodetest.NewTierCluster(t, 3, tune, edit)
	c, before := first, uint64(0)
	for round := range 6 {
		writeMore(c)
		c.Until("a new state is published", func() bool { return c.Leader().TierStatus().Published > before })
		for range round * 3 { // stop at a different point in each round
			c.WriteSome(5)
			c.Tick(1)
		}
		lead := c.Leader()
		id, cluster := lead.LedgerID(), lead.ClusterID()
		p, err := archive.Read(context.Background(), c.Store)
		if err != nil {
			t.Fatal(err)
		}
		before = p.Checkpoint.Size
		t.Logf("published %d entries in %d segments, recorded through %d; the ledger has %d", before, len(p.State.Segments),
			p.State.RecordedThrough(), lead.Ledger().NextSeq())
		kept := map[string]string{}
		for key, value := range c.Wrote {
			if e, err := lead.Ledger().Get([]byte(key), ledger.Selector{}); err == nil && e.Seq < p.Checkpoint.Size {
				kept[key] = value
			}
		}
		if len(kept) == 0 {
			t.Fatal("nothing is published")
		}
		c = restoreCluster(c, p, tune, edit)
		c.Wrote = kept
		lead = c.Leader()
		if lead.LedgerID() != id || lead.ClusterID() == cluster {
			t.Fatalf("ledger %s of cluster %s, was %s of %s", lead.LedgerID(), lead.ClusterID(), id, cluster)
		}
		c.CheckAll()
		if root, err := lead.Ledger().RootAt(p.Checkpoint.Size); err != nil || root != p.Checkpoint.Root {
			t.Fatalf("root is %s, want the published %s: %v", root, p.Checkpoint.Root, err)
		}
	}
	writeMore(c)
	c.Until("all is recorded and published", func() bool {
		lead := c.Leader()
		return c.AllUploaded() && len(lead.Ledger().RestoreCommands()) == 0 && lead.Ledger().MergesDone() &&
			lead.TierStatus().Published == lead.Ledger().Candidate().TreeSize
	})
	takeStores(c, true)
	first.Now = first.Now.Add(time.Hour) // the store's clock, which has not advanced since the first restore
	c.Until("leftover objects are swept", func() bool { return len(c.Objects()) == len(c.Leader().Ledger().Recorded()) })
	c.CheckOneEach()
	c.CheckAll()
}

// writeMore writes a few segments while the existing ones are compacted.
func writeMore(c *nodetest.TierCluster) {
	c.T.Helper()
	for range 40 {
		c.WriteSome(8)
		c.Tick(1)
	}
}

// restoreCluster returns a three-node cluster on the same store that is restored from p.
func restoreCluster(c *nodetest.TierCluster, p *archive.Published, tune func(*tier.Options), edit func(*node.Options)) *nodetest.TierCluster {
	c.T.Helper()
	instant := func(ctx context.Context, _ time.Duration) error { return ctx.Err() }
	next := nodetest.NewTierCluster(c.T, 3, func(o *tier.Options) {
		tune(o)
		o.Store = c.Store
		o.Ranges = objstore.NewRanges(c.Store, objstore.RangesOptions{Inline: true, HedgeShare: -1, AheadBytes: -1, Sleep: instant})
	}, func(o *node.Options) {
		o.Restore = p
		edit(o)
	})
	next.Store, next.Serial = c.Store, c.Serial
	next.Now = c.Now
	return next
}

// TestOldClusterReturnsAfterRestore checks that the new cluster owns the archive and publishes,
// compacts and sweeps. The old cluster must still accept writes and keep its data, but under any
// leader none of its nodes may upload, publish, sweep or evict, and all must report why.
func TestOldClusterReturnsAfterRestore(t *testing.T) {
	tune, edit := func(o *tier.Options) { o.DeleteAfter = 5 * time.Second }, func(o *node.Options) { o.Ledger.CompactFanIn = 2 }
	old := nodetest.NewTierCluster(t, 3, tune, edit)
	writeMore(old)
	if r, err := old.RunRound(old.Leader(), false); err != nil || r.Published == 0 {
		t.Fatalf("%+v, %v", r, err)
	}
	p, err := archive.Read(context.Background(), old.Store)
	if err != nil {
		t.Fatal(err)
	}
	c := restoreCluster(old, p, tune, edit)
	c.Until("the new cluster owns the archive", func() bool { return archiveOwner(old).Cluster == c.Leader().ClusterID() })
	for _, m := range old.Machines { // make the old nodes eager to evict
		m.Node.Driver().TierDaemon().Tune(func(o *tier.Options) { o.MaxLocalBytes = 1 })
	}
	lost := func() bool {
		return old.OnAllNodes(func(n *node.Node) bool {
			st := n.TierStatus()
			return !st.Usable && strings.Contains(st.Problem, "belongs to cluster "+c.Leader().ClusterID())
		})
	}
	old.Until("every old node reports the takeover", lost)
	names, colds := old.Objects(), 0
	for _, m := range old.Machines {
		colds += old.ColdCount(m.Node)
	}
	if colds > 0 {
		t.Fatalf("%d segments were evicted", colds)
	}
	for range 3 {
		writeMore(old)
		for _, m := range old.Machines {
			if r, err := old.RunRound(m.Node, true); !errors.Is(err, objstore.ErrUnavailable) || len(r.Uploaded)+len(r.Evicted) > 0 ||
				!strings.Contains(err.Error(), "belongs to cluster") {
				t.Fatalf("node %d: %+v, %v", m.ID, r, err)
			}
		}
		if now := old.Objects(); !slices.Equal(now, names) {
			t.Fatalf("%q, before %q", now, names)
		}
		id := old.Leader().ID()
		old.Kill(id)
		old.Restart(id)
		old.Tick(100)
		old.Until("the next leader reports the takeover", lost)
		old.CheckAll()
	}
	writeMore(c)
	c.Until("the new cluster has published and compacted everything", func() bool {
		lead := c.Leader()
		return c.AllUploaded() && len(lead.Ledger().RestoreCommands()) == 0 && lead.Ledger().MergesDone() &&
			lead.TierStatus().Published == lead.Ledger().Candidate().TreeSize
	})
	if r, err := c.RunRound(c.Follower(), true); err != nil || len(r.Evicted) == 0 {
		t.Fatalf("%+v, %v", r, err)
	}
	takeStores(c, true)
	old.Now = old.Now.Add(time.Hour) // the store's clock
	c.Until("leftover objects are swept", func() bool { return len(c.Objects()) == len(c.Leader().Ledger().Recorded()) })
	old.Tick(30)
	if !lost() {
		t.Fatal("the old cluster no longer reports the takeover")
	}
	c.CheckOneEach()
	c.CheckAll()
	for key, value := range old.Wrote {
		for _, m := range old.Machines {
			if e, err := m.Node.Ledger().Get([]byte(key), ledger.Selector{}); err != nil || string(e.Value) != value {
				t.Fatalf("node %d: %s: %v", m.ID, key, err)
			}
		}
	}
}
