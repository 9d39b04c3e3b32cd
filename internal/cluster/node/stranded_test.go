package node

import (
	"fmt"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/threshold"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
)

// A strandedCluster has a follower whose disk has filled during an outage of the store, and that lags.
type strandedCluster struct {
	*tierCluster
	lead, small, other *machine
}

func newStrandedCluster(t *testing.T, keepLogBytes int64) *strandedCluster {
	c := &strandedCluster{tierCluster: newWatermarkCluster(t, 4, func(o *tier.Options) { o.Interval = 2 * time.Second }, 0, 0, 0)}
	c.lead, c.small = c.member(c.leader().opts.NodeID), c.member(c.follower().opts.NodeID)
	for _, m := range c.nodes {
		m.opts.KeepLogBytes, m.node.opts.KeepLogBytes = keepLogBytes, keepLogBytes
		if m != c.lead && m != c.small {
			c.other = m
		}
	}
	c.small.fsys.SetLimit(24 << 20)
	c.faults = func(objstore.Request) objstore.Fault { return objstore.Fault{Kind: objstore.Overloaded} }
	for range 28 << 20 / largeValueBytes {
		c.writeLargeValue()
	}
	if c.small.node.ledger.NextSeq() == c.lead.node.ledger.NextSeq() {
		t.Fatal("the small disk did not fill")
	}
	return c
}

// endOutage brings the store back, and requires the small member to catch up with its vote.
func (c *strandedCluster) endOutage() {
	c.t.Helper()
	instance := c.small.node.Instance()
	c.faults = nil
	c.tick(900) // the longest backoffs, and the store's lease
	c.mustWrite(c.small.node, "after", "the outage")
	c.checkAll()
	if m, _ := c.leader().status.Load().Members.Get(c.small.id); m.Role != raft.Voter || m.Instance != instance {
		c.t.Errorf("the member is now %+v", m)
	}
}

func TestStrandedFollowerRecovers(t *testing.T) {
	situations := map[string]func(*strandedCluster){
		"the others have compacted its segments": func(c *strandedCluster) {
			c.kill(c.small.id)
			c.tick(20)
			c.forceCompaction()
			c.restart(c.small.id)
		},
		"nothing commits without it": func(c *strandedCluster) { c.kill(c.other.id) },
		"all members have restarted": func(c *strandedCluster) {
			for _, m := range c.nodes {
				c.kill(m.id)
			}
			c.restart(c.lead.id)
			c.restart(c.small.id)
		},
	}
	for name, situation := range situations {
		for source, keepLogBytes := range map[string]int64{"log": 1 << 30, "snapshot": -1} {
			t.Run(name+"/"+source, func(t *testing.T) {
				t.Parallel()
				c := newStrandedCluster(t, keepLogBytes)
				situation(c)
				c.endOutage()
			})
		}
	}
}

// The entries that do not fit must not delay the vote that follows them.
func TestFullFollowerVotes(t *testing.T) {
	c := newStrandedCluster(t, 1<<30)
	c.kill(c.lead.id)
	if c.leader() != c.other.node {
		t.Fatal("the member that has every entry does not lead")
	}
	appends := 0
	c.lost = func(p packet) bool {
		if p.to == c.small.id && len(p.message.Entries) > 0 {
			appends++
		}
		return false
	}
	c.tick(20)
	appends = 0
	c.tick(100)
	if c.leader() != c.other.node || appends > 0 {
		t.Errorf("the leader is node %d, and has sent the dropped entries %d more times", c.leader().opts.NodeID, appends)
	}
}

func TestFullFollowerPausesCompactionsForAWhile(t *testing.T) {
	c := newStrandedCluster(t, 1<<30)
	paused := len(c.lead.node.ledger.Recorded())
	c.tick(int(maxFullDiskPause / 2 / c.lead.node.opts.Heartbeat))
	if now := len(c.lead.node.ledger.Recorded()); now != paused {
		t.Fatalf("%d segments became %d during the pause", paused, now)
	}
	c.tick(int(maxFullDiskPause / c.lead.node.opts.Heartbeat))
	if now := len(c.lead.node.ledger.Recorded()); now > paused/2 {
		t.Errorf("%d of %d segments remain after the pause", now, paused)
	}
	c.endOutage()
}

