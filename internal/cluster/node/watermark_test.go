package node

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
)

const largeValueBytes = 256 << 10

// newWatermarkCluster returns a cluster with one node per disk size, where 0 means no limit. The age
// of a segment never causes its upload, and rounds are rare.
func newWatermarkCluster(t *testing.T, fanIn int, tune func(*tier.Options), diskBytes ...int64) *tierCluster {
	t.Helper()
	c := newTierCluster(t, len(diskBytes), func(o *tier.Options) {
		o.Watermark, o.MinAge, o.Interval = true, 100*time.Hour, time.Hour
		if tune != nil {
			tune(o)
		}
	}, func(o *Options) {
		o.Ledger.SealBytes, o.Ledger.CompactFanIn, o.WAL.FileBytes = 2*largeValueBytes, fanIn, 1<<20
	})
	c.levels = map[uint64]uint16{}
	for i, m := range c.nodes {
		c.levels[m.id] = identity.Level
		m.fsys.SetLimit(diskBytes[i])
	}
	c.leader()
	c.tick(25) // the nodes measure their disks, and report them
	return c
}

// writeLarge writes incompressible values, and fails the test if a disk counts as full meanwhile.
func (c *tierCluster) writeLarge(totalBytes int) {
	c.t.Helper()
	for range totalBytes / largeValueBytes {
		key := c.writeLargeValue()
		for _, m := range c.nodes {
			if m.node != nil && m.node.space.low.Load() {
				c.t.Fatalf("the disk of node %d is full after %s: %+v", m.id, key, m.node.space.lastUsage())
			}
		}
	}
}

// writeLargeValue writes one such value, and returns its key.
func (c *tierCluster) writeLargeValue() string {
	c.t.Helper()
	c.serial++
	key, value := fmt.Sprintf("key-%05d", c.serial), make([]byte, largeValueBytes)
	rand.NewChaCha8([32]byte{byte(c.serial), byte(c.serial >> 8)}).Read(value)
	cmd := ledger.Command{Ops: []ledger.WriteOp{{Op: tlog.OpPut, Key: []byte(key), Value: value}}}
	if _, err := c.awaitOutcome(c.leader().Driver().Begin(&cmd, c.now.Add(10*time.Second))); err != nil {
		c.t.Fatalf("write %s: %v", key, err)
	}
	c.wrote[key] = string(value)
	c.tick(2)
	return key
}

// leaveSpare shrinks a disk until the given space is free beyond the reserve.
func leaveSpare(m *machine, bytes int64) {
	m.fsys.SetLimit(m.fsys.Used() + baseReserve(&m.node.opts, m.node.log, 0) + bytes)
}

func TestLedgerOutgrowsUnequalDisks(t *testing.T) {
	c := newWatermarkCluster(t, 4, nil, 0, 34<<20, 40<<20)
	c.writeLarge(40 << 20)
	c.until("the compactions are done", func() bool {
		return c.onAllNodes(func(n *Node) bool { return n.ledger.MergesDone() })
	})
	if cold := c.coldCount(c.nodes[0].node); cold > 0 {
		t.Errorf("the node with ample space has evicted %d segments", cold)
	}
	smallest := c.nodes[1].node.space.lastUsage()
	placed := c.leader().ledger.Placements()
	if len(placed) > 20 {
		t.Errorf("80 seals leave %d segments", len(placed))
	}
	for _, p := range placed {
		if p.Bytes > smallest.CompactionBytes/2 {
			t.Errorf("a segment has %d bytes, but the smallest voter has %d for compactions", p.Bytes, smallest.CompactionBytes)
		}
	}
	c.checkAll()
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
			c := newWatermarkCluster(t, -1, tc.tune, 0)
			c.writeLarge(2 << 20)
			m := c.nodes[0]
			// A large reserve stands for other files on a disk whose headroom is 200 MiB.
			m.fsys.SetLimit(1000 << 20)
			setSpare := func(bytes int64) {
				m.node.opts.DiskReserveBytes = 1000<<20 - m.fsys.Used() - bytes
				c.tick(40)
			}
			setSpare(202 << 20)
			if cold := c.coldCount(m.node); cold > 0 {
				t.Fatalf("%d segments are evicted above the watermark", cold)
			}
			unevictable := int64(m.node.space.lastUsage().UnevictableBytes)
			setSpare(198 << 20)
			if cold := c.coldCount(m.node); (cold > 0) != tc.evicts {
				t.Errorf("%d segments are evicted below the watermark", cold)
			}
			if tc.evicts && max(unevictable-m.fsys.Used(), m.fsys.Used()-unevictable) > 64<<10 {
				t.Errorf("%d bytes were reported as unevictable, but %d remain", unevictable, m.fsys.Used())
			}
			c.checkAll()
		})
	}
}

