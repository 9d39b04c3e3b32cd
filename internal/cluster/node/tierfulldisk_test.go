package node

import (
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/threshold"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier"
)

// A follower's disk has no free byte, and the policy would neither upload nor evict its segments.
func TestFullDiskEvictsByItself(t *testing.T) {
	c := newTierCluster(t, 3, func(o *tier.Options) { o.MinAge = 100 * time.Hour }, func(o *Options) {
		o.DiskReserveBytes = 8 << 10
		// The proof blocks of these tiny segments would be as large as the files that they replace.
		testkit.SetThresholds(&o.Ledger, threshold.Lower(map[string]int{"ledger.maxWholeSegmentBytes": 1, "ledger.maxProofBlockBytes": 1}))
	})
	c.fill(12)
	m := c.nodes[0]
	if m.node == c.leader() {
		m = c.nodes[1]
	}
	c.until("the disk is low", func() bool {
		m.fsys.SetLimit(m.fsys.Used()) // another program takes what the log releases
		return m.node.space.low.Load()
	})
	c.until("segments are evicted", func() bool { return c.coldCount(m.node) == len(m.node.ledger.Placements()) })
	c.until("the disk has space", func() bool { return !m.node.space.low.Load() })
	if cold := c.totalColdCount(); cold != c.coldCount(m.node) {
		t.Errorf("members with space have evicted segments: %d in all", cold)
	}
	c.checkAll()
}
