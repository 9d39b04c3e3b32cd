package node_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// TestChangeWithoutLeader checks that a change fails as not applied once it is clear that there is
// no leader, long before its deadline.
func TestChangeWithoutLeader(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	left := c.Leader()
	for _, m := range c.Machines {
		if m.Node != left {
			c.Kill(m.ID)
		}
	}
	c.Until("the leader steps down", func() bool { return left.Status().Leader == 0 })
	noLeaderTicks := uint64(node.NoLeaderTimeouts * left.Driver().Options().ElectionMaxTicks)
	began := left.Ticks()
	p := left.Driver().BeginChange(membership.Leave, 9, c.Now.Add(time.Minute))
	var unavailable *nodeapi.Unavailable
	if err := c.AwaitChange(p); !errors.As(err, &unavailable) || unavailable.Reason != nodeapi.NoLeader {
		t.Fatalf("%v", err)
	}
	if took := left.Ticks() - began; took < noLeaderTicks || took > 2*noLeaderTicks {
		t.Errorf("failed after %d ticks, want at least %d and at most twice that", took, noLeaderTicks)
	}
}

// TestChangePastDeadline checks that a process that resumes after a long pause does not execute an
// expired change. Another node may have the ID by then.
func TestChangePastDeadline(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	for _, through := range []*node.Node{c.Leader(), c.Follower()} {
		before := through.Driver().Probe().Members
		p := through.Driver().BeginChange(membership.Leave, before.Members[0].ID, c.Now.Add(time.Second))
		c.Now = c.Now.Add(time.Minute)
		var unavailable *nodeapi.Unavailable
		if err := c.AwaitChange(p); !errors.As(err, &unavailable) || unavailable.Reason != nodeapi.NotReady {
			t.Fatalf("node %d: %v", through.ID(), err)
		}
		c.Tick(20)
		if after := through.Driver().Probe().Members; !after.Equal(before) {
			t.Errorf("node %d: %+v, before %+v", through.ID(), after, before)
		}
	}
}

// TestRejectedByPeers checks that the first rejection by a peer becomes the node's fault until it
// has a leader.
func TestRejectedByPeers(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	awaitIntroductions(c)
	n := c.Follower()
	n.Refused(1, "ignored because there is a leader")
	if st := n.Status(); st.Fault != "" {
		t.Errorf("%+v", st)
	}
	for _, m := range c.Machines {
		if m.Node != n {
			c.Kill(m.ID)
		}
	}
	c.Until("no leader", func() bool { return n.Status().Leader == 0 })
	n.Refused(1, "the first reason")
	n.Refused(2, "the second reason")
	c.Tick(3)
	if st := n.Status(); st.Ready || !strings.Contains(st.Fault, "the first reason") {
		t.Errorf("%+v", st)
	}
	for _, m := range c.Machines {
		if m.Node == nil {
			c.Restart(m.ID)
		}
	}
	c.Until("a leader, and no fault", func() bool { st := n.Status(); return st.Ready && st.Fault == "" })
}

// TestLaggingNodeDoesNotReclaimID checks that a lagging node does not reclaim its ID from an
// earlier learner in its outdated membership. The node may already be a member with a different
// role.
func TestLaggingNodeDoesNotReclaimID(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	m := c.Join(c.Leader(), 4, true)
	c.Kill(4)
	id, err := identity.Read(m.FS, "data")
	if err != nil {
		t.Fatal(err)
	}
	id.Instance++
	if err := id.Write(m.FS, "data"); err != nil {
		t.Fatal(err)
	}
	c.Lost = func(p nodetest.Packet) bool {
		if p.From == 4 && len(p.Request) > 0 && node.RequestKind(p.Request[0]) == node.RequestChange {
			t.Error("the node tried to reclaim its ID")
		}
		return false
	}
	c.Restart(4)
	c.Until("the node is rejected", func() bool { c.Tick(1); return m.Node.Status().Fault != "" })
}

// TestChangeThatCostsTheQuorum checks that no request takes the vote of a live member while another
// voter is down, even if that voter stopped too recently to appear silent.
func TestChangeThatCostsTheQuorum(t *testing.T) {
	for _, silentTicks := range []int{0, 50} {
		c := nodetest.NewCluster(t, 3, nil)
		awaitIntroductions(c)
		leader, live := c.Leader(), c.Follower().ID()
		dead := 6 - leader.ID() - live
		c.Kill(dead)
		c.Tick(silentTicks)
		before := leader.Driver().Probe().Members
		for _, change := range []*node.ConfChange{node.NewChange(membership.Leave, live), node.NewChange(membership.ForceLeave, live),
			node.NewChange(membership.Demote, live), node.NewChange(membership.Leave, leader.ID())} {
			err := c.AwaitChange(leader.BeginConfChange(change, c.Now.Add(time.Minute)))
			if e, ok := errors.AsType[*nodeapi.ChangeError](err); !ok || e.Problem != nodeapi.Conflict ||
				!strings.Contains(e.Reason, fmt.Sprintf("catching up: node %d)", dead)) || !leader.Driver().Probe().Members.Equal(before) {
				t.Fatalf("op %d of node %d after %d ticks: %v", change.Op, change.NodeID, silentTicks, err)
			}
		}
		if err := c.AwaitChange(leader.Driver().BeginChange(membership.Leave, dead, c.Now.Add(time.Minute))); err != nil {
			t.Errorf("removing the dead voter: %v", err)
		}
	}
}

