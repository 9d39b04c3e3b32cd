package node

import (
	"strings"
	"testing"
)

func TestSmallFollowerUnderLargeLeader(t *testing.T) {
	const seal, most, value = 16 << 10, 80 << 10, 4 << 10
	c := newCluster(t, 3, func(o *Options) { o.Ledger.SealBytes = 1 << 30 })
	lead, small := c.leader(), c.member(c.follower().opts.NodeID)
	c.kill(small.id)
	small.opts.Ledger.SealBytes, small.opts.Ledger.MemtableBytes = seal, most
	c.restart(small.id)
	c.awaitCaughtUp()
	write := func(bound int64) {
		t.Helper()
		for range 60 {
			c.mustWrite(lead, "key", strings.Repeat("v", value))
			if held := small.node.ledger.UnflushedBytes(); held > bound {
				t.Fatalf("the follower holds %d bytes, more than %d", held, bound)
			}
		}
	}
	write(3 * seal)
	if made := len(lead.ledger.Manifest().Segments); made == 0 {
		t.Fatal("nothing was sealed")
	}
	small.suspended["flush"] = true
	write(most + 2*value)
	small.suspended["flush"] = false
	c.awaitCaughtUp()
}
