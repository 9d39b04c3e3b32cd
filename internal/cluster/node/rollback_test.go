package node_test

import (
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
)

// reopen reopens m's node if it wants a rebuild, and reports whether it did.
func reopen(c *nodetest.Cluster, m *nodetest.Machine) bool {
	c.T.Helper()
	if m.Node == nil || !m.Node.NeedsRebuild() {
		return false
	}
	if err := m.Node.Close(); err != nil {
		c.T.Errorf("close node %d: %v", m.ID, err)
	}
	c.Restart(m.ID)
	return true
}

// rollBack restores a follower's directory from an older copy, which lacks the later writes.
func rollBack(c *nodetest.Cluster) (lead *node.Node, m *nodetest.Machine) {
	c.T.Helper()
	lead = c.Leader()
	awaitIntroductions(c)
	c.MustWrite(lead, "a", "1")
	c.Tick(5)
	m = c.Member(c.Follower().ID())
	copied := m.FS.CrashClone(vfs.CrashOptions{Keep: vfs.KeepNone})
	for range 5 {
		c.MustWrite(lead, "b", "2")
	}
	c.Tick(5)
	c.Kill(m.ID)
	m.FS = copied
	c.Restart(m.ID)
	return lead, m
}

// TestRollback restores a member's directory from an older copy. Both the leader and the member
// must report it, and the member must return automatically as a voter with a new instance and all
// entries.
func TestRollback(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	lead, m := rollBack(c)
	before := m.Node.Instance()

	var leaderReports, memberReports bool
	c.Until("the node is reopened", func() bool {
		leaderReports = leaderReports || strings.Contains(statusOf(c, lead, m.ID).Detail, "put back")
		memberReports = memberReports || strings.Contains(m.Node.Status().Fault, "put back")
		return reopen(c, m)
	})
	if !leaderReports || !memberReports {
		t.Errorf("reported by the leader: %v, by the member: %v", leaderReports, memberReports)
	}
	if m.Node.Instance() == before {
		t.Error("the node kept its old instance")
	}
	if id, err := identity.Read(m.FS, m.Options.Dir); err != nil || id.Format != identity.FormatOf(identity.Level) {
		t.Errorf("%+v, %v: an older version could open the directory", id, err)
	}
	c.Until("the node is a voter again", func() bool {
		x, ok := lead.RaftStatus().Members.Get(m.ID)
		return ok && x.Role == raft.Voter && x.Instance == m.Node.Instance() && m.Node.Status().Ready
	})
	if st := m.Node.Status(); st.Fault != "" || !statusOf(c, lead, m.ID).Healthy {
		t.Errorf("the node did not become healthy: %+v", st)
	}
	c.AwaitEqualLedgers()
	if lead.Admit(m.ID, before) == nil {
		t.Error("the old instance was admitted")
	}
}

func statusOf(c *nodetest.Cluster, n *node.Node, id uint64) (out nodeapi.View) {
	for _, m := range n.Status().Members {
		if m.NodeID == id {
			out = m
		}
	}
	return out
}

// TestRollbackWhileMemberIsDown covers the case in which the other voters are too few to demote the
// member. The cluster must continue once a leader has replicated the missing entries to it.
func TestRollbackWhileMemberIsDown(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	lead := c.Leader()
	awaitIntroductions(c)
	c.MustWrite(lead, "a", "1")
	c.Tick(5)
	var others []*nodetest.Machine
	for _, m := range c.Machines {
		if m.Node != lead {
			others = append(others, m)
		}
	}
	copied := others[0].FS.CrashClone(vfs.CrashOptions{Keep: vfs.KeepNone})
	c.MustWrite(lead, "b", "2")
	c.Tick(5)
	c.Kill(others[0].ID)
	c.Kill(others[1].ID)
	others[0].FS = copied
	c.Restart(others[0].ID)
	c.Tick(60)
	c.MustWrite(c.Leader(), "c", "3")
	if got, err := c.Read(others[0].Node, "b"); err != nil || got != "2" {
		t.Errorf("reads %q, %v", got, err)
	}
}

