package tier_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// TestPrivateStore covers a single member with a store that no other node can reach. While there is
// a second member, it must not modify the store and must serve its content to that member. It
// resumes tiering when it is the only member again.
func TestPrivateStore(t *testing.T) {
	c := nodetest.NewTierCluster(t, 1, func(o *tier.Options) { o.Private, o.MaxLocalBytes = true, 1 },
		func(o *node.Options) { o.KeepLogBytes, o.WAL.FileBytes = -1, 16<<10 })
	c.Fill(5)
	first := c.Machines[0]
	c.Until("evictions", func() bool { return c.ColdCount(first.Node) >= 5 })
	evicted := c.ColdCount(first.Node)

	second := c.Join(first.Node, 2, false)
	if second.Options.Tier != nil || nodetest.CounterValue(t, second.Node, "scribe_node_snapshots_installed_total") != 1 {
		t.Fatal("the other member did not take a snapshot, or has a store")
	}
	if n := c.ColdCount(second.Node); n != 0 || len(second.Node.Ledger().Placements()) < 5 {
		t.Fatalf("the other member has %d cold segments", n)
	}
	c.Kill(second.ID)
	second.Options.Ledger.CompactFanIn = -1
	c.Restart(second.ID)
	const private = "no store for a ledger of several members"
	withheld := func(when string) {
		t.Helper()
		st := first.Node.TierStatus()
		if st.Usable || !strings.Contains(st.Problem, private) || c.ColdCount(first.Node) != evicted {
			t.Fatalf("%s: %d of %d segments are cold; %+v", when, c.ColdCount(first.Node), evicted, st)
		}
		var late *nodeapi.TierError
		if _, err := c.RunRound(first.Node, true); !errors.As(err, &late) || !strings.Contains(late.Problem, private) {
			t.Fatalf("%s: %v", when, err)
		}
	}
	withheld("with two members")
	var requests []objstore.Request
	c.OnRequest = func(_ *nodetest.Machine, r objstore.Request, responded bool) {
		if responded && r.Op != objstore.OpGet {
			requests = append(requests, r)
		}
	}
	objects := c.Objects()
	c.Fill(3)
	c.Now = c.Now.Add(24 * time.Hour) // long enough for a sweep
	c.Tick(50)
	withheld("after writes")
	c.Kill(first.ID)
	c.Restart(first.ID)
	c.Until("the node is ready", func() bool { return first.Node.Status().Ready })
	c.Tick(30)
	withheld("after a restart")
	if err := c.AwaitChange(c.Leader().Driver().BeginChange(membership.Transfer, second.ID, c.Now.Add(10*time.Second))); err != nil {
		t.Fatal(err)
	}
	c.Until("the other member is the leader", func() bool { return c.Leader() == second.Node })
	withheld("as a follower")
	if len(requests) != 0 || !slices.Equal(c.Objects(), objects) {
		t.Fatalf("the store was changed: %v", requests)
	}
	c.OnRequest = nil // the following code sends requests from several goroutines
	c.CheckAll()

	if err := c.AwaitChange(first.Node.Driver().BeginChange(membership.Leave, second.ID, c.Now.Add(10*time.Second))); err != nil {
		t.Fatal(err)
	}
	c.Kill(second.ID)
	c.Until("all segments have objects", func() bool { return first.Node.TierStatus().Usable && c.AllUploaded() })
	c.Until("the archive is published", func() bool { return first.Node.TierStatus().Published > 0 && len(c.Published) >= 8 })
	c.Until("evictions", func() bool { return c.ColdCount(first.Node) > evicted })
	for _, name := range objects {
		if !c.Published[name] {
			t.Fatalf("%s is not published", name)
		}
	}
	c.CheckAll()
}

// TestPrivateStoreIsReplaced gives the members a shared store in place of a private one. A scrub
// must upload the recorded objects from local files, using the second member's files for the
// segments that the first had evicted.
func TestPrivateStoreIsReplaced(t *testing.T) {
	c := nodetest.NewTierCluster(t, 1, func(o *tier.Options) { o.Private = true },
		func(o *node.Options) { o.KeepLogBytes, o.WAL.FileBytes = -1, 16<<10 })
	first := c.Machines[0]
	c.Fill(4)
	if _, err := c.RunRound(first.Node, true); err != nil || c.ColdCount(first.Node) < 4 {
		t.Fatal(err)
	}
	second := c.Join(first.Node, 2, false)
	objects := c.Objects()
	shared := objstore.NewMem(objstore.MemOptions{PartBytes: 8 << 10, Now: func() time.Time { return c.Now }})
	c.Kill(first.ID)
	c.Kill(second.ID)
	for _, m := range c.Machines {
		m.Options.Ledger.CompactFanIn = -1
		m.Options.Tier = &tier.Options{Store: shared, Ranges: objstore.NewRanges(shared, objstore.RangesOptions{Inline: true, HedgeShare: -1,
			AheadBytes: -1, Now: func() time.Time { return c.Now }, Random: func() float64 { return 0.5 }}), FetchReads: -1}
		c.Open(m)
	}
	c.Store = shared
	c.Until("the store is open", func() bool { return c.Leader().TierStatus().Usable })
	c.Scrub(c.Leader())
	c.Until("all objects", func() bool {
		if _, err := c.Leader().Driver().ScrubStep(); err != nil {
			t.Fatal(err)
		}
		return slices.Equal(c.Objects(), objects)
	})
	c.ExpectCleanScrub()
	c.Fill(1)
	if _, err := c.RunRound(c.Leader(), false); err != nil {
		t.Fatal(err)
	}
	if p, err := archive.Read(t.Context(), shared); err != nil || len(p.State.Segments) < 4 {
		t.Fatalf("%v", err)
	}
	c.CheckAll()
}