// The tail of a segment of tiny entries exceeds the margin that every disk has.
func TestWritesLeaveSpaceForAnEviction(t *testing.T) {
	const margin = 64 << 10
	c := newMarginCluster(t, margin)
	m := c.nodes[0]
	c.faults = func(objstore.Request) objstore.Fault { return objstore.Fault{Kind: objstore.Overloaded} }
	c.sealTinyEntries(8000)
	if tail := m.node.ledger.Placements()[0].Bytes - m.node.ledger.Placements()[0].DataBytes; tail < 3*margin {
		t.Fatalf("the tail has only %d bytes", tail)
	}
	c.takeSpareSpace(m)
	c.faults = nil
	c.tick(300)
	c.mustWrite(m.node, "after", "the outage")
}

func TestEvictionWithoutSpaceDoesNotBlameTheStore(t *testing.T) {
	c := newMarginCluster(t, 64<<10)
	m := c.nodes[0]
	c.sealTinyEntries(8000)
	if _, err := c.runRound(m.node, false); err != nil {
		t.Fatal(err)
	}
	m.fsys.SetLimit(m.fsys.Used())
	if _, err := c.runRound(m.node, true); !isDiskFull(err) {
		t.Errorf("the eviction gives %v", err)
	}
}

// Only thin tails can free space, and they must wait for a time that no write advances.
func TestLeaderAdvancesTimeForThinTails(t *testing.T) {
	c := newMarginCluster(t, 64<<10)
	m := c.nodes[0]
	c.sealTinyEntries(8000)
	c.sealTinyEntries(600) // completes the last tile of the first segment
	if _, err := c.runRound(m.node, true); err != nil {
		t.Fatal(err)
	}
	c.takeSpareSpace(m)
	segments := len(m.node.ledger.Recorded())
	c.now = c.now.Add(recentAge - time.Minute)
	c.tick(100)
	if !m.node.space.low.Load() || len(m.node.ledger.Recorded()) != segments {
		t.Fatal("a tail was thinned too early, or the leader sealed in vain")
	}
	c.now = c.now.Add(time.Minute)
	c.until("the disk has space", func() bool { return !m.node.space.low.Load() })
	c.tick(2) // the leader's next decision about writes
	if added := len(m.node.ledger.Recorded()) - segments; added != 2 {
		t.Errorf("the leader sealed %d times", added)
	}
	c.mustWrite(m.node, "after", "a day")
}

const recentAge = 24 * time.Hour

// newMarginCluster returns a single node with a watermark, whose margins are lowered.
func newMarginCluster(t *testing.T, margin int) *tierCluster {
	c := newTierCluster(t, 1, func(o *tier.Options) { o.Watermark = true }, func(o *Options) {
		o.WAL.FileBytes, o.Ledger.RecentAge = 16<<10, recentAge
		lowerMargins(o, margin)
	})
	c.leader()
	c.tick(25)
	return c
}

// sealTinyEntries writes one batch, and makes a segment of it.
func (c *tierCluster) sealTinyEntries(entries int) {
	c.t.Helper()
	cmd := &ledger.Command{IsBatch: true}
	for range entries {
		c.serial++
		cmd.Ops = append(cmd.Ops, ledger.WriteOp{Op: tlog.OpPut, Key: fmt.Append(nil, "key-", c.serial), Value: fmt.Append(nil, c.serial*7919)})
	}
	n := c.leader()
	for _, p := range []*Pending{n.Driver().Begin(cmd, time.Time{}), n.submitter.begin(newProposal(ledger.SealNow()), time.Time{})} {
		if _, err := c.awaitOutcome(p); err != nil {
			c.t.Fatal(err)
		}
	}
	c.tick(5)
}

// takeSpareSpace shrinks a disk until it stays full, without taking the node's reserve.
func (c *tierCluster) takeSpareSpace(m *machine) {
	c.t.Helper()
	for range 5 {
		if usage, _ := m.node.ledger.DiskUsage(); usage.SpareBytes > 0 {
			m.fsys.SetLimit(int64(usage.TotalBytes-usage.SpareBytes) - 4<<10)
		}
		c.tick(12)
	}
	if _, err := c.write(m.node, "key", "value"); !isDiskFull(err) {
		c.t.Fatalf("a write to the full disk: %v", err)
	}
}

func lowerMargins(o *Options, margin int) {
	o.thresholds = threshold.Lower(map[string]int{"node.minFreeBytes": margin, "ledger.compactionMarginBytes": margin})
	testkit.SetThresholds(&o.Ledger, o.thresholds)
}
