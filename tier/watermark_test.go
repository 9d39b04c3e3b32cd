package tier_test

import (
	"slices"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

func TestLedgerOutgrowsUnequalDisks(t *testing.T) {
	c := nodetest.NewWatermarkCluster(t, 4, nil, 0, 34<<20, 40<<20)
	c.WriteLarge(40 << 20)
	c.Until("the compactions are done", func() bool {
		return c.OnAllNodes(func(n *node.Node) bool { return n.Ledger().MergesDone() })
	})
	if cold := c.ColdCount(c.Machines[0].Node); cold > 0 {
		t.Errorf("the node with ample space has evicted %d segments", cold)
	}
	smallest := c.Machines[1].Node.Driver().DiskUsage()
	placed := c.Leader().Ledger().Placements()
	if len(placed) > 20 {
		t.Errorf("80 seals leave %d segments", len(placed))
	}
	for _, p := range placed {
		if p.Bytes > smallest.CompactionBytes/2 {
			t.Errorf("a segment has %d bytes, but the smallest voter has %d for compactions", p.Bytes, smallest.CompactionBytes)
		}
	}
	c.CheckAll()
}

func TestWatermarkExceptions(t *testing.T) {
	for name, tc := range map[string]struct {
		tune   func(*tier.Options)
		evicts bool
	}{
		"none":              {nil, true},
		"turned off":        {func(o *tier.Options) { o.Watermark = false }, false},
		"pinned":            {func(o *tier.Options) { o.Pins = [][]byte{{}} }, false},
		"kept by a region":  {func(o *tier.Options) { o.Region = &tier.RegionRule{Prefixes: [][]byte{{}}} }, false},
		"store on the disk": {func(o *tier.Options) { o.SharesDisk = func() bool { return true } }, false},
	} {
		t.Run(name, func(t *testing.T) {
			c := nodetest.NewWatermarkCluster(t, -1, tc.tune, 0)
			c.WriteLarge(2 << 20)
			m := c.Machines[0]
			// A large reserve stands for other files on a disk whose headroom is 200 MiB.
			m.FS.SetLimit(1000 << 20)
			setSpare := func(bytes int64) {
				m.Node.Driver().Options().DiskReserveBytes = 1000<<20 - m.FS.Used() - bytes
				c.Tick(40)
			}
			setSpare(202 << 20)
			if cold := c.ColdCount(m.Node); cold > 0 {
				t.Fatalf("%d segments are evicted above the watermark", cold)
			}
			unevictable := int64(m.Node.Driver().DiskUsage().UnevictableBytes)
			setSpare(198 << 20)
			if cold := c.ColdCount(m.Node); (cold > 0) != tc.evicts {
				t.Errorf("%d segments are evicted below the watermark", cold)
			}
			if tc.evicts && max(unevictable-m.FS.Used(), m.FS.Used()-unevictable) > 64<<10 {
				t.Errorf("%d bytes were reported as unevictable, but %d remain", unevictable, m.FS.Used())
			}
			c.CheckAll()
		})
	}
}

func TestFetchesStopAboveWatermark(t *testing.T) {
	c := nodetest.NewWatermarkCluster(t, -1, func(o *tier.Options) { o.FetchReads, o.Interval = 1, time.Second }, 0)
	c.WriteLarge(1 << 20)
	m := c.Machines[0]
	if _, err := c.RunRound(m.Node, true); err != nil {
		t.Fatal(err)
	}
	cold := c.ColdCount(m.Node)
	nodetest.LeaveSpare(m, 8<<20) // more than one headroom, and less than two
	c.Tick(25)
	c.CheckAll()
	c.Tick(25)
	if now := c.ColdCount(m.Node); now != cold {
		t.Errorf("%d of %d segments were fetched near the watermark", cold-now, cold)
	}
	m.FS.SetLimit(0)
	c.Until("a segment is fetched", func() bool { return c.ColdCount(m.Node) < cold })
}

// The leader has every file, and together they exceed the disk of a member that needs a snapshot.
func TestSnapshotFitsSmallerDisk(t *testing.T) {
	c := nodetest.NewWatermarkCluster(t, -1, func(o *tier.Options) { o.MinAge, o.Interval = 0, time.Second }, 0, 0, 0)
	for _, m := range c.Machines {
		m.Node.Driver().Options().KeepLogBytes = -1
	}
	behind := c.Machines[slices.IndexFunc(c.Machines, func(m *nodetest.Machine) bool { return m.Node != c.Leader() })]
	c.Kill(behind.ID)
	c.WriteLarge(32 << 20)
	behind.FS.SetLimit(30 << 20)
	c.Open(behind)
	c.CheckAll()
	if c.ColdCount(behind.Node) == 0 {
		t.Error("the member has every file")
	}
}

// The disk is small, but the snapshot's files stay clear of its watermark.
func TestSnapshotThatFitsStaysLocal(t *testing.T) {
	c := nodetest.NewWatermarkCluster(t, -1, func(o *tier.Options) { o.Interval = time.Second }, 0, 0, 0)
	for _, m := range c.Machines {
		m.Node.Driver().Options().KeepLogBytes = -1
	}
	behind := c.Member(c.Follower().ID())
	c.Kill(behind.ID)
	c.WriteLarge(8 << 20)
	behind.FS.SetLimit(40 << 20)
	c.Open(behind)
	c.CheckAll()

	if nodetest.CounterValue(t, behind.Node, "scribe_node_snapshots_installed_total") == 0 {
		t.Fatal("the member has caught up without a snapshot")
	}
	if cold, usage := c.ColdCount(behind.Node), behind.Node.Driver().DiskUsage(); cold > 0 || usage.IsSnapshotWaiting {
		t.Errorf("%d segments are evicted: %+v", cold, usage)
	}
}

// The larger members keep accepting writes during an outage, until the smallest one cannot even append
// the records of the uploads that follow it.
func TestFullMemberRecoversAfterOutage(t *testing.T) {
	for name, keepLogBytes := range map[string]int64{"from the log": 1 << 30, "from a snapshot": -1} {
		t.Run(name, func(t *testing.T) {
			c := nodetest.NewWatermarkCluster(t, 4, nil, 0, 0, 0)
			for _, m := range c.Machines {
				m.Node.Driver().Options().KeepLogBytes = keepLogBytes
			}
			small := c.Member(c.Follower().ID())
			small.FS.SetLimit(28 << 20)
			c.Faults = func(objstore.Request) objstore.Fault { return objstore.Fault{Kind: objstore.Overloaded} }
			for range 32 << 20 / nodetest.LargeValueBytes {
				c.WriteLargeValue()
			}
			if !small.Node.Driver().IsDiskLow() && small.Node.Ledger().NextSeq() == c.Leader().Ledger().NextSeq() {
				t.Fatal("the small disk did not fill")
			}
			c.Faults = nil
			c.Tick(300) // the uploads have backed off
			c.Until("the member has space", func() bool { return !small.Node.Driver().IsDiskLow() })
			c.CheckAll()
		})
	}
}

// The space that is left takes less than one memtable, which no eviction can free before its seal.
func TestShortDiskSealsEarly(t *testing.T) {
	c := nodetest.NewTierCluster(t, 1, func(o *tier.Options) { o.Watermark = true }, func(o *node.Options) {
		o.Ledger.SealBytes, o.WAL.FileBytes = 16<<20, 1<<20
	})
	c.Leader()
	nodetest.LeaveSpare(c.Machines[0], 12<<20)
	c.Tick(25)
	c.WriteLarge(16 << 20)
	c.CheckAll()
}
