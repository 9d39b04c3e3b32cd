package node

import (
	"slices"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
)

func wantsCompaction(l *ledger.Ledger) bool {
	return slices.ContainsFunc(l.DueMerges(), func(w ledger.MaintenanceCommand) bool { return w.Key.IsMerge() })
}

// TestNoCompactionsWhileMemberCopies checks that the leader postpones planned compactions until the
// member has caught up, even if that member restarts, and that all nodes then run them.
func TestNoCompactionsWhileMemberCopies(t *testing.T) {
	c, _ := newLaggingCluster(t)
	c.restart(3)
	c.member(3).suspended["fetch"] = true
	lead := c.leader()
	c.until("the leader sees that node 3 is copying", func() bool { return lead.loop.maintenance.hold.active })
	before := len(lead.ledger.Manifest().Segments)
	c.fillSegments(8)
	if now := len(lead.ledger.Manifest().Segments); now != before+8 || !wantsCompaction(lead.ledger) {
		t.Fatalf("got %d segments, want %d plus 8", now, before)
	}
	c.kill(3)
	c.tick(20)
	c.restart(3)
	c.tick(20)
	if !wantsCompaction(lead.ledger) {
		t.Fatal("a compaction was planned before the killed member returned")
	}
	c.awaitCaughtUp()
	installed := counterValue(t, c.node(3), "scribe_node_snapshots_installed_total")
	if installed != 1 {
		t.Fatalf("installed %v snapshots, want 1", installed)
	}
	c.until("the compactions are done", func() bool {
		return !slices.ContainsFunc(c.nodes, func(m *machine) bool { return wantsCompaction(m.node.ledger) })
	})
	c.awaitEqualLedgers()
}

// TestCompactionHoldLimits checks that a hold ends after maxCompactionHold even if the member is
// still copying, and compactionHoldGrace after it has stopped.
func TestCompactionHoldLimits(t *testing.T) {
	seconds := func(d time.Duration) uint64 { return uint64(d / time.Second) }
	var h compactionHold
	const limit, after = uint64(maxCompactionHold / time.Second), uint64(compactionHoldGrace / time.Second)
	for now := uint64(5); now <= 5+2*limit; now++ {
		h.tick(now, true, seconds)
		if got := h.isHolding(now, seconds); got != (now-5 <= limit) {
			t.Fatalf("isHolding = %v after %d s", got, now-5)
		}
	}
	h = compactionHold{}
	h.tick(100, true, seconds)
	for now := uint64(101); now < 200; now++ {
		h.tick(now, false, seconds)
		if got := h.isHolding(now, seconds); got != (now-100 <= after) {
			t.Fatalf("isHolding = %v %d s after the copy ended", got, now-100)
		}
	}
	h.tick(200, true, seconds)
	if !h.isHolding(200, seconds) {
		t.Fatal("a new copy did not start a new hold")
	}
}
