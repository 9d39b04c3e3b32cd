package node_test

import (
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/ledger"
)

func wantsCompaction(l *ledger.Ledger) bool {
	return slices.ContainsFunc(l.DueMerges(), func(w ledger.MaintenanceCommand) bool { return w.Key.IsMerge() })
}

// TestNoCompactionsWhileMemberCopies checks that the leader postpones planned compactions until the
// member has caught up, even if that member restarts, and that all nodes then run them.
func TestNoCompactionsWhileMemberCopies(t *testing.T) {
	c, _ := newLaggingCluster(t)
	c.Restart(3)
	c.Member(3).Suspended["fetch"] = true
	lead := c.Leader()
	c.Until("the leader sees that node 3 is copying", func() bool { return lead.IsHoldingCompactions() })
	before := len(lead.Ledger().Manifest().Segments)
	c.FillSegments(8)
	if now := len(lead.Ledger().Manifest().Segments); now != before+8 || !wantsCompaction(lead.Ledger()) {
		t.Fatalf("got %d segments, want %d plus 8", now, before)
	}
	c.Kill(3)
	c.Tick(20)
	c.Restart(3)
	c.Tick(20)
	if !wantsCompaction(lead.Ledger()) {
		t.Fatal("a compaction was planned before the killed member returned")
	}
	awaitCaughtUp(c)
	installed := nodetest.CounterValue(t, c.Node(3), "scribe_node_snapshots_installed_total")
	if installed != 1 {
		t.Fatalf("installed %v snapshots, want 1", installed)
	}
	c.Until("the compactions are done", func() bool {
		return !slices.ContainsFunc(c.Machines, func(m *nodetest.Machine) bool { return wantsCompaction(m.Node.Ledger()) })
	})
	c.AwaitEqualLedgers()
}
