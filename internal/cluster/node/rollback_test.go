package node

import (
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
)

// reopen reopens m's node if it wants a rebuild, and reports whether it did.
func (c *cluster) reopen(m *machine) bool {
	c.t.Helper()
	if m.node == nil || !m.node.NeedsRebuild() {
		return false
	}
	if err := m.node.Close(); err != nil {
		c.t.Errorf("close node %d: %v", m.id, err)
	}
	c.restart(m.id)
	return true
}

// rollBack restores a follower's directory from an older copy, which lacks the later writes and the
// cluster's current feature level.
func (c *cluster) rollBack() (lead *Node, m *machine) {
	c.t.Helper()
	lead = c.leader()
	c.awaitIntroductions()
	c.mustWrite(lead, "a", "1")
	c.tick(5)
	m = c.member(c.follower().opts.NodeID)
	copied := m.fsys.CrashClone(vfs.CrashOptions{Keep: vfs.KeepNone})
	c.levels = make(map[uint64]uint16)
	for _, x := range c.nodes {
		c.levels[x.id] = identity.Level
	}
	c.until("the cluster reaches the newest level", func() bool { return m.node.Status().Level == identity.Level })
	for range 5 {
		c.mustWrite(lead, "b", "2")
	}
	c.tick(5)
	c.kill(m.id)
	m.fsys = copied
	c.restart(m.id)
	return lead, m
}

// TestRollback restores a member's directory from an older copy. Both the leader and the member
// must report it, and the member must return automatically as a voter with a new instance and all
// entries.
func TestRollback(t *testing.T) {
	c := newCluster(t, 3, nil)
	lead, m := c.rollBack()
	before := m.node.Instance()

	var leaderReports, memberReports bool
	c.until("the node is reopened", func() bool {
		leaderReports = leaderReports || strings.Contains(c.statusOf(lead, m.id).Detail, "put back")
		memberReports = memberReports || strings.Contains(m.node.Status().Fault, "put back")
		return c.reopen(m)
	})
	if !leaderReports || !memberReports {
		t.Errorf("reported by the leader: %v, by the member: %v", leaderReports, memberReports)
	}
	if m.node.Instance() == before {
		t.Error("the node kept its old instance")
	}
	if id, err := identity.Read(m.fsys, m.opts.Dir); err != nil || id.Format != identity.FormatOf(identity.Level) {
		t.Errorf("%+v, %v: an older version could open the directory", id, err)
	}
	c.until("the node is a voter again", func() bool {
		x, ok := lead.status.Load().Members.Get(m.id)
		return ok && x.Role == raft.Voter && x.Instance == m.node.Instance() && m.node.Status().Ready
	})
	if st := m.node.Status(); st.Fault != "" || !c.statusOf(lead, m.id).Healthy {
		t.Errorf("the node did not become healthy: %+v", st)
	}
	c.awaitEqualLedgers()
	if lead.Admit(m.id, before) == nil {
		t.Error("the old instance was admitted")
	}
}

func (c *cluster) statusOf(n *Node, id uint64) (out nodeapi.View) {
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
	c := newCluster(t, 3, nil)
	lead := c.leader()
	c.awaitIntroductions()
	c.mustWrite(lead, "a", "1")
	c.tick(5)
	var others []*machine
	for _, m := range c.nodes {
		if m.node != lead {
			others = append(others, m)
		}
	}
	copied := others[0].fsys.CrashClone(vfs.CrashOptions{Keep: vfs.KeepNone})
	c.mustWrite(lead, "b", "2")
	c.tick(5)
	c.kill(others[0].id)
	c.kill(others[1].id)
	others[0].fsys = copied
	c.restart(others[0].id)
	c.lost = func(p packet) bool {
		if len(p.request) > 0 && requestKind(p.request[0]) == requestRollback {
			t.Error("a rollback notice was sent to a member that is not known to support it")
		}
		return false
	}
	c.tick(60)
	c.mustWrite(c.leader(), "c", "3")
	if got, err := c.read(others[0].node, "b"); err != nil || got != "2" {
		t.Errorf("reads %q, %v", got, err)
	}
}

