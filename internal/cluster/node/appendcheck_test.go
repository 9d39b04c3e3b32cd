package node_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// newLedCluster returns a cluster that node 1 leads.
func newLedCluster(t *testing.T, size int, policy membership.Policy) (*nodetest.Cluster, *node.Node) {
	c := nodetest.NewCluster(t, size, func(o *node.Options) { o.MembershipPolicy = policy })
	awaitIntroductions(c)
	c.Tick(20) // the members exchange their reports
	return c, makeLeader(c, 1)
}

func freezeDisk(c *nodetest.Cluster, id uint64) { c.Member(id).Suspended["persist"] = true }

func change(c *nodetest.Cluster, op membership.Op, id uint64) error {
	return c.AwaitChange(c.Leader().Driver().BeginChange(op, id, c.Now.Add(time.Minute)))
}

// expectRejection checks that a change is rejected because of a member's disk, and has no effect.
func expectRejection(c *nodetest.Cluster, op membership.Op, id, faulty uint64, cause string) {
	c.T.Helper()
	leader := c.Leader()
	before := leader.Driver().Probe().Members
	err := change(c, op, id)
	want := fmt.Sprintf("node %d cannot append: %s", faulty, cause)
	if e, ok := errors.AsType[*nodeapi.ChangeError](err); !ok || e.Problem != nodeapi.Conflict || !strings.Contains(e.Reason, want) {
		c.T.Fatalf("op %d of node %d: got %v, want %q", op, id, err, want)
	}
	if after := leader.Driver().Probe().Members; !after.Equal(before) {
		c.T.Fatalf("op %d of node %d changed the members to %+v", op, id, after)
	}
}

// diskFaults makes a member unable to append in each of the ways that the leader must notice.
var diskFaults = []struct {
	name, cause string
	inject      func(c *nodetest.Cluster, id uint64)
}{
	{"frozen while idle", "its disk has stalled", freezeDisk},
	{"frozen for long", "its disk has stalled", func(c *nodetest.Cluster, id uint64) {
		freezeDisk(c, id)
		c.Leader().Driver().Begin(nodetest.Put("key", "value"), c.Now.Add(time.Second))
		c.Tick(100)
	}},
	{"full", "its disk is full", func(c *nodetest.Cluster, id uint64) {
		fillDisk(c, id)
		c.Tick(20)
	}},
}

func TestChangeWhileAFollowerCannotAppend(t *testing.T) {
	for _, fault := range diskFaults {
		t.Run(fault.name, func(t *testing.T) {
			c, leader := newLedCluster(t, 3, membership.Policy{})
			fault.inject(c, 3)
			for _, op := range []membership.Op{membership.Leave, membership.ForceLeave, membership.Demote} {
				expectRejection(c, op, 2, 3, fault.cause)
			}
			expectRejection(c, membership.Leave, 1, 3, fault.cause)
			c.Join(leader, 4, true)
			if err := change(c, membership.Leave, 3); err != nil {
				t.Fatalf("removing the member that cannot append: %v", err)
			}
			c.MustWrite(leader, "key", "value")
		})
	}
}

// TestRemovalOfAnImpairedVoterBesideAFullOne checks a cluster that accepts writes only because its impaired
// voter still appends.
func TestRemovalOfAnImpairedVoterBesideAFullOne(t *testing.T) {
	c, leader := newLedCluster(t, 3, membership.Policy{})
	c.Member(2).Suspended["apply"] = true
	c.MustWrite(leader, "key", "value")
	fillDisk(c, 3)
	c.Tick(100)
	c.MustWrite(leader, "key", "still accepted")

	expectRejection(c, membership.ForceLeave, 2, 2, "it cannot extend its log")
	expectRejection(c, membership.ForceLeave, 2, 3, "its disk is full")

	if err := change(c, membership.Leave, 3); err != nil {
		t.Fatalf("removing the full voter: %v", err)
	}
	c.MustWrite(leader, "key", "accepted afterwards")
}

