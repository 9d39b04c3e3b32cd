package node_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// writeUntilAccepted writes a large value, and retries while it is rejected.
func writeUntilAccepted(c *nodetest.TierCluster) {
	c.T.Helper()
	value := make([]byte, nodetest.LargeValueBytes)
	rand.NewChaCha8([32]byte{}).Read(value)
	cmd := ledger.Command{Ops: []ledger.WriteOp{{Op: tlog.OpPut, Key: []byte("filler"), Value: value}}}
	c.Until("a write is accepted", func() bool {
		_, err := c.AwaitOutcome(c.Leader().Driver().Begin(&cmd, c.Now.Add(10*time.Second)))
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
			c := nodetest.NewTierCluster(t, tc.nodes, func(o *tier.Options) {
				o.Watermark, o.MinAge, o.Interval, o.FetchReads = true, 100*time.Hour, 5*time.Second, 1
				o.SharesDisk = func() bool { return tc.sharesDisk }
			}, func(o *node.Options) {
				o.Ledger.SealBytes, o.Ledger.CompactFanIn, o.WAL.FileBytes = 2*nodetest.LargeValueBytes, -1, 1<<20
			})
			for _, m := range c.Machines {
				c.Kill(m.ID)
				m.ReportedSpace = &tc.reported
				m.FS.SetLimit(quota)
				c.Open(m)
			}
			for written := 0; !c.OnAllNodes(func(n *node.Node) bool { return c.ColdCount(n) > 0 }); written += nodetest.LargeValueBytes {
				if written > 2*quota {
					t.Fatal("a node has evicted nothing")
				}
				writeUntilAccepted(c)
				c.Tick(2)
			}
			c.Tick(200)

			// From now on the watermark applies, and reads do not refill the quota.
			c.WriteLarge(quota / 2)
			c.CheckAll()
			c.Tick(200)
			c.WriteLarge(quota / 8)

			for _, m := range c.Machines {
				m.FS.SetLimit(0)
			}
			c.Now = c.Now.Add(5 * time.Minute)
			c.Until("the reported figure counts again", func() bool {
				return c.OnAllNodes(func(n *node.Node) bool { return n.SpareBytes() > 1<<30 && !n.Driver().IsDiskLow() })
			})
			c.CheckAll()
		})
	}
}
