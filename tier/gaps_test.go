package tier_test

import (
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// newPublishedCluster returns a cluster that has published three segments. It fails the test if a
// later publication references an object that the store lacks.
func newPublishedCluster(t *testing.T, size int) *nodetest.TierCluster {
	c := nodetest.NewTierCluster(t, size, nil, nil)
	c.Fill(3)
	mustTier(c, c.Leader(), false)
	c.OnRequest = func(m *nodetest.Machine, r objstore.Request, responded bool) {
		isPublication := responded && r.Key == objstore.LatestName && r.Op != objstore.OpGet
		if isPublication && m.Options.Tier.Store.(*nodetest.NodeStore).Store == c.Store && !isRestorable(c) {
			t.Fatal("an incomplete archive was published")
		}
	}
	return c
}

func mustTier(c *nodetest.TierCluster, n *node.Node, evict bool) {
	c.T.Helper()
	r, err := c.RunRound(n, evict)
	if err != nil || r.Waiting != 0 || !isRestorable(c) {
		c.T.Fatalf("restorable: %v, after %+v, %v", isRestorable(c), r, err)
	}
}

// isRestorable reports whether the store has a published state with all of its segments.
func isRestorable(c *nodetest.TierCluster) bool {
	defer c.SuspendFaults()()
	p, err := archive.Read(c.T.Context(), c.Store)
	if err != nil {
		return false
	}
	for _, g := range p.State.Segments {
		if _, err := c.Store.Head(c.T.Context(), g.Object.Name); err != nil {
			return false
		}
		c.CheckObject(&g)
	}
	return true
}

// loseObjects deletes the objects with a prefix, and returns them.
func loseObjects(c *nodetest.TierCluster, prefix string) []objstore.Object {
	c.T.Helper()
	page, err := c.Store.List(c.T.Context(), prefix, "", 0)
	if err != nil || len(page.Objects) == 0 {
		c.T.Fatalf("no objects under %q: %v", prefix, err)
	}
	for _, o := range page.Objects {
		if err := c.Store.Delete(c.T.Context(), o.Key); err != nil {
			c.T.Fatal(err)
		}
	}
	return page.Objects
}

// replaceStore makes c.Store a new store, which no member uses yet, and returns the previous one.
func replaceStore(c *nodetest.TierCluster) objstore.Store {
	previous := c.Store
	c.Store = objstore.NewMem(objstore.MemOptions{Now: func() time.Time { return c.Now }})
	return previous
}

// moveMember restarts a member with c.Store.
func moveMember(c *nodetest.TierCluster, m *nodetest.Machine) {
	c.Kill(m.ID)
	m.Options.Tier.Store.(*nodetest.NodeStore).Store = c.Store
	m.Options.Tier.Moved = true
	c.Restart(m.ID)
}

func TestGapsAfterRollingChangeOfStore(t *testing.T) {
	for _, size := range []int{1, 3} {
		c := newPublishedCluster(t, size)
		replaceStore(c)
		for _, m := range c.Machines {
			moveMember(c, m)
			c.Tick(40)
			c.Fill(1)
		}
		mustTier(c, c.Leader(), true)
		c.CheckAll()
	}
}

func TestGapsAreRefilledFromFormerStore(t *testing.T) {
	c := newPublishedCluster(t, 1)
	mustTier(c, c.Leader(), true)
	c.Machines[0].Options.Tier.Former = replaceStore(c)
	moveMember(c, c.Machines[0])
	c.Until("a complete archive", func() bool { return isRestorable(c) })
	c.CheckAll()
}

func TestGapsAreRefilledByFollower(t *testing.T) {
	c := newPublishedCluster(t, 3)
	mustTier(c, c.Leader(), true)
	loseObjects(c, "")
	c.Until("a complete archive", func() bool { return isRestorable(c) })
	mustTier(c, c.Leader(), false)
}

// TestGapsInPublishedArchive loses each kind of object of an idle ledger, with and without a request.
func TestGapsInPublishedArchive(t *testing.T) {
	for _, prefix := range []string{"", objstore.SegmentPrefix, objstore.TilePrefix, objstore.ManifestPrefix,
		objstore.CheckpointPrefix, objstore.LatestName, objstore.LedgerName} {
		t.Run(prefix, func(t *testing.T) {
			c := newPublishedCluster(t, 1)
			loseObjects(c, prefix)
			mustTier(c, c.Leader(), false)
			lost := loseObjects(c, prefix)
			c.Tick(350)
			if st := c.Leader().TierStatus(); !isRestorable(c) || st.Problem != "" || st.Waiting != 0 {
				t.Fatalf("restorable: %v: %+v", isRestorable(c), st)
			}
			if _, err := c.Store.Head(t.Context(), lost[len(lost)-1].Key); err != nil {
				t.Fatal(err)
			}
		})
	}
}

// expectGaps checks that the leader reports the missing segments.
func expectGaps(c *nodetest.TierCluster, segments int, cause string) {
	c.T.Helper()
	r, err := c.RunRound(c.Leader(), false)
	if err == nil || !strings.Contains(err.Error(), cause) || r.Waiting != segments {
		c.T.Fatalf("%+v, %v", r, err)
	}
	st := c.Leader().TierStatus()
	if st.Code != condition.ArchiveIncomplete || st.Waiting != segments || st.WaitingBytes == 0 {
		c.T.Fatalf("%+v", st)
	}
}

func TestGapsWithoutSourceAreReported(t *testing.T) {
	c := newPublishedCluster(t, 1)
	mustTier(c, c.Leader(), true)
	loseObjects(c, c.Objects()[1])
	c.Fill(1)
	expectGaps(c, 1, "scribe tier copy")
	c.Tick(600) // until the archive is overdue
	before := c.Store.Count(objstore.OpList)
	c.Tick(300)
	if lists := c.Store.Count(objstore.OpList) - before; lists > 50 {
		t.Errorf("%d listings in 30 rounds", lists)
	}
}

func TestGapsPreventEviction(t *testing.T) {
	c := newPublishedCluster(t, 1)
	c.Faults = func(r objstore.Request) objstore.Fault {
		isRead := r.Op == objstore.OpGet || r.Op == objstore.OpHead || r.Op == objstore.OpList
		if !isRead && r.Op != objstore.OpDelete && strings.HasSuffix(r.Key, ".seg") {
			return objstore.Fault{Kind: objstore.Refused}
		}
		return objstore.Fault{}
	}
	lost := loseObjects(c, objstore.SegmentPrefix)
	n := c.Leader()
	n.Driver().TierDaemon().Tune(func(o *tier.Options) { o.MaxLocalBytes = 1 })
	c.Tick(60)
	expectGaps(c, len(lost), "denied access")
	if cold := c.ColdCount(n); cold != 0 {
		t.Fatalf("%d segments were evicted", cold)
	}
	c.Faults = nil
	mustTier(c, n, true)
	if cold := c.ColdCount(n); cold != len(lost) {
		t.Fatalf("%d segments were evicted after the repair", cold)
	}
}
