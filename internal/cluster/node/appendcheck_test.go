package node

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// newLedCluster returns a cluster of the newest level that node 1 leads.
func newLedCluster(t *testing.T, size int, policy membership.Policy) (*cluster, *Node) {
	c := newCluster(t, size, func(o *Options) { o.MembershipPolicy = policy })
	c.upgradeAll()
	c.awaitIntroductions()
	c.tick(20) // the level is raised
	return c, c.makeLeader(1)
}

func (c *cluster) freezeDisk(id uint64) { c.member(id).suspended["persist"] = true }

func (c *cluster) change(op membership.Op, id uint64) error {
	return c.awaitChange(c.leader().Driver().BeginChange(op, id, c.now.Add(time.Minute)))
}

// expectRejection checks that a change is rejected because of a member's disk, and has no effect.
func (c *cluster) expectRejection(op membership.Op, id, faulty uint64, cause string) {
	c.t.Helper()
	leader := c.leader()
	before := leader.Driver().Probe().Members
	err := c.change(op, id)
	want := fmt.Sprintf("node %d cannot append: %s", faulty, cause)
	if e, ok := errors.AsType[*nodeapi.ChangeError](err); !ok || e.Problem != nodeapi.Conflict || !strings.Contains(e.Reason, want) {
		c.t.Fatalf("op %d of node %d: got %v, want %q", op, id, err, want)
	}
	if after := leader.Driver().Probe().Members; !after.Equal(before) {
		c.t.Fatalf("op %d of node %d changed the members to %+v", op, id, after)
	}
}

// diskFaults makes a member unable to append in each of the ways that the leader must notice.
var diskFaults = []struct {
	name, cause string
	inject      func(c *cluster, id uint64)
}{
	{"frozen while idle", "its disk has stalled", (*cluster).freezeDisk},
	{"frozen for long", "its disk has stalled", func(c *cluster, id uint64) {
		c.freezeDisk(id)
		c.leader().Driver().Begin(put("key", "value"), c.now.Add(time.Second))
		c.tick(100)
	}},
	{"full", "its disk is full", func(c *cluster, id uint64) {
		c.fillDisk(id)
		c.tick(20)
	}},
}

func TestChangeWhileAFollowerCannotAppend(t *testing.T) {
	for _, fault := range diskFaults {
		t.Run(fault.name, func(t *testing.T) {
			c, leader := newLedCluster(t, 3, membership.Policy{})
			fault.inject(c, 3)
			for _, op := range []membership.Op{membership.Leave, membership.ForceLeave, membership.Demote} {
				c.expectRejection(op, 2, 3, fault.cause)
			}
			c.expectRejection(membership.Leave, 1, 3, fault.cause)
			c.join(leader, 4, true)
			if err := c.change(membership.Leave, 3); err != nil {
				t.Fatalf("removing the member that cannot append: %v", err)
			}
			c.mustWrite(leader, "key", "value")
		})
	}
}

// TestChangeWhileTheLeaderCannotAppend uses two voters, so that the change depends on the leader, and
// prevents a handover.
func TestChangeWhileTheLeaderCannotAppend(t *testing.T) {
	for _, fault := range diskFaults {
		t.Run(fault.name, func(t *testing.T) {
			c, leader := newLedCluster(t, 2, membership.Policy{})
			c.join(leader, 3, true)
			c.lost = func(p packet) bool { return p.message.Kind == raft.MsgTimeoutNow }
			fault.inject(c, 1)
			c.expectRejection(membership.Leave, 2, 1, fault.cause)
			c.expectRejection(membership.Promote, 3, 1, fault.cause) // only the outgoing voters lack a majority
		})
	}
}

func TestPromotionOfALearnerThatCannotAppend(t *testing.T) {
	for _, fault := range diskFaults {
		t.Run(fault.name, func(t *testing.T) {
			c, leader := newLedCluster(t, 3, membership.Policy{})
			c.join(leader, 4, true)
			c.kill(3)
			fault.inject(c, 4)
			c.expectRejection(membership.Promote, 4, 4, fault.cause)
		})
	}
}

func TestTransferToAFrozenVoter(t *testing.T) {
	c, leader := newLedCluster(t, 3, membership.Policy{})
	c.freezeDisk(3)
	c.mustWrite(leader, "key", "value")
	c.tick(100)
	c.expectRejection(membership.Transfer, 3, 3, "its disk has stalled")
}

// TestRemovalOfOneOfTwoVoters checks that a full voter may help to commit its own removal.
func TestRemovalOfOneOfTwoVoters(t *testing.T) {
	c, _ := newLedCluster(t, 2, membership.Policy{})
	c.fillDisk(2)
	c.tick(20)
	c.freezeDisk(2)
	c.expectRejection(membership.Leave, 2, 2, "its disk is full")
	c.resume(2)
	if err := c.change(membership.Leave, 2); err != nil {
		t.Error(err)
	}
}

