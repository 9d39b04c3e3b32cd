package node

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/sign"
)

// upgraded has the nodes 1 to 9 tell that they run this program.
func (c *cluster) upgraded() {
	c.levels = make(map[uint64]uint16)
	for id := range uint64(9) {
		c.levels[id+1] = identity.Level
	}
}

// TestFreeIDs: nodes that ask at once, each through every member, get one id each.
func TestFreeIDs(t *testing.T) {
	c := newCluster(t, 3, nil)
	c.introduced()
	ask := func(n *Node, instance uint64) *PendingChange {
		return n.BeginJoin(nodeapi.JoinRequest{Instance: instance, RaftAddr: raftAddr(instance)}, time.Time{})
	}
	c.levels = map[uint64]uint16{c.leader().opts.NodeID: membership.Level - 1}
	if err := c.changed(ask(c.follower(), 100)); err == nil || !strings.Contains(err.Error(), "set node.id") {
		t.Fatalf("with an old leader: %v", err)
	}
	c.upgraded()
	var asked []*PendingChange
	for i := range 12 {
		asked = append(asked, ask(c.nodes[i%3].node, uint64(100+i%4)))
	}
	for _, p := range asked {
		err := c.changed(p)
		if m, _ := c.leader().Probe().Members.Get(p.change.IDIn(p.change.members)); err != nil || m.Instance != p.change.Instance {
			t.Errorf("instance %d is told the id of %+v, %v", p.change.Instance, m, err)
		}
	}
	if all := memberIDs(c.leader().Probe().Members.Members); !slices.Equal(all, []uint64{1, 2, 3, 4, 5, 6, 7}) {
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

// speaks fails unless the cluster stays at a level, which every directory names.
func (c *cluster) speaks(level uint16, state string) {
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
			t.Error("an older member is sent a report")
		}
		return false
	}
	confirm := func(through *Node, want string) {
		t.Helper()
		if err := c.changed(through.changeSubmitter.begin(newChange(membership.Confirm, 0), time.Time{})); !strings.Contains(fmt.Sprint(err), want) {
			t.Fatalf("%v, want %s", err, want)
		}
	}
	c.speaks(3, nodeapi.UpgradeRolling)
	confirm(c.leader(), "runs an older version")
	confirm(c.follower(), "the leader, node")
	c.upgraded()
	c.join(c.leader(), 4, true)
	c.speaks(3, nodeapi.UpgradeUnconfirmed)
	c.kill(4)
	c.tick(20)
	confirm(c.follower(), "scribe leave 4")
	c.restart(4)
	c.speaks(3, nodeapi.UpgradeUnconfirmed)
	for range 2 {
		confirm(c.follower(), "<nil>")
		c.speaks(identity.Level, nodeapi.UpgradeDone)
	}
}

// TestUpgradeFromLevel0: the levels that need no confirmation come by themselves, and the others where the policy says so.
func TestUpgradeFromLevel0(t *testing.T) {
	for _, auto := range []bool{false, true} {
		c := newCluster(t, 3, func(o *Options) { o.Roster.AutoConfirm = auto })
		c.speaks(0, nodeapi.UpgradeRolling)
		for _, m := range c.nodes {
			c.kill(m.id)
			c.restart(m.id)
		}
		if c.upgraded(); auto {
			c.speaks(identity.Level, nodeapi.UpgradeDone)
		} else {
			c.speaks(3, nodeapi.UpgradeUnconfirmed)
		}
	}
}

func TestRestoredLedgerSpeaksTheNewestLevel(t *testing.T) {
	_, store, published := newArchived(t)
	for _, size := range []int{1, 3} {
		c := newCluster(t, size, func(o *Options) {
			archived(store)(o)
			o.Restore = published
		})
		c.upgraded()
		c.speaks(identity.Level, nodeapi.UpgradeDone)
	}
}

