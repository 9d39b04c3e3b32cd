package node_test

import (
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/datadir"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// TestClusterRetainsLog checks that a member that was briefly down catches up from the log although
// the missed entries are in segments, and that the retained log is removed once it is too old.
func TestClusterRetainsLog(t *testing.T) {
	c := nodetest.NewCluster(t, 3, func(o *node.Options) {
		nodetest.TrimEarly(o)
		o.KeepLogBytes, o.KeepLogAge = 1<<20, time.Minute
	})
	c.Leader()
	away := c.Follower().ID()
	c.FillSegments(1)
	next := c.Node(away).Driver().LogReader().LastIndex() + 1
	c.Kill(away)
	c.FillSegments(2)
	for _, m := range c.Machines {
		if m.Node != nil && m.Node.Driver().LogReader().FirstIndex() > next {
			t.Fatalf("node %d has dropped entry %d", m.ID, next)
		}
	}
	c.Restart(away)
	awaitCaughtUp(c)
	if n := nodetest.CounterValue(t, c.Node(away), "scribe_node_snapshots_installed_total"); n != 0 {
		t.Fatal("a snapshot was installed")
	}
	// The leader knows that all members have caught up, so it retains nothing.
	c.FillSegments(1)
	c.Tick(20)
	lead := c.Leader()
	if first, sealed := lead.Driver().LogReader().FirstIndex(), lead.CompactedIndex(); first+200 < sealed || first < next {
		t.Fatalf("the leader's log starts at %d with entries sealed up to %d", first, sealed)
	}
	c.Kill(away)
	c.Tick(700) // more than a minute
	c.FillSegments(1)
	c.Tick(20)
	for _, m := range c.Machines {
		if m.Node != nil && m.Node.Driver().LogReader().FirstIndex() <= next {
			t.Errorf("node %d still has entry %d", m.ID, next)
		}
	}
}

// TestJoinsBySnapshot checks that a new member installs a snapshot and becomes a voter when the
// start of the log has been trimmed.
func TestJoinsBySnapshot(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nodetest.TrimEarly)
	c.Leader()
	c.FillSegments(4)
	c.AwaitEqualLedgers()
	m := c.AddMachine(4)
	nodetest.TrimEarly(&m.Options)
	change := c.Leader().Driver().BeginJoin(nodeapi.JoinRequest{NodeID: 4, RaftAddr: nodetest.RaftAddr(4),
		HTTPAddr: nodetest.HTTPAddr(4)}, c.Now.Add(time.Minute))
	if err := c.AwaitChange(change); err != nil {
		t.Fatal(err)
	}
	var contacts []nodeapi.View
	for id := range uint64(3) {
		contacts = append(contacts, nodeapi.View{NodeID: id + 1, RaftAddr: nodetest.RaftAddr(id + 1)})
	}
	m.Options.Join = &datadir.JoinInfo{ClusterID: c.Node(1).Identity().Record.ClusterID, Members: contacts}
	c.Open(m)
	c.Until("node 4 votes", func() bool { return c.Leader().Core().Status().Members.IsVoter(4) })
	if n := nodetest.CounterValue(t, m.Node, "scribe_node_snapshots_installed_total"); n != 1 {
		t.Fatalf("installed %v snapshots, want 1", n)
	}
	awaitCaughtUp(c)
	c.Kill(4)
	c.FillSegments(1)
	c.Restart(4)
	awaitCaughtUp(c)
}
