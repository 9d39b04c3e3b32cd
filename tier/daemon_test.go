package tier_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// TestTierUploadsOnce checks that the leader uploads sealed segments, that the log records them,
// and that every node evicts its files down to its limit. The next leader uploads nothing again.
func TestTierUploadsOnce(t *testing.T) {
	c := nodetest.NewTierCluster(t, 3, func(o *tier.Options) { o.MaxLocalBytes = 1 }, nil)
	c.Fill(4)
	c.Until("objects", c.AllUploaded)
	c.Until("evictions", func() bool { return c.OnAllNodes(func(n *node.Node) bool { return c.ColdCount(n) >= 4 }) })
	c.CheckOneEach()
	c.CheckAll()
	if c.Removed == 0 {
		t.Fatal("no eviction was checked")
	}
	puts := c.Store.Count(objstore.OpPut)
	lead := c.Leader()
	other := c.Follower()
	if err := c.AwaitChange(lead.Driver().BeginChange(membership.Transfer, other.ID(), c.Now.Add(10*time.Second))); err != nil {
		t.Fatal(err)
	}
	c.Until("the other node is the leader", func() bool { return other.Driver().TierDaemon().IsLeader() })
	c.Tick(30)
	if now := c.Store.Count(objstore.OpPut); now > puts+8 { // only the sweep's clock probes
		t.Fatalf("%d puts by the next leader", now-puts)
	}
	c.CheckOneEach()
	st := other.TierStatus()
	if !st.Usable || st.Problem != "" || st.Waiting != 0 || st.ColdSegments < 4 || st.Report != "mem has all that is needed" {
		t.Fatalf("%+v", st)
	}
}

// TestTierRounds checks that any node can run a round, which uploads all recorded segments
// regardless of age and evicts all eligible files on that node.
func TestTierRounds(t *testing.T) {
	c := nodetest.NewTierCluster(t, 3, func(o *tier.Options) { o.MinAge = 100 * time.Hour }, nil)
	c.Fill(3)
	c.Tick(30)
	if got := c.Objects(); len(got) > 0 {
		t.Fatalf("uploaded too early: %q", got)
	}
	lost := 2
	c.Lost = func(p nodetest.Packet) bool { // drop the first request and the first response
		if len(p.Request) > 0 && p.Request[0] >= tier.KindRequest && lost > 0 {
			lost--
			return true
		}
		return false
	}
	n := c.Follower()
	r, err := c.RunRound(n, true)
	if err != nil || len(r.Uploaded) != 3 || len(r.Evicted) != 3 || r.Waiting != 0 || r.UploadedBytes == 0 ||
		r.EvictedBytes == 0 || lost != 0 {
		t.Fatalf("%+v, %v, %d", r, err, lost)
	}
	for _, m := range c.Machines {
		if cold := c.ColdCount(m.Node); (cold == 3) != (m.Node == n) {
			t.Fatalf("node %d has %d cold segments", m.ID, cold)
		}
	}
	if uploads := nodetest.CounterValue(t, c.Leader(), "scribe_tier_uploads_total"); uploads == 0 {
		t.Error("no upload is counted")
	}
	c.CheckOneEach()
	r, err = c.RunRound(c.Leader(), true)
	if err != nil || len(r.Uploaded) != 0 || len(r.Evicted) != 3 {
		t.Fatalf("%+v, %v", r, err)
	}
	c.CheckAll()
	if _, err, _ := (&node.Node{}).Driver().BeginTier(true, time.Time{}).Outcome(); !errors.Is(err, ledger.ErrNoCold) {
		t.Fatal(err)
	}
}

// TestTierRoundWithoutLeader checks that a round fails when there is no leader to upload.
func TestTierRoundWithoutLeader(t *testing.T) {
	c := nodetest.NewTierCluster(t, 3, nil, nil)
	c.Fill(1)
	c.Until("objects", c.AllUploaded)
	n := c.Follower()
	for _, m := range c.Machines {
		if m.Node != n {
			c.Kill(m.ID)
		}
	}
	_, err := c.RunRound(n, false)
	var rejected *nodeapi.Unavailable
	if !errors.As(err, &rejected) || rejected.Reason != nodeapi.NoLeader && rejected.Reason != nodeapi.OutcomeUnknown {
		t.Fatal(err)
	}
}

