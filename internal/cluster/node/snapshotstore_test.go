package node_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// countServedBytes returns a map that counts the segment bytes that each member serves.
func countServedBytes(c *nodetest.TierCluster) map[uint64]int {
	const chunk, head = 4, 17 // docs/reference/format/snapshot.md
	given := map[uint64]int{}
	c.Edit = func(p nodetest.Packet) nodetest.Packet {
		if len(p.Bulk) > head && p.Bulk[0] == chunk {
			given[p.From] += len(p.Bulk) - head
		}
		return p
	}
	return given
}

// TestSnapshotSparesLeader checks that segments with objects are fetched from a follower, from the
// store if no follower has them, and from the leader only if the store fails.
func TestSnapshotSparesLeader(t *testing.T) {
	stored := func(m *nodetest.Machine) int {
		return int(nodetest.CounterValue(t, m.Node, "scribe_node_snapshot_store_segments_total"))
	}
	t.Run("a follower has them", func(t *testing.T) {
		c, lag := nodetest.NewLaggingTierCluster(t, 3, nil)
		lead, given := c.Leader().ID(), countServedBytes(c)
		c.RestartAndCatchUp(lag)
		// the last segment has no object yet
		if len(given) != 1 && (given[lead] > 4000 || len(given) != 2) || stored(lag) != 0 {
			t.Fatalf("members served %v, the store %d segments", given, stored(lag))
		}
	})
	t.Run("the follower has none", func(t *testing.T) {
		c, lag := nodetest.NewLaggingTierCluster(t, 3, nil)
		lead := c.Leader()
		for _, m := range c.Machines {
			if m.Node != nil && m.Node != lead {
				c.EvictAll(m.Node)
			}
		}
		given := countServedBytes(c)
		c.RestartAndCatchUp(lag)
		if given[lead.ID()] > 4000 || stored(lag) < 4 {
			t.Fatalf("members served %v, the store %d segments", given, stored(lag))
		}
	})
	t.Run("the follower and the store are down", func(t *testing.T) {
		c, lag := nodetest.NewLaggingTierCluster(t, 3, nil)
		lead := c.Leader()
		given := countServedBytes(c)
		c.Faults = func(r objstore.Request) objstore.Fault {
			if r.Op == objstore.OpGet {
				return objstore.Fault{Kind: objstore.Overloaded}
			}
			return objstore.Fault{}
		}
		c.Lost = func(p nodetest.Packet) bool { return p.Bulk != nil && p.From != lead.ID() && p.To == lag.ID }
		c.Restart(lag.ID)
		c.Until("the snapshot is installed", func() bool {
			return nodetest.CounterValue(t, lag.Node, "scribe_node_snapshots_installed_total") == 1
		})
		if given[lead.ID()] < 10_000 || stored(lag) != 0 {
			t.Fatalf("members served %v, the store %d segments", given, stored(lag))
		}
		c.Faults, c.Lost = nil, nil
		c.CheckAll()
	})
	t.Run("the objects are corrupt", func(t *testing.T) {
		c, lag := nodetest.NewLaggingTierCluster(t, 3, nil)
		lead := c.Leader()
		given := countServedBytes(c)
		for _, name := range c.Objects() {
			c.Store.Tamper(name, func(b []byte) []byte { b[60] ^= 1; return b })
		}
		c.Lost = func(p nodetest.Packet) bool { return p.Bulk != nil && p.From != lead.ID() && p.To == lag.ID }
		c.Restart(lag.ID)
		c.Until("the snapshot is installed", func() bool {
			return nodetest.CounterValue(t, lag.Node, "scribe_node_snapshots_installed_total") == 1
		})
		if given[lead.ID()] < 10_000 || stored(lag) != 0 {
			t.Fatalf("members served %v, the store %d segments", given, stored(lag))
		}
		c.AwaitEqualLedgers()
	})
}

// TestSnapshotSkipsEvictableSegments checks that only the meta tails are fetched for segments that
// the local policy would evict: the oldest ones, unless they are pinned.
func TestSnapshotSkipsEvictableSegments(t *testing.T) {
	for _, pins := range [][][]byte{nil, {[]byte("key-00001")}} {
		t.Run(fmt.Sprintf("%q", pins), func(t *testing.T) {
			c, lag := nodetest.NewLaggingTierCluster(t, 3, nil)
			tune := *lag.Options.Tier
			// MinAge keeps the daemon from evicting
			tune.MaxLocalBytes, tune.Pins, tune.MinAge = 6000, pins, 1000*time.Hour
			lag.Options.Tier = &tune
			c.RestartAndCatchUp(lag)
			placed := lag.Node.Ledger().Placements()
			var local uint64
			for i, p := range placed {
				if !p.Cold {
					local += p.Bytes
				}
				if i > 0 && p.Cold && !placed[i-1].Cold && (i > 1 || pins == nil) && i-1 > 0 {
					t.Fatalf("segment %d is cold, the older one before it is not", i)
				}
			}
			if cold := c.ColdCount(lag.Node); cold < 3 || local > 12_000 {
				t.Fatalf("%d of %d segments are cold, the others have %d bytes", cold, len(placed), local)
			}
			for _, m := range c.Machines {
				if m != lag && c.ColdCount(m.Node) != 0 {
					t.Fatal("other members evicted files too")
				}
			}
		})
	}
}

// TestRepairTriesAllSources checks that a corrupt file is fetched from any member, including the
// leader, before the store is used. If neither has the segment, the node must be rebuilt.
func TestRepairTriesAllSources(t *testing.T) {
	c := nodetest.NewScrubCluster(t, 3, 2, nil, nil)
	n, lead := c.Follower(), c.Leader()
	for _, m := range c.Machines {
		if m.Node != n && m.Node != lead {
			c.EvictAll(m.Node)
		}
	}
	nodetest.FlipBit(t, c.FSOf(n), c.FileOf(n, 0), 100)
	c.ScrubOneFinding(n)
	c.Until("the repair", func() bool { return nodetest.RepairCount(n, nodetest.WhatFile, "member") == 1 })
	c.EvictAll(lead)
	nodetest.FlipBit(t, c.FSOf(n), c.FileOf(n, 0), 100)
	c.ScrubOneFinding(n)
	c.Until("the repair", func() bool { return nodetest.RepairCount(n, nodetest.WhatFile, "object_store") == 1 })
	c.Store.Tamper(n.Ledger().Objects()[0].Object.Name, func(b []byte) []byte { b[60] ^= 1; return b })
	nodetest.FlipBit(t, c.FSOf(n), c.FileOf(n, 0), 100)
	c.ScrubOneFinding(n)
	c.Until("the node fails", func() bool { return n.Err() != nil })
	if !vfs.IsCorrupt(n.Err()) || !n.NeedsRebuild() {
		t.Fatal(n.Err())
	}
}