// TestChangeWhileAVoterDrains checks that the quorum does not come to depend on a follower or a
// leader that is about to stop, and that such a voter can itself be removed.
func TestChangeWhileAVoterDrains(t *testing.T) {
	for _, isLeader := range []bool{false, true} {
		c := nodetest.NewCluster(t, 3, nil)
		awaitIntroductions(c)
		c.Tick(20) // the members exchange their reports
		leader, draining := c.Leader(), c.Follower()
		other := 6 - leader.ID() - draining.ID()
		if isLeader {
			draining = leader
		}
		draining.Drain()
		c.Tick(1)
		err := c.AwaitChange(leader.Driver().BeginChange(membership.ForceLeave, other, c.Now.Add(time.Minute)))
		if e, ok := errors.AsType[*nodeapi.ChangeError](err); !ok || !strings.Contains(e.Reason, fmt.Sprintf("node %d)", draining.ID())) {
			t.Fatalf("removing a voter while node %d drains: %v", draining.ID(), err)
		}
		if !c.Node(other).Status().Members[draining.ID()-1].Draining {
			t.Error("the status does not show the draining voter")
		}
		if err := c.AwaitChange(leader.Driver().BeginChange(membership.ForceLeave, draining.ID(), c.Now.Add(time.Minute))); err != nil {
			t.Errorf("removing the draining voter: %v", err)
		}
	}
}

// TestPromotionOfALearnerThatJustStopped checks that the quorum does not come to depend on a
// learner that still appears active.
func TestPromotionOfALearnerThatJustStopped(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	awaitIntroductions(c)
	leader := c.Leader()
	c.Join(leader, 4, true)
	c.Kill(c.Follower().ID())
	c.Kill(4)
	err := c.AwaitChange(leader.Driver().BeginChange(membership.Promote, 4, c.Now.Add(time.Minute)))
	if _, ok := errors.AsType[*nodeapi.ChangeError](err); !ok || leader.Driver().Probe().Members.IsVoter(4) {
		t.Errorf("%v, %+v", err, leader.Driver().Probe().Members)
	}
}

// TestDeposedLeaderConfirmsOutcomes checks that a leader that was paused and replaced does not
// decide a change from its outdated membership.
func TestDeposedLeaderConfirmsOutcomes(t *testing.T) {
	for name, op := range map[string]membership.Op{"no effect": membership.Leave, "rejection": membership.Promote} {
		t.Run(name, func(t *testing.T) {
			c := nodetest.NewCluster(t, 3, nil)
			awaitIntroductions(c)
			old := c.Leader()
			c.Pause(old.ID())
			c.Lost = func(p nodetest.Packet) bool { return p.To == old.ID() }
			c.Join(leaderExcluding(c, old.ID()), 4, true)
			c.Resume(old.ID())
			p := old.Driver().BeginChange(op, 4, c.Now.Add(time.Minute))
			c.Tick(2)
			if err, done := p.Outcome(); done {
				t.Fatalf("the deposed leader decided the change: %v", err)
			}
			c.Lost = nil
			if err := c.AwaitChange(p); err != nil {
				t.Fatal(err)
			}
			if _, isMember := c.Leader().Driver().Probe().Members.Get(4); isMember != (op != membership.Leave) {
				t.Errorf("%+v", c.Leader().Driver().Probe().Members)
			}
		})
	}
}

// TestJoinWaitsForVoterRegions checks that a join waits for a voter's region to be recorded, but
// only for three election timeouts.
func TestJoinWaitsForVoterRegions(t *testing.T) {
	for _, lacksRegion := range []bool{false, true} {
		c := nodetest.NewCluster(t, 3, func(o *node.Options) {
			if o.NodeID != 3 || !lacksRegion {
				o.Region = "eu"
			}
		})
		awaitIntroductions(c)
		leader := makeLeader(c, 1)
		c.Tick(50)
		began, limit := leader.Ticks(), uint64(3*leader.Driver().Options().ElectionTicks)
		err := c.AwaitChange(leader.Driver().BeginJoin(nodeapi.JoinRequest{NodeID: 4, Instance: 7, RaftAddr: nodetest.RaftAddr(4),
			HTTPAddr: nodetest.HTTPAddr(4)},
			c.Now.Add(time.Minute)))
		if took := leader.Ticks() - began; err != nil || took >= limit != lacksRegion || took > 2*limit {
			t.Errorf("a voter lacks its region: %v; joined after %d ticks: %v", lacksRegion, took, err)
		}
	}
}
