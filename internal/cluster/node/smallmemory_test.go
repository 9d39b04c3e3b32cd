package node_test

import (
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
)

func TestSmallFollowerUnderLargeLeader(t *testing.T) {
	const seal, most, value = 16 << 10, 80 << 10, 4 << 10
	c := nodetest.NewCluster(t, 3, func(o *node.Options) { o.Ledger.SealBytes = 1 << 30 })
	lead, small := c.Leader(), c.Member(c.Follower().ID())
	c.Kill(small.ID)
	small.Options.Ledger.SealBytes, small.Options.Ledger.MemtableBytes = seal, most
	c.Restart(small.ID)
	awaitCaughtUp(c)
	write := func(bound int64) {
		t.Helper()
		for range 60 {
			c.MustWrite(lead, "key", strings.Repeat("v", value))
			if held := small.Node.Ledger().UnflushedBytes(); held > bound {
				t.Fatalf("the follower holds %d bytes, more than %d", held, bound)
			}
		}
	}
	write(3 * seal)
	if made := len(lead.Ledger().Manifest().Segments); made == 0 {
		t.Fatal("nothing was sealed")
	}
	small.Suspended["flush"] = true
	write(most + 2*value)
	small.Suspended["flush"] = false
	awaitCaughtUp(c)
}