// TestTierRoundAfterLosingLeadership checks that a node that accepted a round as the leader and was
// then deposed does not report success.
func TestTierRoundAfterLosingLeadership(t *testing.T) {
	c := nodetest.NewTierCluster(t, 3, nil, nil)
	lead := c.Leader()
	m := c.Member(lead.ID())
	m.Suspended["tier"] = true
	c.Fill(1)
	from := c.Follower().ID()
	ask := append([]byte{tier.KindRequest}, make([]byte, 20)...) // incarnation u64 · number u64 · wait u32
	ask[8], ask[16], ask[17] = 1, 1, 1
	lead.ReceiveRequest(from, ask)
	response := ""
	c.Full = func(p nodetest.Packet) bool {
		if p.From == lead.ID() && p.Request[0] == tier.KindAnswer {
			response = string(p.Request)
		}
		return false
	}
	for _, other := range c.Machines {
		if other != m {
			c.Kill(other.ID)
		}
	}
	c.Until("the leader steps down", func() bool { return lead.Status().Leader == 0 })
	c.Tick(300)
	clear(m.Suspended)
	c.Until("a response", func() bool { return response != "" })
	if !strings.HasSuffix(response, "does not lead any more") {
		t.Fatalf("%q", response)
	}
}

// TestTierPolicy checks that the least-read segments are evicted first, that pinned and young
// segments stay, and that frequently read segments are downloaded again.
func TestTierPolicy(t *testing.T) {
	var most int64 = 1 << 40
	c := nodetest.NewTierCluster(t, 1, func(o *tier.Options) {
		o.Pins, o.FetchReads = [][]byte{[]byte("key-00001")}, 20
	}, nil)
	c.Fill(5)
	c.Until("objects", c.AllUploaded)
	n := c.Machines[0].Node
	placed := n.Ledger().Placements()
	read := func(segment, times int) {
		for range times {
			if _, err := n.Ledger().Get(placed[segment].MaxKey, ledger.Selector{}); err != nil {
				t.Fatal(err)
			}
		}
	}
	var all int64
	for _, p := range placed {
		all += int64(p.Bytes)
	}
	read(1, 10)
	read(2, 5)
	most = all - int64(placed[3].Bytes+placed[4].Bytes) + 1
	n.Driver().TierDaemon().Tune(func(o *tier.Options) { o.MaxLocalBytes = most })
	n.Driver().TierDaemon().Tune(func(o *tier.Options) { o.MinAge = 100 * time.Hour })
	c.Tick(30)
	if cold := c.ColdCount(n); cold != 0 {
		t.Fatalf("%d segments were evicted too early", cold)
	}
	n.Driver().TierDaemon().Tune(func(o *tier.Options) { o.MinAge = 0 })
	c.Tick(30)
	// Segments 3 and 4 are never read, 2 is read less than 1, and 0 is pinned.
	got := ""
	for _, p := range n.Ledger().Placements()[:5] {
		got += map[bool]string{true: "c", false: "."}[p.Cold]
	}
	if got != "...cc" {
		t.Fatalf("cold segments are %s", got)
	}
	// Lift the limit and read segment 4.
	n.Driver().TierDaemon().Tune(func(o *tier.Options) { o.MaxLocalBytes = 0 })
	c.Tick(30)
	read(4, 19)
	c.Tick(30)
	if got := c.ColdCount(n); got != 2 {
		t.Fatalf("%d are cold after 19 reads", got)
	}
	read(4, 1)
	c.Until("the segment is downloaded", func() bool { return !n.Ledger().Placements()[4].Cold })
	if !n.Ledger().Placements()[3].Cold {
		t.Fatal("another segment was downloaded")
	}
	r, err := c.RunRound(n, true)
	if err != nil || len(r.Evicted) != 3 {
		t.Fatalf("%+v, %v", r, err)
	}
	c.Tick(30)
	if p := n.Ledger().Placements(); p[0].Cold || !p[1].Cold || !p[2].Cold || !p[4].Cold {
		t.Fatal("the pinned segment was evicted, or another one was downloaded")
	}
	c.CheckAll()
}