// TestRollbackWaitsForDemotion checks that a member does not change its instance before it has
// applied its demotion. The leader would ignore the new instance, which could then never learn of
// the demotion.
func TestRollbackWaitsForDemotion(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	lead, m := rollBack(c)

	notified := 0
	c.Lost = func(p nodetest.Packet) bool {
		if p.To == m.ID && len(p.Request) > 0 && node.RequestKind(p.Request[0]) == node.RequestRollback && p.Request[len(p.Request)-1] == 1 {
			notified++
		}
		return p.To == m.ID && p.Message.Kind == raft.MsgAppend
	}
	c.Until("the node is notified to change its instance", func() bool { return reopen(c, m) || notified > 2 })
	c.Lost = nil
	c.Until("the node is a voter again", func() bool {
		x, ok := lead.RaftStatus().Members.Get(m.ID)
		return !reopen(c, m) && ok && x.Role == raft.Voter && x.Instance == m.Node.Instance() && m.Node.Status().Ready
	})
	c.AwaitEqualLedgers()
}

// TestRollbackDuringLeaderChange partitions the leader as soon as it starts to demote a rolled-back
// member. The next leader, which has not detected the rollback, must make the member a voter again.
func TestRollbackDuringLeaderChange(t *testing.T) {
	c := nodetest.NewCluster(t, 5, nil)
	lead, m := rollBack(c)

	gone := false
	c.Lost = func(p nodetest.Packet) bool {
		for _, o := range c.Machines {
			if o.Node != nil && o.Node != lead && o != m && !gone {
				x, _ := o.Node.Core().Status().Members.Get(m.ID)
				gone = x.Role == raft.DemotedVoter
			}
		}
		return gone && (p.From == lead.ID() || p.To == lead.ID())
	}
	c.Until("another leader", func() bool {
		for _, o := range c.Machines {
			if o.Node != lead && o.Node.Core().SoftState().Role == raft.Leader {
				return true
			}
		}
		return false
	})
	c.Lost = nil
	c.Until("the node is a voter again", func() bool {
		x, ok := c.Leader().RaftStatus().Members.Get(m.ID)
		return !reopen(c, m) && ok && x.Role == raft.Voter && x.Instance == m.Node.Instance() && m.Node.Status().Ready
	})
	c.AwaitEqualLedgers()
}

// withholdReclaim rolls a member back, and returns its first request for its ID, which is not delivered.
func withholdReclaim(c *nodetest.Cluster) (lead *node.Node, m *nodetest.Machine, first *node.ConfChange) {
	lead, m = rollBack(c)
	c.Until("the node is reopened", func() bool { return reopen(c, m) })
	c.Lost = func(p nodetest.Packet) bool {
		change, err := membership.ParseChange(p.Request)
		if err == nil {
			first = node.ReceivedChange(change, p.From)
		}
		return err == nil
	}
	c.Until("the node requests its ID", func() bool { return first != nil })
	return lead, m, first
}

func TestLateReclaimDoesNotUndoRemoval(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	lead, m, first := withholdReclaim(c)
	if err := c.AwaitChange(lead.Driver().BeginChange(membership.ForceLeave, m.ID, time.Time{})); err != nil {
		t.Fatal(err)
	}
	lead.AddChange(first)
	c.Tick(50)
	if x, ok := lead.RaftStatus().Members.Get(m.ID); ok {
		t.Fatalf("the removed node is a member again: %+v", x)
	}
}

// TestRollbackRetriesRejectedReclaim makes the leader reject the member's first request for its ID.
// The leader remembers that outcome, but must not return it for the later requests.
func TestRollbackRetriesRejectedReclaim(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	lead, m, first := withholdReclaim(c)
	c.Lost = nil
	lead.FinishChange(first, &nodeapi.Unavailable{Reason: nodeapi.Overloaded})

	c.Until("the node is a voter again", func() bool {
		x, ok := lead.RaftStatus().Members.Get(m.ID)
		return ok && x.Role == raft.Voter && x.Instance == m.Node.Instance()
	})
	c.AwaitEqualLedgers()
}
