package node

import (
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/base/condition"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tier"
)

// forceCompaction proposes the compaction of all segments, as a leader without a limit would.
func (c *tierCluster) forceCompaction() {
	c.t.Helper()
	lead := c.leader()
	recorded := lead.ledger.Recorded()
	all := manifest.Range{LastSeq: recorded[len(recorded)-1].LastSeq}
	if err := lead.loop.proposer.propose([]*proposal{newProposal(command.EncodeMerge(all))}); err != nil {
		c.t.Fatal(err)
	}
	c.tick(1)
}

func hasStuckCompaction(n *Node) bool {
	return slices.ContainsFunc(n.Status().Problems, func(r condition.Report) bool { return r.Code == condition.CompactionStuck })
}

// The leader builds an output that fits on no other disk.
func TestStuckCompactionIsAbandoned(t *testing.T) {
	c := newWatermarkCluster(t, -1, func(o *tier.Options) { o.Watermark = false }, 0, 0, 0)
	c.writeLarge(8 << 20)
	lead := c.leader()
	followers := slices.DeleteFunc(slices.Clone(c.nodes), func(m *machine) bool { return m.node == lead })
	for _, m := range followers {
		leaveSpare(m, 4<<20)
	}
	segments := len(lead.ledger.Recorded())
	c.forceCompaction()
	if len(lead.ledger.MergedRoots()) != 1 || hasStuckCompaction(followers[0].node) {
		t.Fatal("the leader has not built the output, or one failure counts as stuck")
	}
	c.until("a follower reports the compaction", func() bool { return hasStuckCompaction(followers[0].node) })
	c.until("the compaction is abandoned", func() bool {
		return c.onAllNodes(func(n *Node) bool { return n.ledger.MergesDone() && !hasStuckCompaction(n) })
	})
	for _, m := range c.nodes {
		names, err := m.fsys.List("data/segments")
		if err != nil || len(names) != segments {
			t.Errorf("node %d has %d segments in the files %s: %v", m.id, segments, strings.Join(names, " "), err)
		}
		c.kill(m.id)
		c.open(m)
	}
	c.checkAll()
	if !c.onAllNodes(func(n *Node) bool { return n.ledger.MergesDone() }) {
		t.Error("the compaction is pending again after a restart")
	}
}

// A majority has recorded an output that the third member has no space to build.
func TestMemberWithoutSpaceAdoptsCompaction(t *testing.T) {
	c := newWatermarkCluster(t, -1, func(o *tier.Options) { o.Watermark = false }, 0, 0, 0)
	c.writeLarge(8 << 20)
	small := c.nodes[slices.IndexFunc(c.nodes, func(m *machine) bool { return m.node != c.leader() })]
	leaveSpare(small, 4<<20)
	c.forceCompaction()
	c.until("the member reads the output from the store", func() bool { return c.coldCount(small.node) == 1 })
	if !small.node.ledger.MergesDone() || hasStuckCompaction(small.node) {
		t.Error("the member still waits for the compaction")
	}
	c.checkAll()
}

// Only the leader uploads, so a member that cannot build a recorded output must not stay the leader.
func TestLeaderWithoutOutputHandsOver(t *testing.T) {
	c := newWatermarkCluster(t, -1, func(o *tier.Options) { o.Watermark = false }, 0, 0, 0)
	small := c.member(c.follower().opts.NodeID)
	small.node.opts.KeepLogBytes = -1 // As the leader, it would make space by trimming its log.
	c.writeLarge(8 << 20)
	leaveSpare(small, 4<<20)
	c.forceCompaction()
	if err := c.leader().raft.core.Transfer(small.id); err != nil {
		t.Fatal(err)
	}
	c.until("the small member leads", func() bool { return small.node.Status().Leader == small.id })
	if len(small.node.ledger.Recorded()) != 1 || c.allUploaded() {
		t.Fatal("the output is not recorded, or has its object already")
	}
	c.until("the output is uploaded", c.allUploaded)
	c.checkAll()
}
