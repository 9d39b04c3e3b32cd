package tier_test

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
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// readLatest reads the newest publication with faults suspended.
func readLatest(c *nodetest.TierCluster) archive.Latest {
	c.T.Helper()
	defer c.SuspendFaults()()
	now, err := archive.ReadLatest(context.Background(), c.Store)
	if err != nil {
		c.T.Fatal(err)
	}
	return now
}

func archiveOwner(c *nodetest.TierCluster) archive.Owner { return readLatest(c).Owner }

// takeOver makes another, fictitious cluster take over the archive.
func takeOver(c *nodetest.TierCluster, cluster string) {
	c.T.Helper()
	defer c.SuspendFaults()()
	if _, err := archive.TakeOver(context.Background(), c.Store, func(archive.Latest) string { return cluster }); err != nil {
		c.T.Fatal(err)
	}
}

// clearOwner removes the owner from the "latest" object, as an operator would.
func clearOwner(c *nodetest.TierCluster) {
	c.T.Helper()
	b, o, err := objstore.ReadAll(context.Background(), c.Store, objstore.LatestName, 1<<20)
	if err != nil {
		c.T.Fatal(err)
	}
	var left []string
	for line := range strings.Lines(string(b)) {
		if !strings.Contains(line, `"cluster`) && !strings.Contains(line, `"restored`) {
			left = append(left, line)
		}
	}
	text := strings.Replace(strings.Join(left, ""), ",\n}", "\n}", 1)
	if _, err := c.Store.Replace(context.Background(), objstore.LatestName, objstore.BytesBody([]byte(text)), o.ETag,
		objstore.PutOptions{}); err != nil {
		c.T.Fatal(err)
	}
}

func allReportTakeover(c *nodetest.TierCluster) bool {
	return c.OnAllNodes(func(n *node.Node) bool {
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
			c := nodetest.NewTierCluster(t, 3, func(o *tier.Options) { o.DeleteAfter = 5 * time.Second }, func(o *node.Options) {
				o.Ledger.CompactFanIn = 2
				if o.NodeID == 1 {
					o.Logger = slog.New(slog.NewTextHandler(&log, nil))
				}
			})
			c.WriteSome(80)
			c.Until("a segment", func() bool { return len(c.Leader().Ledger().Recorded()) > 0 })
			if r, err := c.RunRound(c.Leader(), false); err != nil || r.Published == 0 {
				t.Fatalf("%+v, %v", r, err)
			}
			taken := false
			c.OnRequest = func(_ *nodetest.Machine, r objstore.Request, responded bool) {
				if when.at != nil && !taken && !responded && when.at(r) {
					taken = true
					takeOver(c, "another")
				}
			}
			for i := 0; when.at != nil && !taken; i++ {
				if i > 300 {
					t.Fatal("the request never occurred")
				}
				c.WriteSome(8)
				c.Tick(1)
			}
			if when.at == nil {
				takeOver(c, "another")
			}
			then := readLatest(c)
			if then.Owner.Cluster != "another" {
				t.Fatalf("the owner is %+v", then.Owner)
			}
			c.Until("every node reports the takeover", func() bool { return allReportTakeover(c) })
			names := c.Objects()
			for _, m := range c.Machines {
				m.Node.Driver().TierDaemon().Tune(func(o *tier.Options) { o.MaxLocalBytes = 1 })
			}
			colds := totalColdCount(c)
			c.WriteSome(50)
			for _, m := range c.Machines {
				if _, err := c.RunRound(m.Node, true); !errors.Is(err, objstore.ErrUnavailable) {
					t.Fatalf("node %d: %v", m.ID, err)
				}
			}
			c.Now = c.Now.Add(2 * time.Hour)
			c.Tick(100)
			if now := c.Objects(); !slices.Equal(now, names) || readLatest(c) != then || totalColdCount(c) > colds {
				t.Fatalf("%q, before %q; %+v, before %+v; %d and %d cold", now, names, readLatest(c), then, totalColdCount(c), colds)
			}
			for _, m := range c.Machines {
				if m.Node.Driver().Scrubber().ReadsObjects() {
					t.Fatalf("node %d repairs objects", m.ID)
				}
				if r, err := m.Node.Scrub(context.Background()); err != nil || r.Objects > 0 {
					t.Fatalf("node %d: %+v, %v", m.ID, r, err)
				}
			}
			c.CheckAll()
			if n := strings.Count(log.String(), "not owned by this cluster"); n != 1 {
				t.Errorf("the takeover was logged %d times, want 1:\n%s", n, &log)
			}
			c.OnRequest = nil
			clearOwner(c)
			c.Until("all is uploaded and published", func() bool {
				lead := c.Leader()
				return c.AllUploaded() && lead.TierStatus().Usable && lead.TierStatus().Published == lead.Ledger().Candidate().TreeSize
			})
			if got := archiveOwner(c).Cluster; got != c.Leader().ClusterID() {
				t.Fatalf("the owner is %s", got)
			}
			c.Until("evictions", func() bool { return c.OnAllNodes(func(n *node.Node) bool { return c.ColdCount(n) > 0 }) })
			c.CheckAll()
		})
	}
}

