package node_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/datadir"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/sign"
)

// TestFreeIDs checks that nodes that request an ID concurrently, each through every member, get
// exactly one ID each.
func TestFreeIDs(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	awaitIntroductions(c)
	ask := func(n *node.Node, instance uint64) *node.PendingChange {
		return n.Driver().BeginJoin(nodeapi.JoinRequest{Instance: instance, RaftAddr: nodetest.RaftAddr(instance)}, time.Time{})
	}
	var joins []*node.PendingChange
	for i := range 12 {
		joins = append(joins, ask(c.Machines[i%3].Node, uint64(100+i%4)))
	}
	for _, p := range joins {
		err := c.AwaitChange(p)
		if m, _ := c.Leader().Driver().Probe().Members.Get(p.AssignedID()); err != nil || m.Instance != p.Instance() {
			t.Errorf("instance %d was given the ID of %+v, %v", p.Instance(), m, err)
		}
	}
	if all := node.MemberIDs(c.Leader().Driver().Probe().Members.Members); !slices.Equal(all, []uint64{1, 2, 3, 4, 5, 6, 7}) {
		t.Errorf("members %v", all)
	}
}

func viewOf(c *nodetest.Cluster, by *node.Node, id uint64) nodeapi.View {
	for _, m := range by.Status().Members {
		if m.NodeID == id {
			return m
		}
	}
	return nodeapi.View{}
}

func TestLivenessWithoutLeader(t *testing.T) {
	c := newSigningCluster(t, 5, func(o *node.Options) { o.Version = fmt.Sprint("v", o.NodeID) })
	c.Tick(30)
	died := c.Now
	for _, id := range []uint64{3, 4, 5, 1} {
		c.Kill(id)
	}
	c.Tick(100)
	c.Restart(1) // it has only node 2's reports
	c.Tick(15)
	if l := viewOf(c, c.Node(1), 3).Liveness; l.State != nodeapi.Silent || died.Sub(l.LastHeard).Abs() > time.Second {
		t.Errorf("liveness is %+v, but the node died at %v", l, died)
	}
	if v := viewOf(c, c.Node(1), 2); v.Liveness.State != nodeapi.Alive || v.Version != "v2" {
		t.Errorf("%+v", v)
	}
}

// newReplacingCluster returns three voters that replace a dead member after 100 ticks. Only the
// leader has the signing key.
func newReplacingCluster(t *testing.T) *nodetest.Cluster {
	c := newSigningCluster(t, 3, func(o *node.Options) {
		o.MembershipPolicy = membership.Policy{Voters: 3, ReplaceAfter: 10 * time.Second}
	})
	awaitSigning(c)
	return c
}

// addStandby starts a node that has joined with a free ID.
func addStandby(c *nodetest.Cluster, id uint64, addr string) error {
	lead := c.Leader()
	if err := c.AwaitChange(lead.Driver().BeginJoin(nodeapi.JoinRequest{Instance: 100 + id, RaftAddr: addr}, time.Time{})); err != nil {
		return err
	}
	m := c.AddMachine(id)
	m.Options.MembershipPolicy, m.Options.RaftAddr = lead.Driver().Options().MembershipPolicy, addr
	m.Options.Join = &datadir.JoinInfo{ClusterID: lead.ClusterID(), Members: lead.Status().Members, Instance: 100 + id}
	c.Open(m)
	c.Tick(20)
	return nil
}

func TestDeadMemberIsReplaced(t *testing.T) {
	c := newReplacingCluster(t)
	if err := addStandby(c, 4, nodetest.RaftAddr(4)); err != nil {
		t.Fatal(err)
	}
	lead, victim := c.Leader(), c.Follower().ID()
	c.Lost = func(p nodetest.Packet) bool { return p.From == victim && p.To == lead.ID() }
	c.Tick(150)
	if v := viewOf(c, lead, victim); v.Healthy || len(v.Liveness.HeardBy) != 2 || !viewOf(c, lead, 4).Standby {
		t.Fatalf("wrong status for a member that only the leader cannot reach:\n%s", c)
	}
	c.Kill(victim)
	c.Now = c.Now.Add(time.Hour) // all nodes were paused
	if c.Tick(70); !viewOf(c, lead, victim).Voter {
		t.Fatal("the member was replaced too early")
	}
	if c.Tick(40); viewOf(c, lead, victim).NodeID != 0 || !viewOf(c, lead, 4).Voter ||
		nodetest.CounterValue(t, lead, "scribe_members_replaced_total") != 1 {
		t.Fatalf("the member was not replaced:\n%s", c)
	}
}

func TestOnlySigningKeyHolderIsNotReplaced(t *testing.T) {
	c := newReplacingCluster(t)
	if err := addStandby(c, 4, nodetest.RaftAddr(4)); err != nil {
		t.Fatal(err)
	}
	holder := c.Leader().ID()
	c.Kill(holder)
	c.Tick(150)
	if v := viewOf(c, c.Leader(), holder); !v.Voter || !strings.Contains(v.Detail, "signing key") {
		t.Fatalf("%+v", v)
	}
	c.Follower().Signer().ReloadKeys(func([]*sign.Key) []*sign.Key { return c.Member(holder).Options.Signing.Keys })
	c.Until("the member is replaced once another has the signing key", func() bool { return viewOf(c, c.Leader(), holder).NodeID == 0 })
}

func TestWipedMachineReplacesItself(t *testing.T) {
	c := newReplacingCluster(t)
	victim := c.Follower().ID()
	c.Kill(victim)
	if c.Tick(50); addStandby(c, 4, nodetest.RaftAddr(victim)) == nil {
		t.Fatal("the replacement was admitted too early")
	}
	if c.Tick(100); !strings.Contains(viewOf(c, c.Leader(), victim).Detail, "no standby has caught up") {
		t.Fatalf("wrong status without a standby:\n%s", c)
	}
	if err := addStandby(c, 4, nodetest.RaftAddr(victim)); err != nil || !viewOf(c, c.Leader(), 4).Voter {
		t.Fatalf("%v\n%s", err, c)
	}
}
