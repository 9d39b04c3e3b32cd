package tier_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/threshold"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
)

func TestStrandedFollowerRecovers(t *testing.T) {
	situations := map[string]func(*nodetest.StrandedCluster){
		"the others have compacted its segments": func(c *nodetest.StrandedCluster) {
			c.Kill(c.Small.ID)
			c.Tick(20)
			c.ForceCompaction()
			c.Restart(c.Small.ID)
		},
		"nothing commits without it": func(c *nodetest.StrandedCluster) { c.Kill(c.Other.ID) },
		"all members have restarted": func(c *nodetest.StrandedCluster) {
			for _, m := range c.Machines {
				c.Kill(m.ID)
			}
			c.Restart(c.Lead.ID)
			c.Restart(c.Small.ID)
		},
	}
	for name, situation := range situations {
		for source, keepLogBytes := range map[string]int64{"log": 1 << 30, "snapshot": -1} {
			t.Run(name+"/"+source, func(t *testing.T) {
				t.Parallel()
				c := nodetest.NewStrandedCluster(t, keepLogBytes)
				situation(c)
				c.EndOutage()
			})
		}
	}
}

// The tail of a segment of tiny entries exceeds the margin that every disk has.
func TestWritesLeaveSpaceForAnEviction(t *testing.T) {
	const margin = 64 << 10
	c := newMarginCluster(t, margin)
	m := c.Machines[0]
	c.Faults = func(objstore.Request) objstore.Fault { return objstore.Fault{Kind: objstore.Overloaded} }
	sealTinyEntries(c, 8000)
	if tail := m.Node.Ledger().Placements()[0].Bytes - m.Node.Ledger().Placements()[0].DataBytes; tail < 3*margin {
		t.Fatalf("the tail has only %d bytes", tail)
	}
	takeSpareSpace(c, m)
	c.Faults = nil
	c.Tick(300)
	c.MustWrite(m.Node, "after", "the outage")
}

func TestEvictionWithoutSpaceDoesNotBlameTheStore(t *testing.T) {
	c := newMarginCluster(t, 64<<10)
	m := c.Machines[0]
	sealTinyEntries(c, 8000)
	if _, err := c.RunRound(m.Node, false); err != nil {
		t.Fatal(err)
	}
	m.FS.SetLimit(m.FS.Used())
	if _, err := c.RunRound(m.Node, true); !nodetest.IsDiskFull(err) {
		t.Errorf("the eviction gives %v", err)
	}
}

// Only thin tails can free space, and they must wait for a time that no write advances.
func TestLeaderAdvancesTimeForThinTails(t *testing.T) {
	c := newMarginCluster(t, 64<<10)
	m := c.Machines[0]
	sealTinyEntries(c, 8000)
	sealTinyEntries(c, 600) // completes the last tile of the first segment
	if _, err := c.RunRound(m.Node, true); err != nil {
		t.Fatal(err)
	}
	takeSpareSpace(c, m)
	segments := len(m.Node.Ledger().Recorded())
	c.Now = c.Now.Add(recentAge - time.Minute)
	c.Tick(100)
	if !m.Node.Driver().IsDiskLow() || len(m.Node.Ledger().Recorded()) != segments {
		t.Fatal("a tail was thinned too early, or the leader sealed in vain")
	}
	c.Now = c.Now.Add(time.Minute)
	c.Until("the disk has space", func() bool { return !m.Node.Driver().IsDiskLow() })
	c.Tick(2) // the leader's next decision about writes
	if added := len(m.Node.Ledger().Recorded()) - segments; added != 2 {
		t.Errorf("the leader sealed %d times", added)
	}
	c.MustWrite(m.Node, "after", "a day")
}

const recentAge = 24 * time.Hour

// newMarginCluster returns a single node with a watermark, whose margins are lowered.
func newMarginCluster(t *testing.T, margin int) *nodetest.TierCluster {
	c := nodetest.NewTierCluster(t, 1, func(o *tier.Options) { o.Watermark = true }, func(o *node.Options) {
		o.WAL.FileBytes, o.Ledger.RecentAge = 16<<10, recentAge
		lowerMargins(o, margin)
	})
	c.Leader()
	c.Tick(25)
	return c
}

// sealTinyEntries writes one batch, and makes a segment of it.
func sealTinyEntries(c *nodetest.TierCluster, entries int) {
	c.T.Helper()
	cmd := &ledger.Command{IsBatch: true}
	for range entries {
		c.Serial++
		cmd.Ops = append(cmd.Ops, ledger.WriteOp{Op: tlog.OpPut, Key: fmt.Append(nil, "key-", c.Serial),
			Value: fmt.Append(nil, c.Serial*7919)})
	}
	n := c.Leader()
	for _, p := range []*node.Pending{n.Driver().Begin(cmd, time.Time{}), n.Driver().BeginCommand(ledger.SealNow(), time.Time{})} {
		if _, err := c.AwaitOutcome(p); err != nil {
			c.T.Fatal(err)
		}
	}
	c.Tick(5)
}

// takeSpareSpace shrinks a disk until it stays full, without taking the node's reserve.
func takeSpareSpace(c *nodetest.TierCluster, m *nodetest.Machine) {
	c.T.Helper()
	for range 5 {
		if usage, _ := m.Node.Ledger().DiskUsage(); usage.SpareBytes > 0 {
			m.FS.SetLimit(int64(usage.TotalBytes-usage.SpareBytes) - 4<<10)
		}
		c.Tick(12)
	}
	if _, err := c.Write(m.Node, "key", "value"); !nodetest.IsDiskFull(err) {
		c.T.Fatalf("a write to the full disk: %v", err)
	}
}

func lowerMargins(o *node.Options, margin int) {
	lowered := threshold.Lower(map[string]int{"node.minFreeBytes": margin, "ledger.compactionMarginBytes": margin})
	testkit.SetThresholds(o, lowered)
	testkit.SetThresholds(&o.Ledger, lowered)
}
