package node

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/datadir"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/sign"
)

// upgradeAll makes nodes 1 to 9 announce the current feature level.
func (c *cluster) upgradeAll() {
	c.levels = make(map[uint64]uint16)
	for id := range uint64(9) {
		c.levels[id+1] = identity.Level
	}
}

// TestFreeIDs checks that nodes that request an ID concurrently, each through every member, get
// exactly one ID each.
func TestFreeIDs(t *testing.T) {
	c := newCluster(t, 3, nil)
	c.awaitIntroductions()
	ask := func(n *Node, instance uint64) *PendingChange {
		return n.Driver().BeginJoin(nodeapi.JoinRequest{Instance: instance, RaftAddr: raftAddr(instance)}, time.Time{})
	}
	c.levels = map[uint64]uint16{c.leader().opts.NodeID: membership.Level - 1}
	if err := c.awaitChange(ask(c.follower(), 100)); err == nil || !strings.Contains(err.Error(), "set node.id") {
		t.Fatalf("with an old leader: %v", err)
	}
	c.upgradeAll()
	var joins []*PendingChange
	for i := range 12 {
		joins = append(joins, ask(c.nodes[i%3].node, uint64(100+i%4)))
	}
	for _, p := range joins {
		err := c.awaitChange(p)
		if m, _ := c.leader().Driver().Probe().Members.Get(p.change.IDIn(p.change.members)); err != nil || m.Instance != p.change.Instance {
			t.Errorf("instance %d was given the ID of %+v, %v", p.change.Instance, m, err)
		}
	}
	if all := memberIDs(c.leader().Driver().Probe().Members.Members); !slices.Equal(all, []uint64{1, 2, 3, 4, 5, 6, 7}) {
		t.Errorf("members %v", all)
	}
}

func (c *cluster) view(by *Node, id uint64) nodeapi.View {
	for _, m := range by.Status().Members {
		if m.NodeID == id {
			return m
		}
	}
	return nodeapi.View{}
}

// expectLevel checks that the cluster stays at the given feature level and that every directory
// records it.
func (c *cluster) expectLevel(level uint16, state string) {
	c.t.Helper()
	c.tick(30)
	for _, m := range c.nodes {
		id, err := identity.Read(m.fsys, m.opts.Dir)
		if st := m.node.Status(); err != nil || id.Level() != level || st.Level != level || st.Upgrade.State != state {
			c.t.Fatalf("node %d: directory %+v, %v; level %d, %+v; want %d, %s", m.id, id, err, st.Level, st.Upgrade, level, state)
		}
	}
}

func TestUpgradeWaitsForConfirmation(t *testing.T) {
	c := newCluster(t, 3, nil)
	c.levels = map[uint64]uint16{1: 3, 2: 3, 3: 3}
	c.lost = func(p packet) bool {
		if len(p.request) > 0 && p.request[0] == membership.KindReport && c.levels[p.to] < membership.Level {
			t.Error("a report was sent to an older member")
		}
		return false
	}
	confirm := func(through *Node, want string) {
		t.Helper()
		if err := c.awaitChange(through.changeSubmitter.begin(newChange(membership.Confirm, 0), time.Time{})); !strings.Contains(fmt.Sprint(err), want) {
			t.Fatalf("%v, want %s", err, want)
		}
	}
	c.expectLevel(3, nodeapi.UpgradeRolling)
	confirm(c.leader(), "runs an older version")
	confirm(c.follower(), "the leader, node")
	c.upgradeAll()
	c.join(c.leader(), 4, true)
	c.expectLevel(3, nodeapi.UpgradeUnconfirmed)
	c.kill(4)
	c.tick(20)
	confirm(c.follower(), "scribe leave 4")
	c.restart(4)
	c.expectLevel(3, nodeapi.UpgradeUnconfirmed)
	for range 2 {
		confirm(c.follower(), "<nil>")
		c.expectLevel(identity.Level, nodeapi.UpgradeDone)
	}
}

// TestUpgradeFromLevel0 checks that the levels that need no confirmation are reached automatically,
// and the others only if the policy allows it.
func TestUpgradeFromLevel0(t *testing.T) {
	for _, auto := range []bool{false, true} {
		c := newCluster(t, 3, func(o *Options) { o.MembershipPolicy.AutoConfirm = auto })
		c.expectLevel(0, nodeapi.UpgradeRolling)
		c.mustWrite(c.leader(), "written", "at level 0")
		for _, m := range c.nodes {
			c.kill(m.id)
			c.restart(m.id)
		}
		if c.upgradeAll(); auto {
			c.expectLevel(identity.Level, nodeapi.UpgradeDone)
		} else {
			c.expectLevel(3, nodeapi.UpgradeUnconfirmed)
		}
	}
}

