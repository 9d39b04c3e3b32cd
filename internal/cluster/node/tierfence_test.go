package node

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// latest reads the newest publication with faults suspended.
func (c *tierCluster) latest() archive.Latest {
	c.t.Helper()
	defer c.suspendFaults()()
	now, err := archive.ReadLatest(context.Background(), c.store)
	if err != nil {
		c.t.Fatal(err)
	}
	return now
}

func (c *tierCluster) owner() archive.Owner { return c.latest().Owner }

// takeOver makes another, fictitious cluster take over the archive.
func (c *tierCluster) takeOver(cluster string) {
	c.t.Helper()
	defer c.suspendFaults()()
	if _, err := archive.TakeOver(context.Background(), c.store, func(archive.Latest) string { return cluster }); err != nil {
		c.t.Fatal(err)
	}
}

// clearOwner removes the owner from the "latest" object, as an operator would.
func (c *tierCluster) clearOwner() {
	c.t.Helper()
	b, o, err := objstore.ReadAll(context.Background(), c.store, objstore.LatestName, 1<<20)
	if err != nil {
		c.t.Fatal(err)
	}
	var left []string
	for line := range strings.Lines(string(b)) {
		if !strings.Contains(line, `"cluster`) && !strings.Contains(line, `"restored`) {
			left = append(left, line)
		}
	}
	text := strings.Replace(strings.Join(left, ""), ",\n}", "\n}", 1)
	if _, err := c.store.Replace(context.Background(), objstore.LatestName, objstore.BytesBody([]byte(text)), o.ETag,
		objstore.PutOptions{}); err != nil {
		c.t.Fatal(err)
	}
}

func (c *tierCluster) allReportTakeover() bool {
	return c.onAllNodes(func(n *Node) bool {
		st := n.TierStatus()
		return !st.Usable && strings.Contains(st.Problem, "belongs to cluster")
	})
}

// TestArchiveTakenOver takes over the archive before each kind of store request. From its next
// ownership check, the cluster must not upload, publish, sweep or evict, and must log that once. It
// resumes when the archive is returned.
func TestArchiveTakenOver(t *testing.T) {
	for _, when := range []struct {
		name string
		at   func(r objstore.Request) bool
	}{
		{"idle", nil},
		{"uploading", func(r objstore.Request) bool {
			return r.Op == objstore.OpPut && strings.HasPrefix(r.Key, objstore.SegmentPrefix)
		}},
		{"reading back", func(r objstore.Request) bool {
			return r.Op == objstore.OpGet && strings.HasPrefix(r.Key, objstore.SegmentPrefix)
		}},
		{"publishing", func(r objstore.Request) bool {
			return r.Op == objstore.OpPut && strings.HasPrefix(r.Key, objstore.ManifestPrefix)
		}},
		{"updating latest", func(r objstore.Request) bool { return r.Op == objstore.OpReplace && r.Key == objstore.LatestName }},
		{"deleting", func(r objstore.Request) bool {
			return r.Op == objstore.OpDelete && strings.HasPrefix(r.Key, objstore.SegmentPrefix)
		}},
	} {
		t.Run(when.name, func(t *testing.T) {
			t.Parallel()
			var log bytes.Buffer
			c := newTierCluster(t, 3, func(o *tier.Options) { o.DeleteAfter = 5 * time.Second }, func(o *Options) {
				o.Ledger.CompactFanIn = 2
				if o.NodeID == 1 {
					o.Logger = slog.New(slog.NewTextHandler(&log, nil))
				}
			})
			c.writeSome(80)
			c.until("a segment", func() bool { return len(c.leader().ledger.Recorded()) > 0 })
			if r, err := c.runRound(c.leader(), false); err != nil || r.Published == 0 {
				t.Fatalf("%+v, %v", r, err)
			}
			taken := false
			c.onRequest = func(_ *machine, r objstore.Request, responded bool) {
				if when.at != nil && !taken && !responded && when.at(r) {
					taken = true
					c.takeOver("another")
				}
			}
			for i := 0; when.at != nil && !taken; i++ {
				if i > 300 {
					t.Fatal("the request never occurred")
				}
				c.writeSome(8)
				c.tick(1)
			}
			if when.at == nil {
				c.takeOver("another")
			}
			then := c.latest()
			if then.Owner.Cluster != "another" {
				t.Fatalf("the owner is %+v", then.Owner)
			}
			c.until("every node reports the takeover", c.allReportTakeover)
			names := c.objects()
			for _, m := range c.nodes {
				m.node.tier.Tune(func(o *tier.Options) { o.MaxLocalBytes = 1 })
			}
			colds := c.totalColdCount()
			c.writeSome(50)
			for _, m := range c.nodes {
				if _, err := c.runRound(m.node, true); !errors.Is(err, objstore.ErrUnavailable) {
					t.Fatalf("node %d: %v", m.id, err)
				}
			}
			c.now = c.now.Add(2 * time.Hour)
			c.tick(100)
			if now := c.objects(); !slices.Equal(now, names) || c.latest() != then || c.totalColdCount() > colds {
				t.Fatalf("%q, before %q; %+v, before %+v; %d and %d cold", now, names, c.latest(), then, c.totalColdCount(), colds)
			}
			for _, m := range c.nodes {
				if m.node.scrubber.ReadsObjects() {
					t.Fatalf("node %d repairs objects", m.id)
				}
				if r, err := m.node.Scrub(context.Background()); err != nil || r.Objects > 0 {
					t.Fatalf("node %d: %+v, %v", m.id, r, err)
				}
			}
			c.checkAll()
			if n := strings.Count(log.String(), "not owned by this cluster"); n != 1 {
				t.Errorf("the takeover was logged %d times, want 1:\n%s", n, &log)
			}
			c.onRequest = nil
			c.clearOwner()
			c.until("all is uploaded and published", func() bool {
				lead := c.leader()
				return c.allUploaded() && lead.TierStatus().Usable && lead.TierStatus().Published == lead.ledger.Candidate().TreeSize
			})
			if got := c.owner().Cluster; got != c.leader().ClusterID() {
				t.Fatalf("the owner is %s", got)
			}
			c.until("evictions", func() bool { return c.onAllNodes(func(n *Node) bool { return c.coldCount(n) > 0 }) })
			c.checkAll()
		})
	}
}

