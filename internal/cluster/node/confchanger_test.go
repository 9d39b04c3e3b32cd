package node

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// TestChangeWithoutLeader checks that a change fails as not applied once it is clear that there is
// no leader, long before its deadline.
func TestChangeWithoutLeader(t *testing.T) {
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
	p := left.Driver().BeginChange(membership.Leave, 9, c.now.Add(time.Minute))
	var unavailable *nodeapi.Unavailable
	if err := c.awaitChange(p); !errors.As(err, &unavailable) || unavailable.Reason != nodeapi.NoLeader {
		t.Fatalf("%v", err)
	}
	if took := left.raft.ticks - began; took < noLeaderTicks || took > 2*noLeaderTicks {
		t.Errorf("failed after %d ticks, want at least %d and at most twice that", took, noLeaderTicks)
	}
}

// TestChangePastDeadline checks that a process that resumes after a long pause does not execute an
// expired change. Another node may have the ID by then.
func TestChangePastDeadline(t *testing.T) {
	c := newCluster(t, 3, nil)
	for _, through := range []*Node{c.leader(), c.follower()} {
		before := through.Driver().Probe().Members
		p := through.Driver().BeginChange(membership.Leave, before.Members[0].ID, c.now.Add(time.Second))
		c.now = c.now.Add(time.Minute)
		var unavailable *nodeapi.Unavailable
		if err := c.awaitChange(p); !errors.As(err, &unavailable) || unavailable.Reason != nodeapi.NotReady {
			t.Fatalf("node %d: %v", through.opts.NodeID, err)
		}
		c.tick(20)
		if after := through.Driver().Probe().Members; !after.Equal(before) {
			t.Errorf("node %d: %+v, before %+v", through.opts.NodeID, after, before)
		}
	}
}

// TestRejectedByPeers checks that the first rejection by a peer becomes the node's fault until it
// has a leader.
func TestRejectedByPeers(t *testing.T) {
	c := newCluster(t, 3, nil)
	c.awaitIntroductions()
	n := c.follower()
	n.Refused(1, "ignored because there is a leader")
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

// TestReservedIDKeepsItsRole checks that a node that joins under a manually reserved ID gets the
// role of the reservation.
func TestReservedIDKeepsItsRole(t *testing.T) {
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

// TestLaggingNodeDoesNotReclaimID checks that a lagging node does not reclaim its ID from an
// earlier learner in its outdated membership. The node may already be a member with a different
// role.
func TestLaggingNodeDoesNotReclaimID(t *testing.T) {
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
			t.Error("the node tried to reclaim its ID")
		}
		return false
	}
	c.restart(4)
	c.until("the node is rejected", func() bool { c.tick(1); return m.node.Status().Fault != "" })
}

// TestChangeThatCostsTheQuorum checks that no request takes the vote of a live member while another
// voter is down, even if that voter stopped too recently to appear silent.
func TestChangeThatCostsTheQuorum(t *testing.T) {
	for _, silentTicks := range []int{0, 50} {
		c := newCluster(t, 3, nil)
		c.awaitIntroductions()
		leader, live := c.leader(), c.follower().opts.NodeID
		dead := 6 - leader.opts.NodeID - live
		c.kill(dead)
		c.tick(silentTicks)
		before := leader.Driver().Probe().Members
		for _, change := range []*confChange{newChange(membership.Leave, live), newChange(membership.ForceLeave, live),
			newChange(membership.Demote, live), newChange(membership.Leave, leader.opts.NodeID)} {
			err := c.awaitChange(leader.changeSubmitter.begin(change, c.now.Add(time.Minute)))
			if e, ok := errors.AsType[*nodeapi.ChangeError](err); !ok || e.Problem != nodeapi.Conflict ||
				!strings.Contains(e.Reason, fmt.Sprintf("catching up: node %d)", dead)) || !leader.Driver().Probe().Members.Equal(before) {
				t.Fatalf("op %d of node %d after %d ticks: %v", change.Op, change.NodeID, silentTicks, err)
			}
		}
		if err := c.awaitChange(leader.Driver().BeginChange(membership.Leave, dead, c.now.Add(time.Minute))); err != nil {
			t.Errorf("removing the dead voter: %v", err)
		}
	}
}

