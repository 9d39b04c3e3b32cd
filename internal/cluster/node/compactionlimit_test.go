package node_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/tier"
)

func hasStuckCompaction(n *node.Node) bool {
	return slices.ContainsFunc(n.Status().Problems, func(r condition.Report) bool { return r.Code == condition.CompactionStuck })
}

// The leader builds an output that fits on no other disk.
func TestStuckCompactionIsAbandoned(t *testing.T) {
	c := nodetest.NewWatermarkCluster(t, -1, func(o *tier.Options) { o.Watermark = false }, 0, 0, 0)
	c.WriteLarge(8 << 20)
	lead := c.Leader()
	followers := slices.DeleteFunc(slices.Clone(c.Machines), func(m *nodetest.Machine) bool { return m.Node == lead })
	for _, m := range followers {
		nodetest.LeaveSpare(m, 4<<20)
	}
	segments := len(lead.Ledger().Recorded())
	c.ForceCompaction()
	if len(lead.Ledger().MergedRoots()) != 1 || hasStuckCompaction(followers[0].Node) {
		t.Fatal("the leader has not built the output, or one failure counts as stuck")
	}
	c.Until("a follower reports the compaction", func() bool { return hasStuckCompaction(followers[0].Node) })
	c.Until("the compaction is abandoned", func() bool {
		return c.OnAllNodes(func(n *node.Node) bool { return n.Ledger().MergesDone() && !hasStuckCompaction(n) })
	})
	for _, m := range c.Machines {
		names, err := m.FS.List("data/segments")
		if err != nil || len(names) != segments {
			t.Errorf("node %d has %d segments in the files %s: %v", m.ID, segments, strings.Join(names, " "), err)
		}
		c.Kill(m.ID)
		c.Open(m)
	}
	c.CheckAll()
	if !c.OnAllNodes(func(n *node.Node) bool { return n.Ledger().MergesDone() }) {
		t.Error("the compaction is pending again after a restart")
	}
}

// A majority has recorded an output that the third member has no space to build.
func TestMemberWithoutSpaceAdoptsCompaction(t *testing.T) {
	c := nodetest.NewWatermarkCluster(t, -1, func(o *tier.Options) { o.Watermark = false }, 0, 0, 0)
	c.WriteLarge(8 << 20)
	small := c.Machines[slices.IndexFunc(c.Machines, func(m *nodetest.Machine) bool { return m.Node != c.Leader() })]
	nodetest.LeaveSpare(small, 4<<20)
	c.ForceCompaction()
	c.Until("the member reads the output from the store", func() bool { return c.ColdCount(small.Node) == 1 })
	if !small.Node.Ledger().MergesDone() || hasStuckCompaction(small.Node) {
		t.Error("the member still waits for the compaction")
	}
	c.CheckAll()
}

// Only the leader uploads, so a member that cannot build a recorded output must not stay the leader.
func TestLeaderWithoutOutputHandsOver(t *testing.T) {
	c := nodetest.NewWatermarkCluster(t, -1, func(o *tier.Options) { o.Watermark = false }, 0, 0, 0)
	small := c.Member(c.Follower().ID())
	small.Node.Driver().Options().KeepLogBytes = -1 // As the leader, it would make space by trimming its log.
	c.WriteLarge(8 << 20)
	nodetest.LeaveSpare(small, 4<<20)
	c.ForceCompaction()
	if err := c.Leader().Core().Transfer(small.ID); err != nil {
		t.Fatal(err)
	}
	c.Until("the small member leads", func() bool { return small.Node.Status().Leader == small.ID })
	if len(small.Node.Ledger().Recorded()) != 1 || c.AllUploaded() {
		t.Fatal("the output is not recorded, or has its object already")
	}
	c.Until("the output is uploaded", c.AllUploaded)
	c.CheckAll()
}