// TestChangeWhileTheLeaderCannotAppend uses two voters, so that the change depends on the leader, and
// prevents a handover. TestReplacementOfFullVoters covers a full leader.
func TestChangeWhileTheLeaderCannotAppend(t *testing.T) {
	for _, fault := range diskFaults[:2] {
		t.Run(fault.name, func(t *testing.T) {
			c, leader := newLedCluster(t, 2, membership.Policy{})
			c.Join(leader, 3, true)
			c.Lost = func(p nodetest.Packet) bool { return p.Message.Kind == raft.MsgTimeoutNow }
			fault.inject(c, 1)
			expectRejection(c, membership.Leave, 2, 1, fault.cause)
			expectRejection(c, membership.Promote, 3, 1, fault.cause) // only the outgoing voters lack a majority
		})
	}
}

func TestPromotionOfALearnerThatCannotAppend(t *testing.T) {
	for _, fault := range diskFaults {
		t.Run(fault.name, func(t *testing.T) {
			c, leader := newLedCluster(t, 3, membership.Policy{})
			c.Join(leader, 4, true)
			c.Kill(3)
			fault.inject(c, 4)
			expectRejection(c, membership.Promote, 4, 4, fault.cause)
		})
	}
}

func TestTransferToAFrozenVoter(t *testing.T) {
	c, leader := newLedCluster(t, 3, membership.Policy{})
	freezeDisk(c, 3)
	c.MustWrite(leader, "key", "value")
	c.Tick(100)
	expectRejection(c, membership.Transfer, 3, 3, "its disk has stalled")
}

func TestTransferToAVoterWhoseDiskHasResumed(t *testing.T) {
	c, leader := newLedCluster(t, 3, membership.Policy{})
	freezeDisk(c, 3)
	c.MustWrite(leader, "key", "value")
	c.Tick(100)
	c.Resume(3)
	c.Tick(20) // The leader receives the member's next report.

	if err := change(c, membership.Transfer, 3); err != nil || c.Leader().ID() != 3 {
		t.Errorf("node %d leads after the transfer: %v", c.Leader().ID(), err)
	}
}

// TestRemovalOfOneOfTwoVoters checks that a full voter may help to commit its own removal.
func TestRemovalOfOneOfTwoVoters(t *testing.T) {
	c, _ := newLedCluster(t, 2, membership.Policy{})
	fillDisk(c, 2)
	c.Tick(20)
	freezeDisk(c, 2)
	expectRejection(c, membership.Leave, 2, 2, "its disk is full")
	c.Resume(2)
	if err := change(c, membership.Leave, 2); err != nil {
		t.Error(err)
	}
}

func TestReplacementOfFullVoters(t *testing.T) {
	c, leader := newLedCluster(t, 3, membership.Policy{})
	c.Join(leader, 4, true)
	c.Join(leader, 5, true)
	for id := range uint64(3) {
		fillDisk(c, id+1)
	}
	c.Tick(20)

	// A full voter counts only if it passes the probe.
	freezeDisk(c, 2)
	freezeDisk(c, 3)
	expectRejection(c, membership.Promote, 4, 2, "its disk is full")
	c.Resume(2)
	c.Resume(3)
	c.Tick(20)

	for _, step := range []struct {
		op membership.Op
		id uint64
	}{{membership.Promote, 4}, {membership.ForceLeave, 3}, {membership.Promote, 5}, {membership.ForceLeave, 2}} {
		if err := change(c, step.op, step.id); err != nil {
			t.Fatalf("op %d of node %d: %v", step.op, step.id, err)
		}
		c.Tick(20)
	}
	c.MustWrite(c.Node(4), "key", "value")

	// Writes work again, and must keep working.
	expectRejection(c, membership.ForceLeave, 5, 1, "its disk is full")
}

func TestFullVoterHelpsToReplaceADeadOne(t *testing.T) {
	c, leader := newLedCluster(t, 3, membership.Policy{Voters: 3, ReplaceAfter: 10 * time.Second})
	if err := addStandby(c, 4, nodetest.RaftAddr(4)); err != nil {
		t.Fatal(err)
	}
	fillDisk(c, 3)
	c.Kill(2)
	c.Until("the dead voter is replaced", func() bool {
		st := leader.RaftStatus()
		return !st.MembersPending && st.Members.IsVoter(3) && st.Members.IsVoter(4) && !st.Members.IsVoter(2)
	})
	c.Tick(20)
	c.MustWrite(leader, "key", "value")
}

