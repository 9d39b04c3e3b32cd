package node

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// TestTierUploadsOnce checks that the leader uploads sealed segments, that the log records them,
// and that every node evicts its files down to its limit. The next leader uploads nothing again.
func TestTierUploadsOnce(t *testing.T) {
	c := newTierCluster(t, 3, func(o *tier.Options) { o.MaxLocalBytes = 1 }, nil)
	c.fill(4)
	c.until("objects", c.allUploaded)
	c.until("evictions", func() bool { return c.onAllNodes(func(n *Node) bool { return c.coldCount(n) >= 4 }) })
	c.checkOneEach()
	c.checkAll()
	if c.removed == 0 {
		t.Fatal("no eviction was checked")
	}
	puts := c.store.Count(objstore.OpPut)
	lead := c.leader()
	other := c.follower()
	if err := c.awaitChange(lead.Driver().BeginChange(membership.Transfer, other.opts.NodeID, c.now.Add(10*time.Second))); err != nil {
		t.Fatal(err)
	}
	c.until("the other node is the leader", func() bool { return other.tier.IsLeader() })
	c.tick(30)
	if now := c.store.Count(objstore.OpPut); now > puts+8 { // only the sweep's clock probes
		t.Fatalf("%d puts by the next leader", now-puts)
	}
	c.checkOneEach()
	st := other.TierStatus()
	if !st.Usable || st.Problem != "" || st.Waiting != 0 || st.ColdSegments < 4 || st.Report != "mem has all that is needed" {
		t.Fatalf("%+v", st)
	}
}

// TestTierRounds checks that any node can run a round, which uploads all recorded segments
// regardless of age and evicts all eligible files on that node.
func TestTierRounds(t *testing.T) {
	c := newTierCluster(t, 3, func(o *tier.Options) { o.MinAge = 100 * time.Hour }, nil)
	c.fill(3)
	c.tick(30)
	if got := c.objects(); len(got) > 0 {
		t.Fatalf("uploaded too early: %q", got)
	}
	lost := 2
	c.lost = func(p packet) bool { // drop the first request and the first response
		if len(p.request) > 0 && requestKind(p.request[0]) >= requestTier && lost > 0 {
			lost--
			return true
		}
		return false
	}
	n := c.follower()
	r, err := c.runRound(n, true)
	if err != nil || len(r.Uploaded) != 3 || len(r.Evicted) != 3 || r.Waiting != 0 || r.UploadedBytes == 0 ||
		r.EvictedBytes == 0 || lost != 0 {
		t.Fatalf("%+v, %v, %d", r, err, lost)
	}
	for _, m := range c.nodes {
		if cold := c.coldCount(m.node); (cold == 3) != (m.node == n) {
			t.Fatalf("node %d has %d cold segments", m.id, cold)
		}
	}
	if uploads := counterValue(t, c.leader(), "scribe_tier_uploads_total"); uploads == 0 {
		t.Error("no upload is counted")
	}
	c.checkOneEach()
	r, err = c.runRound(c.leader(), true)
	if err != nil || len(r.Uploaded) != 0 || len(r.Evicted) != 3 {
		t.Fatalf("%+v, %v", r, err)
	}
	c.checkAll()
	if _, err, _ := (&Node{}).Driver().BeginTier(true, time.Time{}).Outcome(); !errors.Is(err, ledger.ErrNoCold) {
		t.Fatal(err)
	}
}

// TestTierRoundWithoutLeader checks that a round fails when there is no leader to upload.
func TestTierRoundWithoutLeader(t *testing.T) {
	c := newTierCluster(t, 3, nil, nil)
	c.fill(1)
	c.until("objects", c.allUploaded)
	n := c.follower()
	for _, m := range c.nodes {
		if m.node != n {
			c.kill(m.id)
		}
	}
	_, err := c.runRound(n, false)
	var rejected *nodeapi.Unavailable
	if !errors.As(err, &rejected) || rejected.Reason != nodeapi.NoLeader && rejected.Reason != nodeapi.OutcomeUnknown {
		t.Fatal(err)
	}
}