func TestSilenceWithoutALeader(t *testing.T) {
	c := newSigningCluster(t, 5, func(o *Options) { o.Version = fmt.Sprint("v", o.NodeID) })
	c.tick(30)
	died := c.now
	for _, id := range []uint64{3, 4, 5, 1} {
		c.kill(id)
	}
	c.tick(100)
	c.restart(1) // it knows only what node 2 tells it
	c.tick(15)
	if l := c.view(c.node(1), 3).Liveness; l.State != nodeapi.Silent || died.Sub(l.LastHeard).Abs() > time.Second {
		t.Errorf("%+v, and it died at %v", l, died)
	}
	if v := c.view(c.node(1), 2); v.Liveness.State != nodeapi.Alive || v.Version != "v2" {
		t.Errorf("%+v", v)
	}
}

// replacing is three voters, of which only the leader has the ledger's key. They replace a member after 100 ticks.
func replacing(t *testing.T) *cluster {
	c := newSigningCluster(t, 3, func(o *Options) { o.Roster = membership.Policy{Voters: 3, ReplaceAfter: 10 * time.Second} })
	c.upgraded()
	c.signs()
	return c
}

// standBy starts a node that has asked for a free id.
func (c *cluster) standBy(id uint64, addr string) error {
	lead := c.leader()
	if err := c.changed(lead.BeginJoin(nodeapi.JoinRequest{Instance: 100 + id, RaftAddr: addr}, time.Time{})); err != nil {
		return err
	}
	m := c.add(id)
	m.opts.Roster, m.opts.RaftAddr = lead.opts.Roster, addr
	m.opts.Join = &JoinInfo{ClusterID: lead.ClusterID(), Members: lead.Status().Members, Instance: 100 + id}
	c.open(m)
	c.tick(20)
	return nil
}

func TestDeadMemberIsReplaced(t *testing.T) {
	c := replacing(t)
	if err := c.standBy(4, raftAddr(4)); err != nil {
		t.Fatal(err)
	}
	lead, victim := c.leader(), c.follower().opts.NodeID
	c.lost = func(p packet) bool { return p.from == victim && p.to == lead.opts.NodeID }
	c.tick(150)
	if v := c.view(lead, victim); v.Healthy || len(v.Liveness.HeardBy) != 2 || !c.view(lead, 4).Standby {
		t.Fatalf("a member that only the leader does not hear:\n%s", c)
	}
	c.kill(victim)
	c.now = c.now.Add(time.Hour) // all were paused
	if c.tick(70); !c.view(lead, victim).Voter {
		t.Fatal("it is replaced too early")
	}
	if c.tick(40); c.view(lead, victim).NodeID != 0 || !c.view(lead, 4).Voter || counted(t, lead, "scribe_members_replaced_total") != 1 {
		t.Fatalf("it is not replaced:\n%s", c)
	}
}

func TestOnlyHolderOfTheKeyStays(t *testing.T) {
	c := replacing(t)
	if err := c.standBy(4, raftAddr(4)); err != nil {
		t.Fatal(err)
	}
	holder := c.leader().opts.NodeID
	c.kill(holder)
	c.tick(150)
	if v := c.view(c.leader(), holder); !v.Voter || !strings.Contains(v.Detail, "signing key") {
		t.Fatalf("%+v", v)
	}
	c.follower().signer.Use(func([]*sign.Key) []*sign.Key { return c.member(holder).opts.Signing.Keys })
	c.until("it is replaced once another has the key", func() bool { return c.view(c.leader(), holder).NodeID == 0 })
}

func TestEmptiedMachineTakesItsPlace(t *testing.T) {
	c := replacing(t)
	victim := c.follower().opts.NodeID
	c.kill(victim)
	if c.tick(50); c.standBy(4, raftAddr(victim)) == nil {
		t.Fatal("it is let in too early")
	}
	if c.tick(100); !strings.Contains(c.view(c.leader(), victim).Detail, "stands by") {
		t.Fatalf("without a successor:\n%s", c)
	}
	if err := c.standBy(4, raftAddr(victim)); err != nil || !c.view(c.leader(), 4).Voter {
		t.Fatalf("%v\n%s", err, c)
	}
}
