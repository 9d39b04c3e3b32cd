package node

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// TestChangeWithoutALeader: a change that nobody can make is answered when it is clear that there is no leader, long before
// its deadline, and as one that was not made.
func TestChangeWithoutALeader(t *testing.T) {
	c := newCluster(t, 3, nil)
	left := c.leader()
	for _, m := range c.nodes {
		if m.node != left {
			c.kill(m.id)
		}
	}
	c.until("the leader steps down", func() bool { return left.Status().Leader == 0 })
	noLeaderTicks := uint64(noLeaderTimeouts * left.opts.ElectionMaxTicks)
	began := left.raft.ticks
	p := left.BeginLeave(9, c.now.Add(time.Minute))
	var unavailable *nodeapi.Unavailable
	if err := c.changed(p); !errors.As(err, &unavailable) || unavailable.Reason != nodeapi.NoLeader {
		t.Fatalf("%v", err)
	}
	if took := left.raft.ticks - began; took < noLeaderTicks || took > 2*noLeaderTicks {
		t.Errorf("answered after %d ticks; a leader is given %d to appear", took, noLeaderTicks)
	}
}

// TestChangeBeyondItsDeadline: what was asked of a process that was then stopped for long is not done when it goes on. By now
// the node that was to leave may be another one.
func TestChangeBeyondItsDeadline(t *testing.T) {
	c := newCluster(t, 3, nil)
	for _, asked := range []*Node{c.leader(), c.follower()} {
		before := asked.Probe().Members
		p := asked.BeginLeave(before.Members[0].ID, c.now.Add(time.Second))
		c.now = c.now.Add(time.Minute)
		var unavailable *nodeapi.Unavailable
		if err := c.changed(p); !errors.As(err, &unavailable) || unavailable.Reason != nodeapi.NotReady {
			t.Fatalf("node %d: %v", asked.opts.NodeID, err)
		}
		c.tick(20)
		if after := asked.Probe().Members; !after.Equal(before) {
			t.Errorf("node %d: %+v, before %+v", asked.opts.NodeID, after, before)
		}
	}
}

// TestRefusedByPeers: what the peers say who do not let a node in is its fault, said once, until it has a leader.
func TestRefusedByPeers(t *testing.T) {
	c := newCluster(t, 3, nil)
	c.introduced()
	n := c.follower()
	n.Refused(1, "heard of a leader, so it does not count")
	if st := n.Status(); st.Fault != "" {
		t.Errorf("%+v", st)
	}
	for _, m := range c.nodes {
		if m.node != n {
			c.kill(m.id)
		}
	}
	c.until("no leader", func() bool { return n.Status().Leader == 0 })
	n.Refused(1, "the first reason")
	n.Refused(2, "the second reason")
	c.tick(3)
	if st := n.Status(); st.Ready || !strings.Contains(st.Fault, "the first reason") {
		t.Errorf("%+v", st)
	}
	for _, m := range c.nodes {
		if m.node == nil {
			c.restart(m.id)
		}
	}
	c.until("a leader, and no fault", func() bool { st := n.Status(); return st.Ready && st.Fault == "" })
}

// TestPlaceKeepsItsRole: a place that somebody has kept by hand, for a node that was not there yet, is for the role that was asked
// for then.
func TestPlaceKeepsItsRole(t *testing.T) {
	for _, role := range []raft.MemberRole{raft.Joining, raft.Learner} {
		members, err := raft.NewMembership(raft.Member{ID: 1, Instance: 1, Role: raft.Voter, RaftAddr: raftAddr(1)},
			raft.Member{ID: 4, Role: role, RaftAddr: raftAddr(4)})
		if err != nil {
			t.Fatal(err)
		}
		c := newJoin(nodeapi.JoinRequest{NodeID: 4, Instance: 7, RaftAddr: raftAddr(4), HTTPAddr: httpAddr(4), Learner: role != raft.Learner})
		next, err := c.Target(&raft.Status{Members: members})
		if m, _ := next.Get(4); err != nil || m.Role != role || m.Instance != 7 {
			t.Errorf("%s: %+v, %v", role, m, err)
		}
	}
}

// TestBehindAsksForNoPlace: a node that is behind sees its id as a learner's that had it before. It does not ask for that one's
// place, since it may have its own by now, and another role.
func TestBehindAsksForNoPlace(t *testing.T) {
	c := newCluster(t, 3, nil)
	m := c.join(c.leader(), 4, true)
	c.kill(4)
	id, err := identity.Read(m.fsys, "data")
	if err != nil {
		t.Fatal(err)
	}
	id.Instance++
	if err := id.Write(m.fsys, "data"); err != nil {
		t.Fatal(err)
	}
	c.lost = func(p packet) bool {
		if p.from == 4 && len(p.request) > 0 && requestKind(p.request[0]) == requestChange {
			t.Error("it asks for the place")
		}
		return false
	}
	c.restart(4)
	c.until("it is refused", func() bool { c.tick(1); return m.node.Status().Fault != "" })
}