// TestTierProblems covers a store that is unreachable, denies access or lacks a required feature.
// The node must report the problem in one line, keep accepting writes and evict nothing. Once the
// store is fixed, everything is uploaded.
func TestTierProblems(t *testing.T) {
	for _, x := range []struct {
		name    string
		tune    func(*nodetest.TierCluster, *tier.Options)
		problem string
		fix     func(*nodetest.TierCluster)
	}{
		{"no bucket", func(c *nodetest.TierCluster, o *tier.Options) {
			c.Faults = func(objstore.Request) objstore.Fault { return objstore.Fault{Kind: objstore.Refused} }
		}, "the store denied access", func(c *nodetest.TierCluster) { c.Faults = nil }},
		{"unconditional", func(c *nodetest.TierCluster, o *tier.Options) { o.Store = &unconditionalStore{Store: o.Store} },
			"mem lacks conditional puts", nil},
		{"no lock", func(c *nodetest.TierCluster, o *tier.Options) { o.LockWanted = true }, "mem lacks Object Lock", nil},
		{"silent", func(c *nodetest.TierCluster, o *tier.Options) {
			c.Faults = func(objstore.Request) objstore.Fault { return objstore.Fault{Kind: objstore.Stalled} }
		}, "deadline exceeded", func(c *nodetest.TierCluster) { c.Faults = nil }},
	} {
		t.Run(x.name, func(t *testing.T) {
			c := nodetest.NewTierCluster(t, 1, func(o *tier.Options) { o.MaxLocalBytes = 1 }, nil)
			m := c.Machines[0]
			c.Kill(m.ID)
			x.tune(c, m.Options.Tier)
			c.Restart(m.ID)
			c.Fill(2)
			c.Tick(100)
			st := m.Node.TierStatus()
			if st.Usable || !strings.Contains(st.Problem, x.problem) || strings.Contains(st.Problem, "\n") || st.Waiting != 2 ||
				st.ColdSegments != 0 || len(c.Objects()) > 0 && c.Faults == nil {
				t.Fatalf("%+v", st)
			}
			r, err := c.RunRound(m.Node, true)
			if !errors.Is(err, objstore.ErrUnavailable) || !strings.Contains(err.Error(), x.problem) || r.Waiting != 2 {
				t.Fatalf("%+v, %v", r, err)
			}
			c.CheckAll()
			if x.fix == nil {
				return
			}
			x.fix(c)
			c.Until("objects", func() bool { return c.AllUploaded() && c.ColdCount(m.Node) >= 2 })
			if st := m.Node.TierStatus(); !st.Usable || st.Problem != "" {
				t.Fatalf("%+v", st)
			}
			c.CheckOneEach()
			c.CheckAll()
		})
	}
}

// unconditionalStore ignores the conditions of a put and overwrites the object.
type unconditionalStore struct{ objstore.Store }

func (s *unconditionalStore) Put(ctx context.Context, key string, body objstore.Body, o objstore.PutOptions) (objstore.Object, error) {
	if err := s.Delete(ctx, key); err != nil {
		return objstore.Object{}, err
	}
	return s.Store.Put(ctx, key, body, o)
}