func totalColdCount(c *nodetest.TierCluster) (n int) {
	for _, m := range c.Machines {
		if m.Node != nil {
			n += c.ColdCount(m.Node)
		}
	}
	return n
}

// TestFollowerChecksOwner checks that a follower verifies the archive's owner before every
// requested eviction, and evicts nothing while it cannot.
func TestFollowerChecksOwner(t *testing.T) {
	c := nodetest.NewTierCluster(t, 3, nil, nil)
	c.Fill(3)
	c.Until("objects", c.AllUploaded)
	n := c.Follower()
	for _, m := range c.Machines {
		m.Node.Driver().TierDaemon().ScheduleRound(c.Now.Add(100 * time.Hour))
	}
	c.OnRequest = func(m *nodetest.Machine, r objstore.Request, responded bool) { // after the leader has finished
		if m.Node == n && r.Key == objstore.LatestName && !responded {
			c.OnRequest = nil
			takeOver(c, "another")
		}
	}
	if r, err := c.RunRound(n, true); err == nil || !strings.Contains(err.Error(), "belongs to cluster another") || len(r.Evicted) > 0 {
		t.Fatalf("%+v, %v", r, err)
	}
	clearOwner(c)
	c.Until("the store is usable again", func() bool { return n.TierStatus().Usable })
	for _, m := range c.Machines {
		m.Node.Driver().TierDaemon().ScheduleRound(c.Now)
	}
	c.Faults = func(r objstore.Request) objstore.Fault {
		if r.Key == objstore.LatestName {
			return objstore.Fault{Kind: objstore.Refused}
		}
		return objstore.Fault{}
	}
	n.Driver().TierDaemon().Tune(func(o *tier.Options) { o.MaxLocalBytes = 1 })
	c.Tick(100)
	if r, err := c.RunRound(n, true); !errors.Is(err, objstore.ErrUnavailable) || len(r.Evicted) > 0 || c.ColdCount(n) > 0 {
		t.Fatalf("%+v, %v", r, err)
	}
	c.Faults = nil
	c.Until("evictions", func() bool { return c.ColdCount(n) >= 3 })
	c.CheckAll()
}