// TestTierRoundAfterLosingLeadership checks that a node that accepted a round as the leader and was
// then deposed does not report success.
func TestTierRoundAfterLosingLeadership(t *testing.T) {
	c := newTierCluster(t, 3, nil, nil)
	lead := c.leader()
	m := c.member(lead.opts.NodeID)
	m.suspended["tier"] = true
	c.fill(1)
	from := c.follower().opts.NodeID
	ask := append([]byte{tier.KindRequest}, make([]byte, 20)...) // incarnation u64 · number u64 · wait u32
	ask[8], ask[16], ask[17] = 1, 1, 1
	if err := lead.loop.tierMessenger.handleRequest(from, ask); err != nil {
		t.Fatal(err)
	}
	response := ""
	c.full = func(p packet) bool {
		if p.from == lead.opts.NodeID && p.request[0] == tier.KindAnswer {
			response = string(p.request)
		}
		return false
	}
	for _, other := range c.nodes {
		if other != m {
			c.kill(other.id)
		}
	}
	c.until("the leader steps down", func() bool { return lead.Status().Leader == 0 })
	c.tick(300)
	clear(m.suspended)
	c.until("a response", func() bool { return response != "" })
	if !strings.HasSuffix(response, "does not lead any more") {
		t.Fatalf("%q", response)
	}
}

