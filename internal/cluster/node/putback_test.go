package node

import (
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
)

// reopen opens a node again that wants to be.
func (c *cluster) reopen(m *machine) bool {
	c.t.Helper()
	if m.node == nil || !m.node.WantsRebuild() {
		return false
	}
	if err := m.node.Close(); err != nil {
		c.t.Errorf("close node %d: %v", m.id, err)
	}
	c.restart(m.id)
	return true
}

// rollBack puts the directory of a follower back from a copy that lacks what was written since, and the level that the cluster
// speaks.
func (c *cluster) rollBack() (lead *Node, m *machine) {
	c.t.Helper()
	lead = c.leader()
	c.introduced()
	c.mustWrite(lead, "a", "1")
	c.tick(5)
	m = c.member(c.follower().opts.NodeID)
	copied := m.fsys.CrashClone(vfs.CrashOptions{Keep: vfs.KeepNone})
	c.levels = make(map[uint64]uint16)
	for _, x := range c.nodes {
		c.levels[x.id] = identity.Level
	}
	c.until("the cluster speaks the newest level", func() bool { return m.node.Status().Level == identity.Level })
	for range 5 {
		c.mustWrite(lead, "b", "2")
	}
	c.tick(5)
	c.kill(m.id)
	m.fsys = copied
	c.restart(m.id)
	return lead, m
}

// TestDirectoryPutBack: the directory of a member is put back from an older copy. The leader and the member say so, and it
// comes back by itself as another, with a vote and all entries.
func TestDirectoryPutBack(t *testing.T) {
	c := newCluster(t, 3, nil)
	lead, m := c.rollBack()
	before := m.node.Instance()

	var leaderSays, itSays bool
	c.until("it is opened again", func() bool {
		leaderSays = leaderSays || strings.Contains(c.statusOf(lead, m.id).Detail, "put back")
		itSays = itSays || strings.Contains(m.node.Status().Fault, "put back")
		return c.reopen(m)
	})
	if !leaderSays || !itSays {
		t.Errorf("said by the leader: %v, by the member: %v", leaderSays, itSays)
	}
	if m.node.Instance() == before {
		t.Error("it has the instance of what has made the promises")
	}
	if id, err := identity.Read(m.fsys, m.opts.Dir); err != nil || id.Format != identity.FormatOf(identity.Level) {
		t.Errorf("%+v, %v: an older program would open what it does not understand", id, err)
	}
	c.until("it votes again", func() bool {
		x, ok := lead.status.Load().Members.Get(m.id)
		return ok && x.Role == raft.Voter && x.Instance == m.node.Instance() && m.node.Status().Ready
	})
	if st := m.node.Status(); st.Fault != "" || !c.statusOf(lead, m.id).Healthy {
		t.Errorf("it is not well again: %+v", st)
	}
	c.agree()
	if lead.Admit(m.id, before) == nil {
		t.Error("what it was before is let in")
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

// TestPutBackBesideOneThatIsDown: the others are too few to take the vote away. The cluster goes on all the same, once a
// leader has brought the member what it lacks.
func TestPutBackBesideOneThatIsDown(t *testing.T) {
	c := newCluster(t, 3, nil)
	lead := c.leader()
	c.introduced()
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
			t.Error("a member whose program is not known to understand it is told")
		}
		return false
	}
	c.tick(60)
	c.mustWrite(c.leader(), "c", "3")
	if got, err := c.read(others[0].node, "b"); err != nil || got != "2" {
		t.Errorf("reads %q, %v", got, err)
	}
}

// TestPutBackKnowsItsPlace: a member that is told to come back as another before it knows that it has lost its vote waits until it
// knows. As another it is not believed by the leader, and would not learn of it.
func TestPutBackKnowsItsPlace(t *testing.T) {
	c := newCluster(t, 3, nil)
	lead, m := c.rollBack()

	told := 0
	c.lost = func(p packet) bool {
		if p.to == m.id && len(p.request) > 0 && requestKind(p.request[0]) == requestRollback && p.request[len(p.request)-1] == 1 {
			told++
		}
		return p.to == m.id && p.message.Kind == raft.MsgAppend
	}
	c.until("it is told to come back as another", func() bool { return c.reopen(m) || told > 2 })
	c.lost = nil
	c.until("it votes again", func() bool {
		x, ok := lead.status.Load().Members.Get(m.id)
		return !c.reopen(m) && ok && x.Role == raft.Voter && x.Instance == m.node.Instance() && m.node.Status().Ready
	})
	c.agree()
}

// TestPutBackWhileTheLeaderChanges: the leader is gone as soon as it has begun to take the vote of a member that was put back. The
// next one, which finds nothing wrong with that member, gives the vote back.
func TestPutBackWhileTheLeaderChanges(t *testing.T) {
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
	c.until("it votes again", func() bool {
		x, ok := c.leader().status.Load().Members.Get(m.id)
		return !c.reopen(m) && ok && x.Role == raft.Voter && x.Instance == m.node.Instance() && m.node.Status().Ready
	})
	c.agree()
}