func TestChangeOnEvenlySlowDisks(t *testing.T) {
	for _, syncTicks := range []int{10, 20, 30} {
		c, leader := newLedCluster(t, 3, membership.Policy{})
		tickSlowly := func() {
			for _, m := range c.Machines {
				m.Suspended["persist"] = true
			}
			c.Settle()
			c.Tick(syncTicks)
			for _, m := range c.Machines {
				if _, err := m.Node.Driver().PersistStep(); err != nil {
					t.Fatal(err)
				}
			}
			leader.Driver().Begin(nodetest.Put("key", "value"), c.Now.Add(time.Minute))
		}
		for range 4 {
			tickSlowly()
		}
		if !leader.IsSyncStalled() {
			t.Fatalf("syncs of %d ticks are not reported as a stall", syncTicks)
		}
		p := leader.Driver().BeginChange(membership.Leave, 2, c.Now.Add(time.Minute))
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
		leader.Driver().Begin(nodetest.Put("key", "value"), c.Now.Add(time.Minute))
		for _, m := range c.Machines {
			freezeDisk(c, m.ID)
		}
		c.Settle()
		c.Tick(20)
		for _, m := range c.Machines {
			if m.Node == leader {
				continue
			}
			if _, err := m.Node.Driver().PersistStep(); err != nil {
				t.Fatal(err)
			}
		}
	}
	if leader.RaftStatus().Role == raft.Leader {
		t.Error("the frozen node still leads")
	}
}

// TestChangeWaitsForFirstAppendOfTerm checks that slow voters do not count as down under a new leader.
func TestChangeWaitsForFirstAppendOfTerm(t *testing.T) {
	c, _ := newLedCluster(t, 3, membership.Policy{})
	c.Hold = func(p nodetest.Packet) bool { return p.To == 2 && p.Message.Kind == raft.MsgAppendReply }
	p := makeLeader(c, 2).Driver().BeginChange(membership.Leave, 3, c.Now.Add(time.Minute))
	c.Tick(20)
	c.Hold = nil
	if err := c.AwaitChange(p); err != nil {
		t.Error(err)
	}
}

// TestAutomaticChangesWhileAVoterCannotAppend checks that a dead voter is replaced only once the others
// can commit that, and that the member that cannot append is never removed.
func TestAutomaticChangesWhileAVoterCannotAppend(t *testing.T) {
	for _, fault := range diskFaults[:2] {
		t.Run(fault.name, func(t *testing.T) {
			c, leader := newLedCluster(t, 3, membership.Policy{Voters: 3, ReplaceAfter: 10 * time.Second})
			if err := addStandby(c, 4, nodetest.RaftAddr(4)); err != nil {
				t.Fatal(err)
			}
			before := leader.Driver().Probe().Members
			fault.inject(c, 3)
			c.Tick(200)
			c.Kill(2)
			c.Tick(200)
			last := leader.RaftStatus().Last
			c.Tick(200)
			if st := leader.RaftStatus(); !st.Members.Equal(before) || st.Last != last {
				t.Fatalf("the log grew from %d to %d, with the members %+v", last, st.Last, st.Members)
			}
			if detail := viewOf(c, leader, 2).Detail; !strings.Contains(detail, "node 3 cannot append: "+fault.cause) {
				t.Errorf("the dead voter's detail is %q", detail)
			}
			c.Resume(3)
			c.FreeDisk(3)
			c.Until("the dead voter is replaced", func() bool {
				st := leader.RaftStatus()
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
			if err := errors.Join(addStandby(c, 4, nodetest.RaftAddr(4)), addStandby(c, 5, nodetest.RaftAddr(5))); err != nil {
				t.Fatal(err)
			}
			fault.inject(c, 4)
			if isDead {
				c.Kill(3)
			} else if err := change(c, membership.Demote, 3); err != nil {
				t.Fatal(err)
			}
			c.Tick(200)
			if members := leader.RaftStatus().Members; members.IsVoter(4) || !members.IsVoter(5) {
				t.Errorf("%s, dead %v: %+v", fault.name, isDead, members)
			}
		}
	}
}