func TestFetchesStopAboveWatermark(t *testing.T) {
	c := newWatermarkCluster(t, -1, func(o *tier.Options) { o.FetchReads, o.Interval = 1, time.Second }, 0)
	c.writeLarge(1 << 20)
	m := c.nodes[0]
	if _, err := c.runRound(m.node, true); err != nil {
		t.Fatal(err)
	}
	cold := c.coldCount(m.node)
	leaveSpare(m, 8<<20) // more than one headroom, and less than two
	c.tick(25)
	c.checkAll()
	c.tick(25)
	if now := c.coldCount(m.node); now != cold {
		t.Errorf("%d of %d segments were fetched near the watermark", cold-now, cold)
	}
	m.fsys.SetLimit(0)
	c.until("a segment is fetched", func() bool { return c.coldCount(m.node) < cold })
}

// The leader has every file, and together they exceed the disk of a member that needs a snapshot.
func TestSnapshotFitsSmallerDisk(t *testing.T) {
	c := newWatermarkCluster(t, -1, func(o *tier.Options) { o.MinAge, o.Interval = 0, time.Second }, 0, 0, 0)
	for _, m := range c.nodes {
		m.node.opts.KeepLogBytes = -1
	}
	behind := c.nodes[slices.IndexFunc(c.nodes, func(m *machine) bool { return m.node != c.leader() })]
	c.kill(behind.id)
	c.writeLarge(32 << 20)
	behind.fsys.SetLimit(30 << 20)
	c.open(behind)
	c.checkAll()
	if c.coldCount(behind.node) == 0 {
		t.Error("the member has every file")
	}
}

// The larger members keep accepting writes during an outage, until the smallest one cannot even append
// the records of the uploads that follow it.
func TestFullMemberRecoversAfterOutage(t *testing.T) {
	for name, keepLogBytes := range map[string]int64{"from the log": 1 << 30, "from a snapshot": -1} {
		t.Run(name, func(t *testing.T) {
			c := newWatermarkCluster(t, 4, nil, 0, 0, 0)
			for _, m := range c.nodes {
				m.node.opts.KeepLogBytes = keepLogBytes
			}
			small := c.member(c.follower().opts.NodeID)
			small.fsys.SetLimit(28 << 20)
			c.faults = func(objstore.Request) objstore.Fault { return objstore.Fault{Kind: objstore.Overloaded} }
			for range 32 << 20 / largeValueBytes {
				c.writeLargeValue()
			}
			if !small.node.space.low.Load() && small.node.ledger.NextSeq() == c.leader().ledger.NextSeq() {
				t.Fatal("the small disk did not fill")
			}
			c.faults = nil
			c.tick(300) // the uploads have backed off
			c.until("the member has space", func() bool { return !small.node.space.low.Load() })
			c.checkAll()
		})
	}
}

// The space that is left takes less than one memtable, which no eviction can free before its seal.
func TestShortDiskSealsEarly(t *testing.T) {
	c := newTierCluster(t, 1, func(o *tier.Options) { o.Watermark = true }, func(o *Options) {
		o.Ledger.SealBytes, o.WAL.FileBytes = 16<<20, 1<<20
	})
	c.leader()
	leaveSpare(c.nodes[0], 12<<20)
	c.tick(25)
	c.writeLarge(16 << 20)
	c.checkAll()
}