// TestTierPolicy checks that the least-read segments are evicted first, that pinned and young
// segments stay, and that frequently read segments are downloaded again.
func TestTierPolicy(t *testing.T) {
	var most int64 = 1 << 40
	c := newTierCluster(t, 1, func(o *tier.Options) {
		o.Pins, o.FetchReads = [][]byte{[]byte("key-00001")}, 20
	}, nil)
	c.fill(5)
	c.until("objects", c.allUploaded)
	n := c.nodes[0].node
	placed := n.ledger.Placements()
	read := func(segment, times int) {
		for range times {
			if _, err := n.ledger.Get(placed[segment].MaxKey, ledger.Selector{}); err != nil {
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
	n.tier.Tune(func(o *tier.Options) { o.MaxLocalBytes = most })
	n.tier.Tune(func(o *tier.Options) { o.MinAge = 100 * time.Hour })
	c.tick(30)
	if cold := c.coldCount(n); cold != 0 {
		t.Fatalf("%d segments were evicted too early", cold)
	}
	n.tier.Tune(func(o *tier.Options) { o.MinAge = 0 })
	c.tick(30)
	// Segments 3 and 4 are never read, 2 is read less than 1, and 0 is pinned.
	got := ""
	for _, p := range n.ledger.Placements()[:5] {
		got += map[bool]string{true: "c", false: "."}[p.Cold]
	}
	if got != "...cc" {
		t.Fatalf("cold segments are %s", got)
	}
	// Lift the limit and read segment 4.
	n.tier.Tune(func(o *tier.Options) { o.MaxLocalBytes = 0 })
	c.tick(30)
	read(4, 19)
	c.tick(30)
	if got := c.coldCount(n); got != 2 {
		t.Fatalf("%d are cold after 19 reads", got)
	}
	read(4, 1)
	c.until("the segment is downloaded", func() bool { return !n.ledger.Placements()[4].Cold })
	if !n.ledger.Placements()[3].Cold {
		t.Fatal("another segment was downloaded")
	}
	r, err := c.runRound(n, true)
	if err != nil || len(r.Evicted) != 3 {
		t.Fatalf("%+v, %v", r, err)
	}
	c.tick(30)
	if p := n.ledger.Placements(); p[0].Cold || !p[1].Cold || !p[2].Cold || !p[4].Cold {
		t.Fatal("the pinned segment was evicted, or another one was downloaded")
	}
	c.checkAll()
}

// TestTierProblems covers a store that is unreachable, denies access or lacks a required feature.
// The node must report the problem in one line, keep accepting writes and evict nothing. Once the
// store is fixed, everything is uploaded.
func TestTierProblems(t *testing.T) {
	for _, x := range []struct {
		name    string
		tune    func(*tierCluster, *tier.Options)
		problem string
		fix     func(*tierCluster)
	}{
		{"no bucket", func(c *tierCluster, o *tier.Options) {
			c.faults = func(objstore.Request) objstore.Fault { return objstore.Fault{Kind: objstore.Refused} }
		}, "the store denied access", func(c *tierCluster) { c.faults = nil }},
		{"unconditional", func(c *tierCluster, o *tier.Options) { o.Store = &unconditionalStore{Store: o.Store} },
			"mem lacks conditional puts", nil},
		{"no lock", func(c *tierCluster, o *tier.Options) { o.LockWanted = true }, "mem lacks Object Lock", nil},
		{"silent", func(c *tierCluster, o *tier.Options) {
			c.faults = func(objstore.Request) objstore.Fault { return objstore.Fault{Kind: objstore.Stalled} }
		}, "deadline exceeded", func(c *tierCluster) { c.faults = nil }},
	} {
		t.Run(x.name, func(t *testing.T) {
			c := newTierCluster(t, 1, func(o *tier.Options) { o.MaxLocalBytes = 1 }, nil)
			m := c.nodes[0]
			c.kill(m.id)
			x.tune(c, m.opts.Tier)
			c.restart(m.id)
			c.fill(2)
			c.tick(100)
			st := m.node.TierStatus()
			if st.Usable || !strings.Contains(st.Problem, x.problem) || strings.Contains(st.Problem, "\n") || st.Waiting != 2 ||
				st.ColdSegments != 0 || len(c.objects()) > 0 && c.faults == nil {
				t.Fatalf("%+v", st)
			}
			r, err := c.runRound(m.node, true)
			if !errors.Is(err, objstore.ErrUnavailable) || !strings.Contains(err.Error(), x.problem) || r.Waiting != 2 {
				t.Fatalf("%+v, %v", r, err)
			}
			c.checkAll()
			if x.fix == nil {
				return
			}
			x.fix(c)
			c.until("objects", func() bool { return c.allUploaded() && c.coldCount(m.node) >= 2 })
			if st := m.node.TierStatus(); !st.Usable || st.Problem != "" {
				t.Fatalf("%+v", st)
			}
			c.checkOneEach()
			c.checkAll()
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
	theirs := newTierCluster(t, 3, nil, nil) // different initial members, and therefore a different ID
	theirs.fill(2)
	if r, err := theirs.runRound(theirs.leader(), true); err != nil || r.Published == 0 {
		t.Fatalf("%+v, %v", r, err)
	}
	ours := newTierCluster(t, 1, func(o *tier.Options) { o.MaxLocalBytes = 1 }, nil)
	m := ours.nodes[0]
	ours.kill(m.id)
	ours.store = theirs.store
	m.opts.Tier.Store = &nodeStore{ours.store, ours, m}
	puts := ours.store.Count(objstore.OpPut)
	before := ours.objects()
	ours.restart(m.id)
	ours.fill(2)
	ours.tick(100)
	st := m.node.TierStatus()
	if st.Usable || !strings.Contains(st.Problem, "use another bucket or prefix") || st.ColdSegments != 0 {
		t.Fatalf("%+v", st)
	}
	if now := ours.objects(); len(now) != len(before) {
		t.Fatalf("%q, before %q; %d puts", now, before, ours.store.Count(objstore.OpPut)-puts)
	}
	ours.checkAll()
}

// TestTierDiverged covers an archive from a ledger with the same ID but a different history, as
// after a restore from a copy while the old cluster keeps running. Nothing may be evicted, and the
// archive must not be modified.
func TestTierDiverged(t *testing.T) {
	c := newTierCluster(t, 1, nil, nil)
	c.fill(1)
	m := c.nodes[0]
	if r, err := c.runRound(m.node, false); err != nil || r.Published == 0 {
		t.Fatalf("%+v, %v", r, err)
	}
	other := newTierCluster(t, 1, nil, nil)
	o := other.nodes[0]
	other.kill(o.id)
	o.fsys = m.fsys.CrashClone(vfs.CrashOptions{Keep: vfs.KeepAll})
	other.now, other.serial = c.now, c.serial+1000
	other.restart(o.id)
	other.fill(2) // into its own store, which it loses below
	o.opts.Tier.MaxLocalBytes = 1
	c.fill(1)
	if r, err := c.runRound(m.node, false); err != nil || r.Waiting != 0 {
		t.Fatalf("%+v, %v", r, err)
	}
	names := c.objects()
	other.kill(o.id)
	other.store = c.store
	o.opts.Tier.Store = &nodeStore{other.store, other, o}
	other.restart(o.id)
	other.tick(100)
	st := o.node.TierStatus()
	if st.Usable || !strings.Contains(st.Problem, "have diverged") || !strings.Contains(st.Problem, "entries that this ledger lacks") || st.Waiting == 0 {
		t.Fatalf("%+v", st)
	}
	if _, err := other.runRound(o.node, true); !errors.Is(err, objstore.ErrUnavailable) {
		t.Fatal(err)
	}
	if now := c.objects(); !slices.Equal(now, names) {
		t.Fatalf("%q, before %q", now, names)
	}
}

// TestTierIsDeterministic checks that two runs in manual mode send the same requests to the store.
func TestTierIsDeterministic(t *testing.T) {
	run := func() (requests []objstore.Request) {
		c := newTierCluster(t, 3, func(o *tier.Options) { o.MaxLocalBytes = 20 << 10 }, func(o *Options) {
			o.Ledger.CompactFanIn = 2
		})
		faults := objstore.FaultMix{Overloaded: .1, AnswerLost: .1, Cut: .1, Flipped: .1}.Draw(7)
		c.faults = func(r objstore.Request) objstore.Fault {
			// these include concurrent puts in any order
			if strings.HasPrefix(r.Key, objstore.ScratchPrefix) {
				return objstore.Fault{}
			}
			requests = append(requests, r)
			return faults(r)
		}
		for range 6 {
			c.writeSome(30)
			c.tick(30)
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
