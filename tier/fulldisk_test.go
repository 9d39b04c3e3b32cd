package tier_test

import (
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/threshold"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier"
)

// A follower's disk has no free byte, and the policy would neither upload nor evict its segments.
func TestFullDiskEvictsByItself(t *testing.T) {
	c := nodetest.NewTierCluster(t, 3, func(o *tier.Options) { o.MinAge = 100 * time.Hour }, func(o *node.Options) {
		o.DiskReserveBytes = 8 << 10
		// The proof blocks of these tiny segments would be as large as the files that they replace.
		testkit.SetThresholds(&o.Ledger, threshold.Lower(map[string]int{"ledger.maxWholeSegmentBytes": 1, "ledger.maxProofBlockBytes": 1}))
	})
	c.Fill(12)
	m := c.Machines[0]
	if m.Node == c.Leader() {
		m = c.Machines[1]
	}
	c.Until("the disk is low", func() bool {
		m.FS.SetLimit(m.FS.Used()) // another program takes what the log releases
		return m.Node.Driver().IsDiskLow()
	})
	c.Until("segments are evicted", func() bool { return c.ColdCount(m.Node) == len(m.Node.Ledger().Placements()) })
	c.Until("the disk has space", func() bool { return !m.Node.Driver().IsDiskLow() })
	if cold := totalColdCount(c); cold != c.ColdCount(m.Node) {
		t.Errorf("members with space have evicted segments: %d in all", cold)
	}
	c.CheckAll()
}