func (c *tierCluster) totalColdCount() (n int) {
	for _, m := range c.nodes {
		if m.node != nil {
			n += c.coldCount(m.node)
		}
	}
	return n
}

// TestFollowerChecksOwner checks that a follower verifies the archive's owner before every
// requested eviction, and evicts nothing while it cannot.
func TestFollowerChecksOwner(t *testing.T) {
	c := newTierCluster(t, 3, nil, nil)
	c.fill(3)
	c.until("objects", c.allUploaded)
	n := c.follower()
	for _, m := range c.nodes {
		m.node.tier.ScheduleRound(c.now.Add(100 * time.Hour))
	}
	c.onRequest = func(m *machine, r objstore.Request, responded bool) { // after the leader has finished
		if m.node == n && r.Key == objstore.LatestName && !responded {
			c.onRequest = nil
			c.takeOver("another")
		}
	}
	if r, err := c.runRound(n, true); err == nil || !strings.Contains(err.Error(), "belongs to cluster another") || len(r.Evicted) > 0 {
		t.Fatalf("%+v, %v", r, err)
	}
	c.clearOwner()
	c.until("the store is usable again", func() bool { return n.TierStatus().Usable })
	for _, m := range c.nodes {
		m.node.tier.ScheduleRound(c.now)
	}
	c.faults = func(r objstore.Request) objstore.Fault {
		if r.Key == objstore.LatestName {
			return objstore.Fault{Kind: objstore.Refused}
		}
		return objstore.Fault{}
	}
	n.tier.Tune(func(o *tier.Options) { o.MaxLocalBytes = 1 })
	c.tick(100)
	if r, err := c.runRound(n, true); !errors.Is(err, objstore.ErrUnavailable) || len(r.Evicted) > 0 || c.coldCount(n) > 0 {
		t.Fatalf("%+v, %v", r, err)
	}
	c.faults = nil
	c.until("evictions", func() bool { return c.coldCount(n) >= 3 })
	c.checkAll()
}

