package node

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/ledger"
)

// A write of gridRows has this much row memory, so that one fits in the memtables and two do not.
const leastGridMemory, mostGridMemory = 17 << 20, 20 << 20

// newGridCluster returns a cluster with the index that gridRows is made for.
func newGridCluster(t *testing.T) *cluster {
	c := newCluster(t, 3, func(o *Options) { o.Ledger.SealBytes = 1 << 20 })
	c.levels = map[uint64]uint16{1: identity.Level, 2: identity.Level, 3: identity.Level}
	c.until("the feature level", func() bool { return c.leader().status.Load().Members.Level == identity.Level })
	if _, err := c.awaitOutcome(c.leader().Driver().BeginIndexChange("", "grid", new(define(t, "grid", "", "x", "y")), time.Time{})); err != nil {
		t.Fatal(err)
	}
	c.until("the index is ready", func() bool { return c.leader().ledger.Indexes().Building() == nil })
	c.awaitCaughtUp()
	return c
}

// gridRows returns a write of 70 KB with 4,352 rows of 4 KB.
func gridRows(name int) *ledger.Command {
	const sixteen = "[1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16]"
	cmd := &ledger.Command{}
	for i := range 17 {
		cmd.Ops = append(cmd.Ops, put(fmt.Sprint(name, i, strings.Repeat("k", 3900)), `{"x":`+sixteen+`,"y":`+sixteen+`}`).Ops...)
	}
	return cmd
}

func expectOneGrid(t *testing.T, n *Node) {
	t.Helper()
	if held := n.ledger.UnflushedBytes(); held < leastGridMemory || held > mostGridMemory {
		t.Fatalf("node %d holds %d bytes, not the rows of one write", n.opts.NodeID, held)
	}
}

// TestLeaderDelaysRows checks that rows count from the time they are proposed until they are flushed.
func TestLeaderDelaysRows(t *testing.T) {
	c := newGridCluster(t)
	lead := c.leader()
	suspended, before := c.member(lead.opts.NodeID).suspended, lead.ledger.UnflushedBytes()
	suspended["apply"], suspended["flush"] = true, true
	writes := []*Pending{lead.Driver().Begin(gridRows(0), time.Time{}), lead.Driver().Begin(gridRows(1), time.Time{}), c.follower().Driver().Begin(gridRows(2), time.Time{})}
	c.settle()
	charged := lead.waiters.rowMemory.Load()
	suspended["apply"] = false
	c.settle()
	expectOneGrid(t, lead)
	// The difference is the documents themselves.
	if grown := lead.ledger.UnflushedBytes() - before; charged > grown || charged < grown-100<<10 {
		t.Errorf("%d bytes were charged, and the memtable grew by %d", charged, grown)
	}
	if queued := lead.queue.count.Load(); queued != 2 {
		t.Errorf("%d writes are queued", queued)
	}
	clear(suspended)
	for _, p := range writes {
		if _, err := c.awaitOutcome(p); err != nil {
			t.Fatal(err)
		}
	}
	if c.awaitCaughtUp(); lead.waiters.rowMemory.Load() != 0 {
		t.Errorf("%d bytes are still charged", lead.waiters.rowMemory.Load())
	}
}

func TestLaggingFollowerAppliesRowsAsFastAsItFlushes(t *testing.T) {
	c := newGridCluster(t)
	slow := c.member(c.follower().opts.NodeID)
	slow.suspended["apply"], slow.suspended["flush"] = true, true
	for i := range 3 {
		if _, err := c.awaitOutcome(c.leader().Driver().Begin(gridRows(i), time.Time{})); err != nil {
			t.Fatal(err)
		}
	}
	slow.suspended["apply"] = false
	c.settle()
	expectOneGrid(t, slow.node)
	clear(slow.suspended)
	c.awaitCaughtUp()
}