// TestChangeWhileAVoterDrains checks that the quorum does not come to depend on a follower or a
// leader that is about to stop, and that such a voter can itself be removed.
func TestChangeWhileAVoterDrains(t *testing.T) {
	for _, isLeader := range []bool{false, true} {
		c := newCluster(t, 3, nil)
		c.levels = map[uint64]uint16{1: identity.Level, 2: identity.Level, 3: identity.Level}
		c.awaitIntroductions()
		c.tick(20) // the level is raised
		leader, draining := c.leader(), c.follower()
		other := 6 - leader.opts.NodeID - draining.opts.NodeID
		if isLeader {
			draining = leader
		}
		draining.Drain()
		c.tick(1)
		err := c.awaitChange(leader.Driver().BeginChange(membership.ForceLeave, other, c.now.Add(time.Minute)))
		if e, ok := errors.AsType[*nodeapi.ChangeError](err); !ok || !strings.Contains(e.Reason, fmt.Sprintf("node %d)", draining.opts.NodeID)) {
			t.Fatalf("removing a voter while node %d drains: %v", draining.opts.NodeID, err)
		}
		if !c.node(other).Status().Members[draining.opts.NodeID-1].Draining {
			t.Error("the status does not show the draining voter")
		}
		if err := c.awaitChange(leader.Driver().BeginChange(membership.ForceLeave, draining.opts.NodeID, c.now.Add(time.Minute))); err != nil {
			t.Errorf("removing the draining voter: %v", err)
		}
	}
}

// TestPromotionOfALearnerThatJustStopped checks that the quorum does not come to depend on a
// learner that still appears active.
func TestPromotionOfALearnerThatJustStopped(t *testing.T) {
	c := newCluster(t, 3, nil)
	c.awaitIntroductions()
	leader := c.leader()
	c.join(leader, 4, true)
	c.kill(c.follower().opts.NodeID)
	c.kill(4)
	err := c.awaitChange(leader.changeSubmitter.begin(newChange(membership.Promote, 4), c.now.Add(time.Minute)))
	if _, ok := errors.AsType[*nodeapi.ChangeError](err); !ok || leader.Driver().Probe().Members.IsVoter(4) {
		t.Errorf("%v, %+v", err, leader.Driver().Probe().Members)
	}
}

// TestDeposedLeaderConfirmsOutcomes checks that a leader that was paused and replaced does not
// decide a change from its outdated membership.
func TestDeposedLeaderConfirmsOutcomes(t *testing.T) {
	for name, op := range map[string]membership.Op{"no effect": membership.Leave, "rejection": membership.Promote} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 3, nil)
			c.awaitIntroductions()
			old := c.leader()
			c.pause(old.opts.NodeID)
			c.lost = func(p packet) bool { return p.to == old.opts.NodeID }
			c.join(c.leaderExcluding(old.opts.NodeID), 4, true)
			c.resume(old.opts.NodeID)
			p := old.changeSubmitter.begin(newChange(op, 4), c.now.Add(time.Minute))
			c.tick(2)
			if err, done := p.Outcome(); done {
				t.Fatalf("the deposed leader decided the change: %v", err)
			}
			c.lost = nil
			if err := c.awaitChange(p); err != nil {
				t.Fatal(err)
			}
			if _, isMember := c.leader().Driver().Probe().Members.Get(4); isMember != (op != membership.Leave) {
				t.Errorf("%+v", c.leader().Driver().Probe().Members)
			}
		})
	}
}

// TestJoinWaitsForVoterRegions checks that a join waits for a voter's region to be recorded, but
// only for three election timeouts.
func TestJoinWaitsForVoterRegions(t *testing.T) {
	for _, lacksRegion := range []bool{false, true} {
		c := newCluster(t, 3, func(o *Options) {
			if o.NodeID != 3 || !lacksRegion {
				o.Region = "eu"
			}
		})
		c.upgradeAll()
		c.awaitIntroductions()
		leader := c.makeLeader(1)
		c.tick(50)
		began, limit := leader.raft.ticks, uint64(3*leader.opts.ElectionTicks)
		err := c.awaitChange(leader.Driver().BeginJoin(nodeapi.JoinRequest{NodeID: 4, Instance: 7, RaftAddr: raftAddr(4), HTTPAddr: httpAddr(4)},
			c.now.Add(time.Minute)))
		if took := leader.raft.ticks - began; err != nil || took >= limit != lacksRegion || took > 2*limit {
			t.Errorf("a voter lacks its region: %v; joined after %d ticks: %v", lacksRegion, took, err)
		}
	}
}
