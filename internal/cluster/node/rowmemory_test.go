package node_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/ledger"
)

// A write of gridRows has this much row memory, so that one fits in the memtables and two do not.
const leastGridMemory, mostGridMemory = 17 << 20, 20 << 20

// newGridCluster returns a cluster with the index that gridRows is made for.
func newGridCluster(t *testing.T) *nodetest.Cluster {
	c := nodetest.NewCluster(t, 3, func(o *node.Options) { o.Ledger.SealBytes = 1 << 20 })
	c.Leader()
	if _, err := c.AwaitOutcome(c.Leader().Driver().BeginIndexChange("", "grid", new(node.Define(t, "grid", "", "x", "y")),
		time.Time{})); err != nil {
		t.Fatal(err)
	}
	c.Until("the index is ready", func() bool { return c.Leader().Ledger().Indexes().Building() == nil })
	awaitCaughtUp(c)
	return c
}

// gridRows returns a write of 70 KB with 4,352 rows of 4 KB.
func gridRows(name int) *ledger.Command {
	const sixteen = "[1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16]"
	cmd := &ledger.Command{}
	for i := range 17 {
		cmd.Ops = append(cmd.Ops, nodetest.Put(fmt.Sprint(name, i, strings.Repeat("k", 3900)), `{"x":`+sixteen+`,"y":`+sixteen+`}`).Ops...)
	}
	return cmd
}

func expectOneGrid(t *testing.T, n *node.Node) {
	t.Helper()
	if held := n.Ledger().UnflushedBytes(); held < leastGridMemory || held > mostGridMemory {
		t.Fatalf("node %d holds %d bytes, not the rows of one write", n.ID(), held)
	}
}

// TestLeaderDelaysRows checks that rows count from the time they are proposed until they are flushed.
func TestLeaderDelaysRows(t *testing.T) {
	c := newGridCluster(t)
	lead := c.Leader()
	suspended, before := c.Member(lead.ID()).Suspended, lead.Ledger().UnflushedBytes()
	suspended["apply"], suspended["flush"] = true, true
	writes := []*node.Pending{lead.Driver().Begin(gridRows(0), time.Time{}), lead.Driver().Begin(gridRows(1), time.Time{}),
		c.Follower().Driver().Begin(gridRows(2), time.Time{})}
	c.Settle()
	charged := lead.RowMemory()
	suspended["apply"] = false
	c.Settle()
	expectOneGrid(t, lead)
	// The difference is the documents themselves.
	if grown := lead.Ledger().UnflushedBytes() - before; charged > grown || charged < grown-100<<10 {
		t.Errorf("%d bytes were charged, and the memtable grew by %d", charged, grown)
	}
	if queued := lead.QueuedWrites(); queued != 2 {
		t.Errorf("%d writes are queued", queued)
	}
	clear(suspended)
	for _, p := range writes {
		if _, err := c.AwaitOutcome(p); err != nil {
			t.Fatal(err)
		}
	}
	if awaitCaughtUp(c); lead.RowMemory() != 0 {
		t.Errorf("%d bytes are still charged", lead.RowMemory())
	}
}

func TestLaggingFollowerAppliesRowsAsFastAsItFlushes(t *testing.T) {
	c := newGridCluster(t)
	slow := c.Member(c.Follower().ID())
	slow.Suspended["apply"], slow.Suspended["flush"] = true, true
	for i := range 3 {
		if _, err := c.AwaitOutcome(c.Leader().Driver().Begin(gridRows(i), time.Time{})); err != nil {
			t.Fatal(err)
		}
	}
	slow.Suspended["apply"] = false
	c.Settle()
	expectOneGrid(t, slow.Node)
	clear(slow.Suspended)
	awaitCaughtUp(c)
}