// TestRollbackWaitsForDemotion checks that a member does not change its instance before it has
// applied its demotion. The leader would ignore the new instance, which could then never learn of
// the demotion.
func TestRollbackWaitsForDemotion(t *testing.T) {
	c := newCluster(t, 3, nil)
	lead, m := c.rollBack()

	notified := 0
	c.lost = func(p packet) bool {
		if p.to == m.id && len(p.request) > 0 && requestKind(p.request[0]) == requestRollback && p.request[len(p.request)-1] == 1 {
			notified++
		}
		return p.to == m.id && p.message.Kind == raft.MsgAppend
	}
	c.until("the node is notified to change its instance", func() bool { return c.reopen(m) || notified > 2 })
	c.lost = nil
	c.until("the node is a voter again", func() bool {
		x, ok := lead.status.Load().Members.Get(m.id)
		return !c.reopen(m) && ok && x.Role == raft.Voter && x.Instance == m.node.Instance() && m.node.Status().Ready
	})
	c.awaitEqualLedgers()
}

// TestRollbackDuringLeaderChange partitions the leader as soon as it starts to demote a rolled-back
// member. The next leader, which has not detected the rollback, must make the member a voter again.
func TestRollbackDuringLeaderChange(t *testing.T) {
	c := newCluster(t, 5, nil)
	lead, m := c.rollBack()

	gone := false
	c.lost = func(p packet) bool {
		for _, o := range c.nodes {
			if o.node != nil && o.node != lead && o != m && !gone {
				x, _ := o.node.raft.core.Status().Members.Get(m.id)
				gone = x.Role == raft.DemotedVoter
			}
		}
		return gone && (p.from == lead.opts.NodeID || p.to == lead.opts.NodeID)
	}
	c.until("another leader", func() bool {
		for _, o := range c.nodes {
			if o.node != lead && o.node.raft.core.SoftState().Role == raft.Leader {
				return true
			}
		}
		return false
	})
	c.lost = nil
	c.until("the node is a voter again", func() bool {
		x, ok := c.leader().status.Load().Members.Get(m.id)
		return !c.reopen(m) && ok && x.Role == raft.Voter && x.Instance == m.node.Instance() && m.node.Status().Ready
	})
	c.awaitEqualLedgers()
}

// withholdReclaim rolls a member back, and returns its first request for its ID, which is not delivered.
func (c *cluster) withholdReclaim() (lead *Node, m *machine, first *confChange) {
	lead, m = c.rollBack()
	c.until("the node is reopened", func() bool { return c.reopen(m) })
	c.lost = func(p packet) bool {
		change, err := membership.ParseChange(p.request)
		if err == nil {
			first = &confChange{Change: change, from: p.from}
		}
		return err == nil
	}
	c.until("the node requests its ID", func() bool { return first != nil })
	return lead, m, first
}

func TestLateReclaimDoesNotUndoRemoval(t *testing.T) {
	c := newCluster(t, 3, nil)
	lead, m, first := c.withholdReclaim()
	if err := c.awaitChange(lead.Driver().BeginChange(membership.ForceLeave, m.id, time.Time{})); err != nil {
		t.Fatal(err)
	}
	lead.loop.confChanger.addChange(first)
	c.tick(50)
	if x, ok := lead.status.Load().Members.Get(m.id); ok {
		t.Fatalf("the removed node is a member again: %+v", x)
	}
}

// TestRollbackRetriesRejectedReclaim makes the leader reject the member's first request for its ID.
// The leader remembers that outcome, but must not return it for the later requests.
func TestRollbackRetriesRejectedReclaim(t *testing.T) {
	c := newCluster(t, 3, nil)
	lead, m, first := c.withholdReclaim()
	c.lost = nil
	lead.loop.confChanger.finishChange(first, &nodeapi.Unavailable{Reason: nodeapi.Overloaded})

	c.until("the node is a voter again", func() bool {
		x, ok := lead.status.Load().Members.Get(m.id)
		return ok && x.Role == raft.Voter && x.Instance == m.node.Instance()
	})
	c.awaitEqualLedgers()
}
