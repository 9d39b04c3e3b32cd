package node

import (
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/condition"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// newPublishedCluster returns a cluster that has published three segments. It fails the test if a
// later publication references an object that the store lacks.
func newPublishedCluster(t *testing.T, size int) *tierCluster {
	c := newTierCluster(t, size, nil, nil)
	c.fill(3)
	c.mustTier(c.leader(), false)
	c.onRequest = func(m *machine, r objstore.Request, responded bool) {
		isPublication := responded && r.Key == objstore.LatestName && r.Op != objstore.OpGet
		if isPublication && m.opts.Tier.Store.(*nodeStore).Store == c.store && !c.isRestorable() {
			t.Fatal("an incomplete archive was published")
		}
	}
	return c
}

func (c *tierCluster) mustTier(n *Node, evict bool) {
	c.t.Helper()
	r, err := c.runRound(n, evict)
	if err != nil || r.Waiting != 0 || !c.isRestorable() {
		c.t.Fatalf("restorable: %v, after %+v, %v", c.isRestorable(), r, err)
	}
}

// isRestorable reports whether the store has a published state with all of its segments.
func (c *tierCluster) isRestorable() bool {
	defer c.suspendFaults()()
	p, err := archive.Read(c.t.Context(), c.store)
	if err != nil {
		return false
	}
	for _, g := range p.State.Segments {
		if _, err := c.store.Head(c.t.Context(), g.Object.Name); err != nil {
			return false
		}
		c.checkObject(&g)
	}
	return true
}

// loseObjects deletes the objects with a prefix, and returns them.
func (c *tierCluster) loseObjects(prefix string) []objstore.Object {
	c.t.Helper()
	page, err := c.store.List(c.t.Context(), prefix, "", 0)
	if err != nil || len(page.Objects) == 0 {
		c.t.Fatalf("no objects under %q: %v", prefix, err)
	}
	for _, o := range page.Objects {
		if err := c.store.Delete(c.t.Context(), o.Key); err != nil {
			c.t.Fatal(err)
		}
	}
	return page.Objects
}

// replaceStore makes c.store a new store, which no member uses yet, and returns the previous one.
func (c *tierCluster) replaceStore() objstore.Store {
	previous := c.store
	c.store = objstore.NewMem(objstore.MemOptions{Now: func() time.Time { return c.now }})
	return previous
}

// moveMember restarts a member with c.store.
func (c *tierCluster) moveMember(m *machine) {
	c.kill(m.id)
	m.opts.Tier.Store.(*nodeStore).Store = c.store
	m.opts.Tier.Moved = true
	c.restart(m.id)
}

func TestGapsAfterRollingChangeOfStore(t *testing.T) {
	for _, size := range []int{1, 3} {
		c := newPublishedCluster(t, size)
		c.replaceStore()
		for _, m := range c.nodes {
			c.moveMember(m)
			c.tick(40)
			c.fill(1)
		}
		c.mustTier(c.leader(), true)
		c.checkAll()
	}
}

func TestGapsAreRefilledFromFormerStore(t *testing.T) {
	c := newPublishedCluster(t, 1)
	c.mustTier(c.leader(), true)
	c.nodes[0].opts.Tier.Former = c.replaceStore()
	c.moveMember(c.nodes[0])
	c.until("a complete archive", c.isRestorable)
	c.checkAll()
}

func TestGapsAreRefilledByFollower(t *testing.T) {
	c := newPublishedCluster(t, 3)
	c.mustTier(c.leader(), true)
	c.loseObjects("")
	c.until("a complete archive", c.isRestorable)
	c.mustTier(c.leader(), false)
}

// TestGapsInPublishedArchive loses each kind of object of an idle ledger, with and without a request.
func TestGapsInPublishedArchive(t *testing.T) {
	for _, prefix := range []string{"", objstore.SegmentPrefix, objstore.TilePrefix, objstore.ManifestPrefix,
		objstore.CheckpointPrefix, objstore.LatestName, objstore.LedgerName} {
		t.Run(prefix, func(t *testing.T) {
			c := newPublishedCluster(t, 1)
			c.loseObjects(prefix)
			c.mustTier(c.leader(), false)
			lost := c.loseObjects(prefix)
			c.tick(350)
			if st := c.leader().TierStatus(); !c.isRestorable() || st.Problem != "" || st.Waiting != 0 {
				t.Fatalf("restorable: %v: %+v", c.isRestorable(), st)
			}
			if _, err := c.store.Head(t.Context(), lost[len(lost)-1].Key); err != nil {
				t.Fatal(err)
			}
		})
	}
}

// expectGaps checks that the leader reports the missing segments.
func (c *tierCluster) expectGaps(segments int, cause string) {
	c.t.Helper()
	r, err := c.runRound(c.leader(), false)
	if err == nil || !strings.Contains(err.Error(), cause) || r.Waiting != segments {
		c.t.Fatalf("%+v, %v", r, err)
	}
	st := c.leader().TierStatus()
	if st.Code != condition.ArchiveIncomplete || st.Waiting != segments || st.WaitingBytes == 0 {
		c.t.Fatalf("%+v", st)
	}
}

func TestGapsWithoutSourceAreReported(t *testing.T) {
	c := newPublishedCluster(t, 1)
	c.mustTier(c.leader(), true)
	c.loseObjects(c.objects()[1])
	c.fill(1)
	c.expectGaps(1, "scribe tier copy")
	c.tick(600) // until the archive is overdue
	before := c.store.Count(objstore.OpList)
	c.tick(300)
	if lists := c.store.Count(objstore.OpList) - before; lists > 50 {
		t.Errorf("%d listings in 30 rounds", lists)
	}
}

func TestGapsPreventEviction(t *testing.T) {
	c := newPublishedCluster(t, 1)
	c.faults = func(r objstore.Request) objstore.Fault {
		isRead := r.Op == objstore.OpGet || r.Op == objstore.OpHead || r.Op == objstore.OpList
		if !isRead && r.Op != objstore.OpDelete && strings.HasSuffix(r.Key, ".seg") {
			return objstore.Fault{Kind: objstore.Refused}
		}
		return objstore.Fault{}
	}
	lost := c.loseObjects(objstore.SegmentPrefix)
	n := c.leader()
	n.tier.Tune(func(o *tier.Options) { o.MaxLocalBytes = 1 })
	c.tick(60)
	c.expectGaps(len(lost), "denied access")
	if cold := c.coldCount(n); cold != 0 {
		t.Fatalf("%d segments were evicted", cold)
	}
	c.faults = nil
	c.mustTier(n, true)
	if cold := c.coldCount(n); cold != len(lost) {
		t.Fatalf("%d segments were evicted after the repair", cold)
	}
}