func TestChangeOnEvenlySlowDisks(t *testing.T) {
	for _, syncTicks := range []int{10, 20, 30} {
		c, leader := newLedCluster(t, 3, membership.Policy{})
		tickSlowly := func() {
			for _, m := range c.nodes {
				m.suspended["persist"] = true
			}
			c.settle()
			c.tick(syncTicks)
			for _, m := range c.nodes {
				if _, err := m.node.Driver().PersistStep(); err != nil {
					t.Fatal(err)
				}
			}
			leader.Driver().Begin(put("key", "value"), c.now.Add(time.Minute))
		}
		for range 4 {
			tickSlowly()
		}
		if !leader.syncs.speed().isStalled {
			t.Fatalf("syncs of %d ticks are not reported as a stall", syncTicks)
		}
		p := leader.Driver().BeginChange(membership.Leave, 2, c.now.Add(time.Minute))
		for range 8 {
			tickSlowly()
		}
		if err, done := p.Outcome(); err != nil || !done {
			t.Errorf("syncs of %d ticks: done %v, %v", syncTicks, done, err)
		}
	}
}

// The followers' syncs are so slow that they report a stall too.
func TestFrozenLeaderHandsOverToSlowVoters(t *testing.T) {
	c, leader := newLedCluster(t, 3, membership.Policy{})
	for range 15 {
		leader.Driver().Begin(put("key", "value"), c.now.Add(time.Minute))
		for _, m := range c.nodes {
			c.freezeDisk(m.id)
		}
		c.settle()
		c.tick(20)
		for _, m := range c.nodes {
			if m.node == leader {
				continue
			}
			if _, err := m.node.Driver().PersistStep(); err != nil {
				t.Fatal(err)
			}
		}
	}
	if leader.status.Load().Role == raft.Leader {
		t.Error("the frozen node still leads")
	}
}

// TestChangeWaitsForFirstAppendOfTerm checks that slow voters do not count as down under a new leader.
func TestChangeWaitsForFirstAppendOfTerm(t *testing.T) {
	c, _ := newLedCluster(t, 3, membership.Policy{})
	c.hold = func(p packet) bool { return p.to == 2 && p.message.Kind == raft.MsgAppendReply }
	p := c.makeLeader(2).Driver().BeginChange(membership.Leave, 3, c.now.Add(time.Minute))
	c.tick(20)
	c.hold = nil
	if err := c.awaitChange(p); err != nil {
		t.Error(err)
	}
}

// TestAutomaticChangesWhileAVoterCannotAppend checks that a dead voter is replaced only once the others
// can commit that, and that the member that cannot append is never removed.
func TestAutomaticChangesWhileAVoterCannotAppend(t *testing.T) {
	for _, fault := range diskFaults {
		t.Run(fault.name, func(t *testing.T) {
			c, leader := newLedCluster(t, 3, membership.Policy{Voters: 3, ReplaceAfter: 10 * time.Second})
			if err := c.addStandby(4, raftAddr(4)); err != nil {
				t.Fatal(err)
			}
			before := leader.Driver().Probe().Members
			fault.inject(c, 3)
			c.tick(200)
			c.kill(2)
			c.tick(200)
			last := leader.status.Load().Last
			c.tick(200)
			if st := leader.status.Load(); !st.Members.Equal(before) || st.Last != last {
				t.Fatalf("the log grew from %d to %d, with the members %+v", last, st.Last, st.Members)
			}
			if detail := c.view(leader, 2).Detail; !strings.Contains(detail, "node 3 cannot append: "+fault.cause) {
				t.Errorf("the dead voter's detail is %q", detail)
			}
			c.resume(3)
			c.freeDisk(3)
			c.until("the dead voter is replaced", func() bool {
				st := leader.status.Load()
				return !st.MembersPending && st.Members.IsVoter(3) && st.Members.IsVoter(4) && !st.Members.IsVoter(2)
			})
		})
	}
}

// TestStandbyThatCannotAppendIsPassedOver covers both a free place and the place of a dead voter.
func TestStandbyThatCannotAppendIsPassedOver(t *testing.T) {
	for _, fault := range diskFaults[1:] {
		for _, isDead := range []bool{false, true} {
			c, leader := newLedCluster(t, 3, membership.Policy{Voters: 3, ReplaceAfter: 10 * time.Second})
			if err := errors.Join(c.addStandby(4, raftAddr(4)), c.addStandby(5, raftAddr(5))); err != nil {
				t.Fatal(err)
			}
			fault.inject(c, 4)
			if isDead {
				c.kill(3)
			} else if err := c.change(membership.Demote, 3); err != nil {
				t.Fatal(err)
			}
			c.tick(200)
			if members := leader.status.Load().Members; members.IsVoter(4) || !members.IsVoter(5) {
				t.Errorf("%s, dead %v: %+v", fault.name, isDead, members)
			}
		}
	}
}
