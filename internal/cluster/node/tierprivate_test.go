package node

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// TestPrivateStore covers a single member with a store that no other node can reach. While there is
// a second member, it must not modify the store and must serve its content to that member. It
// resumes tiering when it is the only member again.
func TestPrivateStore(t *testing.T) {
	c := newTierCluster(t, 1, func(o *tier.Options) { o.Private, o.MaxLocalBytes = true, 1 },
		func(o *Options) { o.KeepLogBytes, o.WAL.FileBytes = -1, 16<<10 })
	c.fill(5)
	first := c.nodes[0]
	c.until("evictions", func() bool { return c.coldCount(first.node) >= 5 })
	evicted := c.coldCount(first.node)

	second := c.join(first.node, 2, false)
	if second.opts.Tier != nil || counterValue(t, second.node, "scribe_node_snapshots_installed_total") != 1 {
		t.Fatal("the other member did not take a snapshot, or has a store")
	}
	if n := c.coldCount(second.node); n != 0 || len(second.node.ledger.Placements()) < 5 {
		t.Fatalf("the other member has %d cold segments", n)
	}
	c.kill(second.id)
	second.opts.Ledger.CompactFanIn = -1
	c.restart(second.id)
	const private = "no store for a ledger of several members"
	withheld := func(when string) {
		t.Helper()
		st := first.node.TierStatus()
		if st.Usable || !strings.Contains(st.Problem, private) || c.coldCount(first.node) != evicted {
			t.Fatalf("%s: %d of %d segments are cold; %+v", when, c.coldCount(first.node), evicted, st)
		}
		var late *nodeapi.TierError
		if _, err := c.runRound(first.node, true); !errors.As(err, &late) || !strings.Contains(late.Problem, private) {
			t.Fatalf("%s: %v", when, err)
		}
	}
	withheld("with two members")
	var requests []objstore.Request
	c.onRequest = func(_ *machine, r objstore.Request, responded bool) {
		if responded && r.Op != objstore.OpGet {
			requests = append(requests, r)
		}
	}
	objects := c.objects()
	c.fill(3)
	c.now = c.now.Add(24 * time.Hour) // long enough for a sweep
	c.tick(50)
	withheld("after writes")
	c.kill(first.id)
	c.restart(first.id)
	c.until("the node is ready", func() bool { return first.node.Status().Ready })
	c.tick(30)
	withheld("after a restart")
	if err := c.awaitChange(c.leader().Driver().BeginChange(membership.Transfer, second.id, c.now.Add(10*time.Second))); err != nil {
		t.Fatal(err)
	}
	c.until("the other member is the leader", func() bool { return c.leader() == second.node })
	withheld("as a follower")
	if len(requests) != 0 || !slices.Equal(c.objects(), objects) {
		t.Fatalf("the store was changed: %v", requests)
	}
	c.onRequest = nil // the following code sends requests from several goroutines
	c.checkAll()

	if err := c.awaitChange(first.node.Driver().BeginChange(membership.Leave, second.id, c.now.Add(10*time.Second))); err != nil {
		t.Fatal(err)
	}
	c.kill(second.id)
	c.until("all segments have objects", func() bool { return first.node.TierStatus().Usable && c.allUploaded() })
	c.until("the archive is published", func() bool { return first.node.TierStatus().Published > 0 && len(c.published) >= 8 })
	c.until("evictions", func() bool { return c.coldCount(first.node) > evicted })
	for _, name := range objects {
		if !c.published[name] {
			t.Fatalf("%s is not published", name)
		}
	}
	c.checkAll()
}

// TestPrivateStoreIsReplaced gives the members a shared store in place of a private one. A scrub
// must upload the recorded objects from local files, using the second member's files for the
// segments that the first had evicted.
func TestPrivateStoreIsReplaced(t *testing.T) {
	c := newTierCluster(t, 1, func(o *tier.Options) { o.Private = true },
		func(o *Options) { o.KeepLogBytes, o.WAL.FileBytes = -1, 16<<10 })
	first := c.nodes[0]
	c.fill(4)
	if _, err := c.runRound(first.node, true); err != nil || c.coldCount(first.node) < 4 {
		t.Fatal(err)
	}
	second := c.join(first.node, 2, false)
	objects := c.objects()
	shared := objstore.NewMem(objstore.MemOptions{PartBytes: 8 << 10, Now: func() time.Time { return c.now }})
	c.kill(first.id)
	c.kill(second.id)
	for _, m := range c.nodes {
		m.opts.Ledger.CompactFanIn = -1
		m.opts.Tier = &tier.Options{Store: shared, Ranges: objstore.NewRanges(shared, objstore.RangesOptions{Inline: true, HedgeShare: -1,
			AheadBytes: -1, Now: func() time.Time { return c.now }, Random: func() float64 { return 0.5 }}), FetchReads: -1}
		c.open(m)
	}
	c.store = shared
	c.until("the store is open", func() bool { return c.leader().TierStatus().Usable })
	c.scrub(c.leader())
	c.until("all objects", func() bool {
		if _, err := c.leader().Driver().ScrubStep(); err != nil {
			t.Fatal(err)
		}
		return slices.Equal(c.objects(), objects)
	})
	c.expectCleanScrub()
	c.fill(1)
	if _, err := c.runRound(c.leader(), false); err != nil {
		t.Fatal(err)
	}
	if p, err := archive.Read(t.Context(), shared); err != nil || len(p.State.Segments) < 4 {
		t.Fatalf("%v", err)
	}
	c.checkAll()
}
