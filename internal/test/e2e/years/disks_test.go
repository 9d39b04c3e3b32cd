//go:build years

package years

import (
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

const largestDiskMiB = 224

var unequalDisks = [3]int{160, 192, largestDiskMiB}

// TestLedgerOutgrowsDisks writes four times the largest disk while the store is healthy.
func TestLedgerOutgrowsDisks(t *testing.T) {
	c := startCluster(t, programs(), unequalDisks)
	shop := openShop(c)
	monitor := newMonitor(c)

	shop.startWriting(4 * largestDiskMiB)
	monitor.sampleUntil(shop.isIdle)
	monitor.logMembers()

	c.wantNoRejectedWrite()
	monitor.wantAlwaysZero(diskFull) // one full disk of three rejects no write
	monitor.wantAlwaysZero(stuckCompactions)
	monitor.wantAlwaysZero(abandonedCompactions)
	monitor.wantMemoryWithinLimit()
	c.awaitCompactions()
	shop.wantNothingLost(c)
}

// TestOutageFillsDisks stops the store until writes are rejected, and runs no command afterwards.
func TestOutageFillsDisks(t *testing.T) {
	c := startCluster(t, programs(), unequalDisks)
	shop := openShop(c)
	monitor := newMonitor(c)

	// Every member has evicted segments when the outage begins.
	shop.startWriting(largestDiskMiB)
	monitor.sampleUntil(shop.isIdle)

	// A member whose disk was full is not ready until it has caught up. Other clients would leave it.
	shop.tolerate(client.CodeDiskFull, client.CodeColdUnavailable, client.CodeNotReady)
	c.s3.IsDown.Store(true)
	shop.startWriting(largestDiskMiB)
	// A few rejections can pass when the members truncate their logs.
	const lastingRejections = 40
	monitor.sampleUntil(func() bool {
		return shop.files.isIdle() || shop.files.countFailures(client.CodeDiskFull) >= lastingRejections
	})
	monitor.logMembers()
	if shop.files.isIdle() {
		t.Fatal("the members have accepted more than their disks hold, without a store")
	}
	c.awaitCondition("disk_full")
	c.awaitCondition("store_unavailable")

	c.s3.IsDown.Store(false)
	monitor.sampleUntil(shop.isIdle)
	c.awaitHealth()

	// After the recovery, the disks can be outgrown again without a rejection.
	shop.tolerate()
	shop.startWriting(largestDiskMiB)
	monitor.sampleUntil(shop.isIdle)
	monitor.logMembers()

	monitor.wantMemoryWithinLimit()
	c.awaitCompactions()
	shop.wantNothingLost(c)
}

// wantNoRejectedWrite checks the members' own counts, which include writes that a member has retried.
func (c *cluster) wantNoRejectedWrite() {
	c.t.Helper()
	if rejected := c.sumMetric(rejectedWrites); rejected != 0 {
		c.t.Errorf("the members have rejected %v writes for lack of space", rejected)
	}
}

// awaitCompactions waits until each member has installed a compaction, has none left, and is healthy.
func (c *cluster) awaitCompactions() {
	c.t.Helper()
	c.awaitEach(func(m *member) string {
		if c.metric(m, compactions) == 0 {
			return "no compaction has finished"
		}
		return ""
	})
	// A slow machine has a backlog, so the timeout applies to each compaction.
	for c.sumMetric(pendingCompactions) > 0 {
		installed := c.sumMetric(compactions)
		testkit.Eventually(c.t, patience, func() string {
			if c.sumMetric(compactions) == installed && c.sumMetric(pendingCompactions) > 0 {
				return "no pending compaction finishes"
			}
			return ""
		})
	}
	c.awaitMetric(stuckCompactions, 0)
	c.awaitHealth()
}