// TestSweepChecksOwner checks that a sweeping leader verifies the archive's owner before each page,
// because an unknown object may belong to the next owner.
func TestSweepChecksOwner(t *testing.T) {
	c := newTierCluster(t, 1, nil, nil)
	c.fill(2)
	n := c.leader()
	if _, err := c.runRound(n, false); err != nil {
		t.Fatal(err)
	}
	theirs := objstore.SegmentName(0, 0, [32]byte{7})
	put := func() {
		if _, err := c.store.Put(t.Context(), theirs, objstore.BytesBody([]byte("left over")), objstore.PutOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	later := func() {
		n.tier.ScheduleRound(c.now.Add(100 * time.Hour))
		c.now = c.now.Add(2 * time.Hour)
		c.tick(20)
	}
	put()
	if later(); slices.Contains(c.objects(), theirs) {
		t.Fatal("the leftover object was not deleted")
	}
	c.takeOver("another")
	put()
	if later(); !slices.Contains(c.objects(), theirs) || !c.allReportTakeover() {
		t.Fatalf("an object of the next owner was deleted; %+v", n.TierStatus())
	}
}

// TestPublishFailureIsReported checks that the caller of a round, also on a follower, gets an error
// if the archive cannot be published.
func TestPublishFailureIsReported(t *testing.T) {
	c := newTierCluster(t, 3, nil, nil)
	c.fill(2)
	c.until("objects", c.allUploaded)
	c.faults = func(r objstore.Request) objstore.Fault {
		if strings.HasPrefix(r.Key, objstore.ManifestPrefix) {
			return objstore.Fault{Kind: objstore.Refused}
		}
		return objstore.Fault{}
	}
	c.fill(1)
	for _, n := range []*Node{c.leader(), c.follower()} {
		if _, err := c.runRound(n, false); !errors.Is(err, objstore.ErrUnavailable) || !strings.Contains(err.Error(), "publish") {
			t.Fatal(err)
		}
	}
	c.faults = nil
	if r, err := c.runRound(c.follower(), false); err != nil || r.Published != c.leader().ledger.Candidate().TreeSize {
		t.Fatalf("%+v, %v", r, err) // immediately, without backoff
	}
}

// mustReadArchive prepares o as a restoring start would.
func mustReadArchive(t *testing.T, o *Options) {
	var err error
	if o.Restore, err = ReadArchive(t.Context(), *o); err != nil {
		t.Fatal(err)
	}
}

// TestRestoredLeaderTakesArchive checks that the leader of a restored cluster takes over the archive
// of a cluster that has stopped, and that a rejected restore does not.
func TestRestoredLeaderTakesArchive(t *testing.T) {
	old := newTierCluster(t, 1, nil, nil)
	old.fill(2)
	if _, err := old.runRound(old.leader(), false); err != nil {
		t.Fatal(err)
	}
	before := old.latest()
	wrong := Options{Dir: "data", NodeID: 1, Tier: &tier.Options{Store: old.store}}
	wrong.Ledger.Origin = "another"
	if _, err := ReadArchive(t.Context(), wrong); !errors.As(err, new(*identity.RefusedError)) || old.latest() != before {
		t.Fatal(err)
	}
	p, err := archive.Read(t.Context(), old.store)
	if err != nil {
		t.Fatal(err)
	}
	c := old.restoreCluster(p, func(*tier.Options) {}, func(o *Options) {
		if old.latest() != before {
			t.Fatalf("node %d changed the archive to %+v from %+v", o.NodeID, old.latest(), before)
		}
	})
	c.until("the new cluster owns the archive", func() bool { return c.owner().Cluster == c.leader().ClusterID() })
	after := c.latest()
	if after.Version != before.Version+1 || after.Owner.Restored != before.ManifestSHA256 {
		t.Fatalf("%+v", after)
	}
	old.until("the old cluster reports the takeover", old.allReportTakeover)
	c.fill(2)
	if r, err := c.runRound(c.leader(), true); err != nil || r.Published <= after.TreeSize {
		t.Fatalf("%+v, %v", r, err)
	}
	then := c.latest()
	// The same members lose everything and are restored again.
	again := c.restoreCluster(p, func(*tier.Options) {}, func(o *Options) {
		o.Seed = 2
		mustReadArchive(t, o)
	})
	again.until("the new cluster owns the archive", func() bool { return again.owner().Cluster == again.leader().ClusterID() })
	if again.owner().Cluster == then.Owner.Cluster {
		t.Fatal("two clusters have the same ID")
	}
	again.until("the store is usable on all nodes", func() bool { return again.onAllNodes(func(n *Node) bool { return n.TierStatus().Usable }) })
	again.fill(1)
	if r, err := again.runRound(again.follower(), true); err != nil || r.Published <= then.TreeSize {
		t.Fatalf("%+v, %v", r, err)
	}
	c.until("the previous cluster reports the takeover", c.allReportTakeover)
	again.checkAll()
}

// TestTakeArchiveSingleNode restores a single node whose first start is interrupted after it
// created its log, with and without another takeover before the next start.
func TestTakeArchiveSingleNode(t *testing.T) {
	old := newTierCluster(t, 1, nil, nil)
	old.fill(2)
	if _, err := old.runRound(old.leader(), false); err != nil {
		t.Fatal(err)
	}
	for _, between := range []bool{false, true} {
		cuts := 0
		c := newTierCluster(t, 1, nil, nil)
		m := c.nodes[0]
		c.kill(m.id)
		c.store, m.fsys = old.store, vfs.NewMem()
		m.opts.Tier.Store = &nodeStore{old.store, c, m}
		m.opts.Tier.Ranges = objstore.NewRanges(old.store, objstore.RangesOptions{Inline: true, HedgeShare: -1, AheadBytes: -1})
		hook := m.hook
		m.hook = func(op vfs.Op) vfs.Decision {
			if cuts++; strings.Contains(op.Name+op.NewName, identityName) {
				return vfs.Decision{Err: errPowerCut}
			}
			return hook(op)
		}
		mustReadArchive(t, &m.opts)
		if err := c.tryOpen(m); !errors.Is(err, errPowerCut) {
			t.Fatalf("after %d changes: %v", cuts, err)
		}
		m.hook, m.fsys = hook, m.fsys.CrashClone(vfs.CrashOptions{Keep: vfs.KeepAll})
		if between {
			c.takeOver("another")
		}
		mustReadArchive(t, &m.opts)
		c.open(m)
		c.until("the new cluster owns the archive", func() bool { return c.owner().Cluster == c.leader().ClusterID() })
		since := c.owner().Since
		c.fill(1)
		if r, err := c.runRound(c.leader(), true); err != nil || len(r.Evicted) == 0 || c.owner().Since != since {
			t.Fatalf("%+v, %v", r, err)
		}
		c.checkAll()
	}
	old.until("the old cluster reports the takeover", old.allReportTakeover)
}

// TestArchiveIsTakenOverOnce checks that a restored cluster takes over its archive once, and never
// takes it back from a later owner.
func TestArchiveIsTakenOverOnce(t *testing.T) {
	old := newTierCluster(t, 1, nil, nil)
	old.fill(2)
	if _, err := old.runRound(old.leader(), false); err != nil {
		t.Fatal(err)
	}
	p, err := archive.Read(t.Context(), old.store)
	if err != nil {
		t.Fatal(err)
	}
	c := old.restoreCluster(p, func(*tier.Options) {}, func(*Options) {})
	c.until("the restored cluster owns the archive", func() bool { return c.owner().Cluster == c.leader().ClusterID() })
	c.takeOver("another")
	then := c.latest()
	c.until("the cluster reports the takeover", c.allReportTakeover)
	for _, m := range c.nodes {
		c.kill(m.id)
		c.restart(m.id)
	}
	c.tick(200)
	if !c.allReportTakeover() || c.latest() != then {
		t.Fatalf("%+v, was %+v", c.latest(), then)
	}
	if id := c.leader().identity.Record; id.Restored == nil || id.Restored.Version != p.Version || id.Restored.Manifest == (merkle.Hash{}) {
		t.Fatalf("%+v", id.Restored)
	}
}