// TestSweepChecksOwner checks that a sweeping leader verifies the archive's owner before each page,
// because an unknown object may belong to the next owner.
func TestSweepChecksOwner(t *testing.T) {
	c := nodetest.NewTierCluster(t, 1, nil, nil)
	c.Fill(2)
	n := c.Leader()
	if _, err := c.RunRound(n, false); err != nil {
		t.Fatal(err)
	}
	theirs := objstore.SegmentName(0, 0, [32]byte{7})
	put := func() {
		if _, err := c.Store.Put(t.Context(), theirs, objstore.BytesBody([]byte("left over")), objstore.PutOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	later := func() {
		n.Driver().TierDaemon().ScheduleRound(c.Now.Add(100 * time.Hour))
		c.Now = c.Now.Add(2 * time.Hour)
		c.Tick(20)
	}
	put()
	if later(); slices.Contains(c.Objects(), theirs) {
		t.Fatal("the leftover object was not deleted")
	}
	takeOver(c, "another")
	put()
	if later(); !slices.Contains(c.Objects(), theirs) || !allReportTakeover(c) {
		t.Fatalf("an object of the next owner was deleted; %+v", n.TierStatus())
	}
}

// TestPublishFailureIsReported checks that the caller of a round, also on a follower, gets an error
// if the archive cannot be published.
func TestPublishFailureIsReported(t *testing.T) {
	c := nodetest.NewTierCluster(t, 3, nil, nil)
	c.Fill(2)
	c.Until("objects", c.AllUploaded)
	c.Faults = func(r objstore.Request) objstore.Fault {
		if strings.HasPrefix(r.Key, objstore.ManifestPrefix) {
			return objstore.Fault{Kind: objstore.Refused}
		}
		return objstore.Fault{}
	}
	c.Fill(1)
	for _, n := range []*node.Node{c.Leader(), c.Follower()} {
		if _, err := c.RunRound(n, false); !errors.Is(err, objstore.ErrUnavailable) || !strings.Contains(err.Error(), "publish") {
			t.Fatal(err)
		}
	}
	c.Faults = nil
	if r, err := c.RunRound(c.Follower(), false); err != nil || r.Published != c.Leader().Ledger().Candidate().TreeSize {
		t.Fatalf("%+v, %v", r, err) // immediately, without backoff
	}
}

// mustReadArchive prepares o as a restoring start would.
func mustReadArchive(t *testing.T, o *node.Options) {
	var err error
	if o.Restore, err = node.ReadArchive(t.Context(), *o); err != nil {
		t.Fatal(err)
	}
}

// TestRestoredLeaderTakesArchive checks that the leader of a restored cluster takes over the archive
// of a cluster that has stopped, and that a rejected restore does not.
func TestRestoredLeaderTakesArchive(t *testing.T) {
	old := nodetest.NewTierCluster(t, 1, nil, nil)
	old.Fill(2)
	if _, err := old.RunRound(old.Leader(), false); err != nil {
		t.Fatal(err)
	}
	before := readLatest(old)
	wrong := node.Options{Dir: "data", NodeID: 1, Tier: &tier.Options{Store: old.Store}}
	wrong.Ledger.Origin = "another"
	if _, err := node.ReadArchive(t.Context(), wrong); !errors.As(err, new(*identity.RefusedError)) || readLatest(old) != before {
		t.Fatal(err)
	}
	p, err := archive.Read(t.Context(), old.Store)
	if err != nil {
		t.Fatal(err)
	}
	c := restoreCluster(old, p, func(*tier.Options) {}, func(o *node.Options) {
		if readLatest(old) != before {
			t.Fatalf("node %d changed the archive to %+v from %+v", o.NodeID, readLatest(old), before)
		}
	})
	c.Until("the new cluster owns the archive", func() bool { return archiveOwner(c).Cluster == c.Leader().ClusterID() })
	after := readLatest(c)
	if after.Version != before.Version+1 || after.Owner.Restored != before.ManifestSHA256 {
		t.Fatalf("%+v", after)
	}
	old.Until("the old cluster reports the takeover", func() bool { return allReportTakeover(old) })
	c.Fill(2)
	if r, err := c.RunRound(c.Leader(), true); err != nil || r.Published <= after.TreeSize {
		t.Fatalf("%+v, %v", r, err)
	}
	then := readLatest(c)
	// The same members lose everything and are restored again.
	again := restoreCluster(c, p, func(*tier.Options) {}, func(o *node.Options) {
		o.Seed = 2
		mustReadArchive(t, o)
	})
	again.Until("the new cluster owns the archive", func() bool { return archiveOwner(again).Cluster == again.Leader().ClusterID() })
	if archiveOwner(again).Cluster == then.Owner.Cluster {
		t.Fatal("two clusters have the same ID")
	}
	again.Until("the store is usable on all nodes", func() bool {
		return again.OnAllNodes(func(n *node.Node) bool { return n.TierStatus().Usable })
	})
	again.Fill(1)
	if r, err := again.RunRound(again.Follower(), true); err != nil || r.Published <= then.TreeSize {
		t.Fatalf("%+v, %v", r, err)
	}
	c.Until("the previous cluster reports the takeover", func() bool { return allReportTakeover(c) })
	again.CheckAll()
}

// TestTakeArchiveSingleNode restores a single node whose first start is interrupted after it
// created its log, with and without another takeover before the next start.
func TestTakeArchiveSingleNode(t *testing.T) {
	old := nodetest.NewTierCluster(t, 1, nil, nil)
	old.Fill(2)
	if _, err := old.RunRound(old.Leader(), false); err != nil {
		t.Fatal(err)
	}
	for _, between := range []bool{false, true} {
		cuts := 0
		c := nodetest.NewTierCluster(t, 1, nil, nil)
		m := c.Machines[0]
		c.Kill(m.ID)
		c.Store, m.FS = old.Store, vfs.NewMem()
		m.Options.Tier.Store = c.ConnectStore(m, old.Store)
		m.Options.Tier.Ranges = objstore.NewRanges(old.Store, objstore.RangesOptions{Inline: true, HedgeShare: -1, AheadBytes: -1})
		hook := m.Hook
		m.Hook = func(op vfs.Op) vfs.Decision {
			if cuts++; strings.Contains(op.Name+op.NewName, identity.FileName) {
				return vfs.Decision{Err: nodetest.ErrPowerCut}
			}
			return hook(op)
		}
		mustReadArchive(t, &m.Options)
		if err := c.TryOpen(m); !errors.Is(err, nodetest.ErrPowerCut) {
			t.Fatalf("after %d changes: %v", cuts, err)
		}
		m.Hook, m.FS = hook, m.FS.CrashClone(vfs.CrashOptions{Keep: vfs.KeepAll})
		if between {
			takeOver(c, "another")
		}
		mustReadArchive(t, &m.Options)
		c.Open(m)
		c.Until("the new cluster owns the archive", func() bool { return archiveOwner(c).Cluster == c.Leader().ClusterID() })
		since := archiveOwner(c).Since
		c.Fill(1)
		if r, err := c.RunRound(c.Leader(), true); err != nil || len(r.Evicted) == 0 || archiveOwner(c).Since != since {
			t.Fatalf("%+v, %v", r, err)
		}
		c.CheckAll()
	}
	old.Until("the old cluster reports the takeover", func() bool { return allReportTakeover(old) })
}

// TestArchiveIsTakenOverOnce checks that a restored cluster takes over its archive once, and never
// takes it back from a later owner.
func TestArchiveIsTakenOverOnce(t *testing.T) {
	old := nodetest.NewTierCluster(t, 1, nil, nil)
	old.Fill(2)
	if _, err := old.RunRound(old.Leader(), false); err != nil {
		t.Fatal(err)
	}
	p, err := archive.Read(t.Context(), old.Store)
	if err != nil {
		t.Fatal(err)
	}
	c := restoreCluster(old, p, func(*tier.Options) {}, func(*node.Options) {})
	c.Until("the restored cluster owns the archive", func() bool { return archiveOwner(c).Cluster == c.Leader().ClusterID() })
	takeOver(c, "another")
	then := readLatest(c)
	c.Until("the cluster reports the takeover", func() bool { return allReportTakeover(c) })
	for _, m := range c.Machines {
		c.Kill(m.ID)
		c.Restart(m.ID)
	}
	c.Tick(200)
	if !allReportTakeover(c) || readLatest(c) != then {
		t.Fatalf("%+v, was %+v", readLatest(c), then)
	}
	id, err := identity.Read(c.FSOf(c.Leader()), "data")
	testkit.NoError(t, err)
	if id.Restored == nil || id.Restored.Version != p.Version || id.Restored.Manifest == (merkle.Hash{}) {
		t.Fatalf("%+v", id.Restored)
	}
}
