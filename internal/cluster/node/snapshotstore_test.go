package node

import (
	"fmt"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// newLaggingTierCluster returns a cluster and a stopped follower that needs a snapshot. All
// segments of the snapshot have objects.
func newLaggingTierCluster(t *testing.T, size int, tune func(*tier.Options)) (*tierCluster, *machine) {
	t.Helper()
	c := newTierCluster(t, size, tune, func(o *Options) { o.KeepLogBytes, o.WAL.FileBytes = -1, 16<<10 })
	c.leader()
	c.fill(1)
	lag := c.member(c.follower().opts.NodeID)
	last := lag.node.log.LastIndex()
	if size == 2 { // the leader has no quorum without the follower, so it is stopped only at the end
		c.fill(5)
		if _, err := c.runRound(c.leader(), false); err != nil {
			t.Fatal(err)
		}
		c.until("objects", c.allUploaded)
		c.kill(lag.id)
		return c, lag
	}
	c.kill(lag.id)
	c.fill(5)
	if _, err := c.runRound(c.leader(), false); err != nil {
		t.Fatal(err)
	}
	c.until("objects", c.allUploaded)
	c.fill(1) // so that the fetched manifest lists the objects
	if _, err := c.runRound(c.leader(), false); err != nil {
		t.Fatal(err)
	}
	c.until("the log is trimmed", func() bool { return c.leader().log.FirstIndex() > last+1 })
	return c, lag
}

// countServedBytes returns a map that counts the segment bytes that each member serves.
func (c *tierCluster) countServedBytes() map[uint64]int {
	const chunk, head = 4, 17 // docs/reference/format/snapshot.md
	given := map[uint64]int{}
	c.edit = func(p packet) packet {
		if len(p.bulk) > head && p.bulk[0] == chunk {
			given[p.from] += len(p.bulk) - head
		}
		return p
	}
	return given
}

func (c *tierCluster) restartAndCatchUp(m *machine) {
	c.t.Helper()
	c.restart(m.id)
	c.until("the snapshot is installed", func() bool { return counterValue(c.t, m.node, "scribe_node_snapshots_installed_total") == 1 })
	c.checkAll()
}

// TestSnapshotSparesLeader checks that segments with objects are fetched from a follower, from the
// store if no follower has them, and from the leader only if the store fails.
func TestSnapshotSparesLeader(t *testing.T) {
	stored := func(m *machine) int { return int(counterValue(t, m.node, "scribe_node_snapshot_store_segments_total")) }
	t.Run("a follower has them", func(t *testing.T) {
		c, lag := newLaggingTierCluster(t, 3, nil)
		lead, given := c.leader().opts.NodeID, c.countServedBytes()
		c.restartAndCatchUp(lag)
		// the last segment has no object yet
		if len(given) != 1 && (given[lead] > 4000 || len(given) != 2) || stored(lag) != 0 {
			t.Fatalf("members served %v, the store %d segments", given, stored(lag))
		}
	})
	t.Run("the follower has none", func(t *testing.T) {
		c, lag := newLaggingTierCluster(t, 3, nil)
		lead := c.leader()
		for _, m := range c.nodes {
			if m.node != nil && m.node != lead {
				c.evictAll(m.node)
			}
		}
		given := c.countServedBytes()
		c.restartAndCatchUp(lag)
		if given[lead.opts.NodeID] > 4000 || stored(lag) < 4 {
			t.Fatalf("members served %v, the store %d segments", given, stored(lag))
		}
	})
	t.Run("the follower and the store are down", func(t *testing.T) {
		c, lag := newLaggingTierCluster(t, 3, nil)
		lead := c.leader()
		given := c.countServedBytes()
		c.faults = func(r objstore.Request) objstore.Fault {
			if r.Op == objstore.OpGet {
				return objstore.Fault{Kind: objstore.Overloaded}
			}
			return objstore.Fault{}
		}
		c.lost = func(p packet) bool { return p.bulk != nil && p.from != lead.opts.NodeID && p.to == lag.id }
		c.restart(lag.id)
		c.until("the snapshot is installed", func() bool { return counterValue(t, lag.node, "scribe_node_snapshots_installed_total") == 1 })
		if given[lead.opts.NodeID] < 10_000 || stored(lag) != 0 {
			t.Fatalf("members served %v, the store %d segments", given, stored(lag))
		}
		c.faults, c.lost = nil, nil
		c.checkAll()
	})
	t.Run("the objects are corrupt", func(t *testing.T) {
		c, lag := newLaggingTierCluster(t, 3, nil)
		lead := c.leader()
		given := c.countServedBytes()
		for _, name := range c.objects() {
			c.store.Tamper(name, func(b []byte) []byte { b[60] ^= 1; return b })
		}
		c.lost = func(p packet) bool { return p.bulk != nil && p.from != lead.opts.NodeID && p.to == lag.id }
		c.restart(lag.id)
		c.until("the snapshot is installed", func() bool { return counterValue(t, lag.node, "scribe_node_snapshots_installed_total") == 1 })
		if given[lead.opts.NodeID] < 10_000 || stored(lag) != 0 {
			t.Fatalf("members served %v, the store %d segments", given, stored(lag))
		}
		c.awaitEqualLedgers()
	})
}

// TestSnapshotSkipsEvictableSegments checks that only the meta tails are fetched for segments that
// the local policy would evict: the oldest ones, unless they are pinned.
func TestSnapshotSkipsEvictableSegments(t *testing.T) {
	for _, pins := range [][][]byte{nil, {[]byte("key-00001")}} {
		t.Run(fmt.Sprintf("%q", pins), func(t *testing.T) {
			c, lag := newLaggingTierCluster(t, 3, nil)
			tune := *lag.opts.Tier
			// MinAge keeps the daemon from evicting
			tune.MaxLocalBytes, tune.Pins, tune.MinAge = 6000, pins, 1000*time.Hour
			lag.opts.Tier = &tune
			c.restartAndCatchUp(lag)
			placed := lag.node.ledger.Placements()
			var local uint64
			for i, p := range placed {
				if !p.Cold {
					local += p.Bytes
				}
				if i > 0 && p.Cold && !placed[i-1].Cold && (i > 1 || pins == nil) && i-1 > 0 {
					t.Fatalf("segment %d is cold, the older one before it is not", i)
				}
			}
			if cold := c.coldCount(lag.node); cold < 3 || local > 12_000 {
				t.Fatalf("%d of %d segments are cold, the others have %d bytes", cold, len(placed), local)
			}
			for _, m := range c.nodes {
				if m != lag && c.coldCount(m.node) != 0 {
					t.Fatal("other members evicted files too")
				}
			}
		})
	}
}

// TestRepairTriesAllSources checks that a corrupt file is fetched from any member, including the
// leader, before the store is used. If neither has the segment, the node must be rebuilt.
func TestRepairTriesAllSources(t *testing.T) {
	c := newScrubCluster(t, 3, 2, nil, nil)
	n, lead := c.follower(), c.leader()
	for _, m := range c.nodes {
		if m.node != n && m.node != lead {
			c.evictAll(m.node)
		}
	}
	flipBit(t, c.fsys(n), c.fileOf(n, 0), 100)
	c.scrubOneFinding(n)
	c.until("the repair", func() bool { return repairCount(n, whatFile, "member") == 1 })
	c.evictAll(lead)
	flipBit(t, c.fsys(n), c.fileOf(n, 0), 100)
	c.scrubOneFinding(n)
	c.until("the repair", func() bool { return repairCount(n, whatFile, "object_store") == 1 })
	c.store.Tamper(n.ledger.Objects()[0].Object.Name, func(b []byte) []byte { b[60] ^= 1; return b })
	flipBit(t, c.fsys(n), c.fileOf(n, 0), 100)
	c.scrubOneFinding(n)
	c.until("the node fails", func() bool { return n.Err() != nil })
	if !vfs.IsCorrupt(n.Err()) || !n.NeedsRebuild() {
		t.Fatal(n.Err())
	}
}