func TestRestoredLedgerHasNewestLevel(t *testing.T) {
	_, store, published := newArchivedCluster(t)
	for _, size := range []int{1, 3} {
		c := newCluster(t, size, func(o *Options) {
			withColdStore(store)(o)
			o.Restore = published
		})
		c.upgradeAll()
		c.expectLevel(identity.Level, nodeapi.UpgradeDone)
	}
}

func TestLivenessWithoutLeader(t *testing.T) {
	c := newSigningCluster(t, 5, func(o *Options) { o.Version = fmt.Sprint("v", o.NodeID) })
	c.tick(30)
	died := c.now
	for _, id := range []uint64{3, 4, 5, 1} {
		c.kill(id)
	}
	c.tick(100)
	c.restart(1) // it has only node 2's reports
	c.tick(15)
	if l := c.view(c.node(1), 3).Liveness; l.State != nodeapi.Silent || died.Sub(l.LastHeard).Abs() > time.Second {
		t.Errorf("liveness is %+v, but the node died at %v", l, died)
	}
	if v := c.view(c.node(1), 2); v.Liveness.State != nodeapi.Alive || v.Version != "v2" {
		t.Errorf("%+v", v)
	}
}

// newReplacingCluster returns three voters that replace a dead member after 100 ticks. Only the
// leader has the signing key.
func newReplacingCluster(t *testing.T) *cluster {
	c := newSigningCluster(t, 3, func(o *Options) { o.MembershipPolicy = membership.Policy{Voters: 3, ReplaceAfter: 10 * time.Second} })
	c.upgradeAll()
	c.awaitSigning()
	return c
}

// addStandby starts a node that has joined with a free ID.
func (c *cluster) addStandby(id uint64, addr string) error {
	lead := c.leader()
	if err := c.awaitChange(lead.Driver().BeginJoin(nodeapi.JoinRequest{Instance: 100 + id, RaftAddr: addr}, time.Time{})); err != nil {
		return err
	}
	m := c.addMachine(id)
	m.opts.MembershipPolicy, m.opts.RaftAddr = lead.opts.MembershipPolicy, addr
	m.opts.Join = &datadir.JoinInfo{ClusterID: lead.ClusterID(), Members: lead.Status().Members, Instance: 100 + id}
	c.open(m)
	c.tick(20)
	return nil
}

func TestDeadMemberIsReplaced(t *testing.T) {
	c := newReplacingCluster(t)
	if err := c.addStandby(4, raftAddr(4)); err != nil {
		t.Fatal(err)
	}
	lead, victim := c.leader(), c.follower().opts.NodeID
	c.lost = func(p packet) bool { return p.from == victim && p.to == lead.opts.NodeID }
	c.tick(150)
	if v := c.view(lead, victim); v.Healthy || len(v.Liveness.HeardBy) != 2 || !c.view(lead, 4).Standby {
		t.Fatalf("wrong status for a member that only the leader cannot reach:\n%s", c)
	}
	c.kill(victim)
	c.now = c.now.Add(time.Hour) // all nodes were paused
	if c.tick(70); !c.view(lead, victim).Voter {
		t.Fatal("the member was replaced too early")
	}
	if c.tick(40); c.view(lead, victim).NodeID != 0 || !c.view(lead, 4).Voter || counterValue(t, lead, "scribe_members_replaced_total") != 1 {
		t.Fatalf("the member was not replaced:\n%s", c)
	}
}

func TestOnlySigningKeyHolderIsNotReplaced(t *testing.T) {
	c := newReplacingCluster(t)
	if err := c.addStandby(4, raftAddr(4)); err != nil {
		t.Fatal(err)
	}
	holder := c.leader().opts.NodeID
	c.kill(holder)
	c.tick(150)
	if v := c.view(c.leader(), holder); !v.Voter || !strings.Contains(v.Detail, "signing key") {
		t.Fatalf("%+v", v)
	}
	c.follower().signer.ReloadKeys(func([]*sign.Key) []*sign.Key { return c.member(holder).opts.Signing.Keys })
	c.until("the member is replaced once another has the signing key", func() bool { return c.view(c.leader(), holder).NodeID == 0 })
}

func TestWipedMachineReplacesItself(t *testing.T) {
	c := newReplacingCluster(t)
	victim := c.follower().opts.NodeID
	c.kill(victim)
	if c.tick(50); c.addStandby(4, raftAddr(victim)) == nil {
		t.Fatal("the replacement was admitted too early")
	}
	if c.tick(100); !strings.Contains(c.view(c.leader(), victim).Detail, "no standby has caught up") {
		t.Fatalf("wrong status without a standby:\n%s", c)
	}
	if err := c.addStandby(4, raftAddr(victim)); err != nil || !c.view(c.leader(), 4).Voter {
		t.Fatalf("%v\n%s", err, c)
	}
}
