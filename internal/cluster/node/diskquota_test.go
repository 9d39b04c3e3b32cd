package node

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// misreportingFS reports a constant figure, so that the limit of a Mem is a quota.
type misreportingFS struct {
	vfs.FS
	space vfs.Space
}

func (f misreportingFS) Space(string) (vfs.Space, error) { return f.space, nil }

// writeUntilAccepted writes a large value, and retries while it is rejected.
func (c *tierCluster) writeUntilAccepted() {
	c.t.Helper()
	value := make([]byte, largeValueBytes)
	rand.NewChaCha8([32]byte{}).Read(value)
	cmd := ledger.Command{Ops: []ledger.WriteOp{{Op: tlog.OpPut, Key: []byte("filler"), Value: value}}}
	c.until("a write is accepted", func() bool {
		_, err := c.awaitOutcome(c.leader().Driver().Begin(&cmd, c.now.Add(10*time.Second)))
		return err == nil
	})
}

func TestLedgerOutgrowsQuota(t *testing.T) {
	const quota = 40 << 20
	ample := vfs.Space{Free: 1 << 40, Total: 2 << 40}
	for name, tc := range map[string]struct {
		nodes      int
		reported   vfs.Space
		sharesDisk bool
	}{
		"one node":            {1, ample, false},
		"three nodes":         {3, ample, false},
		"unknown size":        {1, vfs.Space{}, false},
		"store on the volume": {1, ample, true},
	} {
		t.Run(name, func(t *testing.T) {
			c := newTierCluster(t, tc.nodes, func(o *tier.Options) {
				o.Watermark, o.MinAge, o.Interval, o.FetchReads = true, 100*time.Hour, 5*time.Second, 1
				o.SharesDisk = func() bool { return tc.sharesDisk }
			}, func(o *Options) {
				o.Ledger.SealBytes, o.Ledger.CompactFanIn, o.WAL.FileBytes = 2*largeValueBytes, -1, 1<<20
			})
			c.levels = map[uint64]uint16{}
			for _, m := range c.nodes {
				c.levels[m.id] = identity.Level
				c.kill(m.id)
				m.reported = &tc.reported
				m.fsys.SetLimit(quota)
				c.open(m)
			}
			for written := 0; !c.onAllNodes(func(n *Node) bool { return c.coldCount(n) > 0 }); written += largeValueBytes {
				if written > 2*quota {
					t.Fatal("a node has evicted nothing")
				}
				c.writeUntilAccepted()
				c.tick(2)
			}
			c.tick(200)

			// From now on the watermark applies, and reads do not refill the quota.
			c.writeLarge(quota / 2)
			c.checkAll()
			c.tick(200)
			c.writeLarge(quota / 8)

			for _, m := range c.nodes {
				m.fsys.SetLimit(0)
			}
			c.now = c.now.Add(5 * time.Minute)
			c.until("the reported figure counts again", func() bool {
				return c.onAllNodes(func(n *Node) bool { return n.space.spareBytes() > 1<<30 && !n.space.low.Load() })
			})
			c.checkAll()
		})
	}
}