// TestTierForeign covers a bucket that belongs to another ledger.
func TestTierForeign(t *testing.T) {
	theirs := nodetest.NewTierCluster(t, 3, nil, nil) // different initial members, and therefore a different ID
	theirs.Fill(2)
	if r, err := theirs.RunRound(theirs.Leader(), true); err != nil || r.Published == 0 {
		t.Fatalf("%+v, %v", r, err)
	}
	ours := nodetest.NewTierCluster(t, 1, func(o *tier.Options) { o.MaxLocalBytes = 1 }, nil)
	m := ours.Machines[0]
	ours.Kill(m.ID)
	ours.Store = theirs.Store
	m.Options.Tier.Store = ours.ConnectStore(m, ours.Store)
	puts := ours.Store.Count(objstore.OpPut)
	before := ours.Objects()
	ours.Restart(m.ID)
	ours.Fill(2)
	ours.Tick(100)
	st := m.Node.TierStatus()
	if st.Usable || !strings.Contains(st.Problem, "use another bucket or prefix") || st.ColdSegments != 0 {
		t.Fatalf("%+v", st)
	}
	if now := ours.Objects(); len(now) != len(before) {
		t.Fatalf("%q, before %q; %d puts", now, before, ours.Store.Count(objstore.OpPut)-puts)
	}
	ours.CheckAll()
}

// TestTierDiverged covers an archive from a ledger with the same ID but a different history, as
// after a restore from a copy while the old cluster keeps running. Nothing may be evicted, and the
// archive must not be modified.
func TestTierDiverged(t *testing.T) {
	c := nodetest.NewTierCluster(t, 1, nil, nil)
	c.Fill(1)
	m := c.Machines[0]
	if r, err := c.RunRound(m.Node, false); err != nil || r.Published == 0 {
		t.Fatalf("%+v, %v", r, err)
	}
	other := nodetest.NewTierCluster(t, 1, nil, nil)
	o := other.Machines[0]
	other.Kill(o.ID)
	o.FS = m.FS.CrashClone(vfs.CrashOptions{Keep: vfs.KeepAll})
	other.Now, other.Serial = c.Now, c.Serial+1000
	other.Restart(o.ID)
	other.Fill(2) // into its own store, which it loses below
	o.Options.Tier.MaxLocalBytes = 1
	c.Fill(1)
	if r, err := c.RunRound(m.Node, false); err != nil || r.Waiting != 0 {
		t.Fatalf("%+v, %v", r, err)
	}
	names := c.Objects()
	other.Kill(o.ID)
	other.Store = c.Store
	o.Options.Tier.Store = other.ConnectStore(o, other.Store)
	other.Restart(o.ID)
	other.Tick(100)
	st := o.Node.TierStatus()
	if st.Usable || !strings.Contains(st.Problem, "have diverged") || !strings.Contains(st.Problem, "entries that this ledger lacks") || st.Waiting == 0 {
		t.Fatalf("%+v", st)
	}
	if _, err := other.RunRound(o.Node, true); !errors.Is(err, objstore.ErrUnavailable) {
		t.Fatal(err)
	}
	if now := c.Objects(); !slices.Equal(now, names) {
		t.Fatalf("%q, before %q", now, names)
	}
}

// TestTierIsDeterministic checks that two runs in manual mode send the same requests to the store.
func TestTierIsDeterministic(t *testing.T) {
	run := func() (requests []objstore.Request) {
		c := nodetest.NewTierCluster(t, 3, func(o *tier.Options) { o.MaxLocalBytes = 20 << 10 }, func(o *node.Options) {
			o.Ledger.CompactFanIn = 2
		})
		faults := objstore.FaultMix{Overloaded: .1, AnswerLost: .1, Cut: .1, Flipped: .1}.Draw(7)
		c.Faults = func(r objstore.Request) objstore.Fault {
			// these include concurrent puts in any order
			if strings.HasPrefix(r.Key, objstore.ScratchPrefix) {
				return objstore.Fault{}
			}
			requests = append(requests, r)
			return faults(r)
		}
		for range 6 {
			c.WriteSome(30)
			c.Tick(30)
		}
		return requests
	}
	first, second := run(), run()
	for i := range first {
		first[i].N = 0
	}
	for i := range second {
		second[i].N = 0
	}
	if len(first) < 50 || !slices.Equal(first, second) {
		i := 0
		for i < min(len(first), len(second)) && first[i] == second[i] {
			i++
		}
		t.Fatalf("%d requests and %d, which differ from %d on: %v and %v", len(first), len(second), i,
			first[i:min(i+3, len(first))], second[i:min(i+3, len(second))])
	}
}
