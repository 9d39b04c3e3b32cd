package node_test

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
	"github.com/scribe-ledger/scribe/internal/cluster/datadir"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
)

func TestThreeNodesForm(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	c.MustWrite(c.Leader(), "a", "1")
	for _, m := range c.Machines {
		c.MustWrite(m.Node, "b", fmt.Sprint(m.ID))
	}
	c.AwaitEqualLedgers()
	for _, m := range c.Machines {
		if got, err := c.Read(m.Node, "b"); err != nil || got != "3" {
			t.Errorf("node %d reads %q, %v", m.ID, got, err)
		}
		if st := m.Node.Status(); !st.Ready || st.Fault != "" {
			t.Errorf("node %d is not ready: %+v", m.ID, st)
		}
		select {
		case <-m.Node.Ready():
		default:
			t.Errorf("the Ready channel of node %d is not closed", m.ID)
		}
	}
	awaitIntroductions(c)
}

// awaitIntroductions waits until the membership records the instance and addresses of all members.
func awaitIntroductions(c *nodetest.Cluster) {
	c.T.Helper()
	c.Until("all members known", func() bool {
		for _, m := range c.Machines {
			if m.Node == nil || m.Node.Driver().IsRemoved() {
				continue
			}
			for _, x := range m.Node.RaftStatus().Members.Members {
				if peer := c.Member(x.ID); peer.Node != nil &&
					(x.Instance != peer.Node.Instance() || x.HTTPAddr != nodetest.HTTPAddr(x.ID) || x.RaftAddr != nodetest.RaftAddr(x.ID)) {
					return false
				}
			}
		}
		return true
	})
}

// TestNoPromotionBeforeResponse checks that a joining node does not become a voter before it has
// responded, however short the log is.
func TestNoPromotionBeforeResponse(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	lead := c.Leader()
	p := lead.Driver().BeginJoin(nodeapi.JoinRequest{NodeID: 4, Instance: 7, RaftAddr: nodetest.RaftAddr(4),
		HTTPAddr: nodetest.HTTPAddr(4)}, c.Now.Add(10*time.Second))
	if err := c.AwaitChange(p); err != nil {
		t.Fatal(err)
	}
	c.Tick(30)
	if got := voters(c.Leader()); len(got) != 3 {
		t.Errorf("voters are %v although node 4 never responded", got)
	}
	if err := c.AwaitChange(lead.Driver().BeginChange(membership.Promote, 4, c.Now.Add(10*time.Second))); err == nil {
		t.Error("an explicit promotion succeeded")
	}
}

// TestLateLeave checks that a delayed duplicate of a removal does not remove the next member with
// the same ID.
func TestLateLeave(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	lead, through := c.Leader(), c.Follower()
	awaitIntroductions(c)
	var gone uint64
	for _, m := range c.Machines {
		if m.Node != lead && m.Node != through {
			gone = m.ID
		}
	}
	var late []byte
	c.Edit = func(p nodetest.Packet) nodetest.Packet {
		if len(p.Request) > 0 && node.RequestKind(p.Request[0]) == node.RequestChange {
			late = slices.Clone(p.Request)
		}
		return p
	}
	if err := c.AwaitChange(through.Driver().BeginChange(membership.Leave, gone, c.Now.Add(10*time.Second))); err != nil || late == nil {
		t.Fatal(err)
	}
	c.Edit = nil
	p := lead.Driver().BeginJoin(nodeapi.JoinRequest{NodeID: gone, Instance: 7, RaftAddr: nodetest.RaftAddr(gone),
		HTTPAddr: nodetest.HTTPAddr(gone)}, c.Now.Add(10*time.Second))
	if err := c.AwaitChange(p); err != nil {
		t.Fatal(err)
	}
	if err := lead.HandleRequest(through.ID(), late); err != nil {
		t.Fatal(err)
	}
	c.Tick(30)
	if m, ok := lead.RaftStatus().Members.Get(gone); !ok || m.Instance != 7 {
		t.Errorf("node %d was removed again: %+v", gone, lead.RaftStatus().Members)
	}
}

func voters(n *node.Node) (ids []uint64) {
	for _, m := range n.Status().Members {
		if m.Voter {
			ids = append(ids, m.NodeID)
		}
	}
	return ids
}

// TestGrowAndShrink goes from three members to five and back, with writes between all steps.
func TestGrowAndShrink(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	c.Leader()
	var all []trackedWrite
	writes := func() {
		for _, m := range c.Machines {
			if m.Node != nil && !m.Node.Driver().IsRemoved() {
				w := beginWrite(c, m.Node, fmt.Sprintf("key-%d", len(all)))
				all = append(all, w)
			}
		}
	}
	writes()
	c.Join(c.Follower(), 4, false)
	writes()
	c.Join(c.Leader(), 5, false)
	writes()
	if got := voters(c.Leader()); len(got) != 5 {
		t.Fatalf("voters %v", got)
	}
	for range 2 {
		lead := c.Leader()
		p := c.Follower().Driver().BeginChange(membership.Leave, lead.ID(), c.Now.Add(10*time.Second))
		writes()
		if err := c.AwaitChange(p); err != nil {
			t.Fatalf("remove the leader, node %d: %v\n%s", lead.ID(), err, c)
		}
		c.Until("the removed node knows of its removal", func() bool { return strings.Contains(lead.Status().Fault, "removed") })
		writes()
	}
	for _, w := range all {
		c.AwaitOutcome(w.p)
	}
	if got := voters(c.Leader()); len(got) != 3 {
		t.Fatalf("voters %v", got)
	}
	acked, rejected, unknown := checkWrites(c, all)
	t.Logf("%d acknowledged, %d rejected, %d unknown", acked, rejected, unknown)
	c.Tick(5)
	// the contacts let a node rebuild when the rest of its directory is lost
	for _, id := range voters(c.Leader()) {
		got, err := identity.Read(c.Member(id).FS, "data")
		var others []uint64
		for _, m := range got.Contacts {
			others = append(others, m.NodeID)
		}
		if want := slices.DeleteFunc(voters(c.Leader()), func(x uint64) bool { return x == id }); err != nil || !slices.Equal(others, want) {
			t.Errorf("node %d has contacts %v, want %v: %v", id, others, want, err)
		}
	}
}

// TestChangesAreIdempotent checks that a change that is already in effect succeeds, and that an
// impossible one fails with the right problem.
func TestChangesAreIdempotent(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	lead := c.Leader()
	c.Join(lead, 4, true)
	deadline := c.Now.Add(time.Minute)
	for _, through := range []*node.Node{c.Leader(), c.Follower()} {
		for _, x := range []struct {
			name string
			p    *node.PendingChange
			want nodeapi.Problem
		}{
			{"join again", through.Driver().BeginJoin(nodeapi.JoinRequest{NodeID: 4, RaftAddr: nodetest.RaftAddr(4),
				HTTPAddr: nodetest.HTTPAddr(4)}, deadline), 0},
			{"join at a different address", through.Driver().BeginJoin(nodeapi.JoinRequest{NodeID: 4, RaftAddr: "other:1"}, deadline), nodeapi.Conflict},
			{"join at another member's address", through.Driver().BeginJoin(nodeapi.JoinRequest{NodeID: 9,
				RaftAddr: nodetest.RaftAddr(1)}, deadline), nodeapi.Conflict},
			{"join without an address", through.Driver().BeginJoin(nodeapi.JoinRequest{NodeID: 9}, deadline), nodeapi.Invalid},
			{"join as 0", through.Driver().BeginJoin(nodeapi.JoinRequest{RaftAddr: "x:1"}, deadline), nodeapi.Invalid},
			{"remove an unknown node", through.Driver().BeginChange(membership.Leave, 77, deadline), 0},
			{"promote an unknown node", through.Driver().BeginChange(membership.Promote, 77, deadline), nodeapi.Unknown},
			{"promote a voter", through.Driver().BeginChange(membership.Promote, 1, deadline), 0},
			{"transfer to an unknown node", through.Driver().BeginChange(membership.Transfer, 77, deadline), nodeapi.Unknown},
			{"transfer to a learner", through.Driver().BeginChange(membership.Transfer, 4, deadline), nodeapi.Conflict},
			{"transfer to the leader", through.Driver().BeginChange(membership.Transfer, lead.ID(), deadline), 0},
		} {
			err := c.AwaitChange(x.p)
			var rejected *nodeapi.ChangeError
			if x.want == 0 && err != nil || x.want != 0 && (!errors.As(err, &rejected) || rejected.Problem != x.want) {
				t.Errorf("%s through node %d: %v, want problem %d", x.name, through.ID(), err, x.want)
			}
		}
	}
	if err := c.AwaitChange(c.Follower().Driver().BeginChange(membership.Promote, 4, deadline)); err != nil {
		t.Errorf("promote a learner: %v", err)
	}
	if got := voters(c.Leader()); len(got) != 4 {
		t.Errorf("voters %v", got)
	}
}

func TestLastVoterStays(t *testing.T) {
	c := nodetest.NewCluster(t, 1, nil)
	n := c.Leader()
	var rejected *nodeapi.ChangeError
	if err := c.AwaitChange(n.Driver().BeginChange(membership.Leave, 1, c.Now.Add(time.Second))); !errors.As(err, &rejected) ||
		rejected.Problem != nodeapi.Conflict {
		t.Errorf("remove the last voter: %v", err)
	}
	if err := c.AwaitChange(n.Driver().BeginChange(membership.Transfer, 0, c.Now.Add(time.Second))); !errors.As(err, &rejected) ||
		rejected.Problem != nodeapi.Conflict {
		t.Errorf("transfer from the only voter: %v", err)
	}
}

// TestTransfer transfers leadership to each node in turn, through each node. No write may fail as a
// result.
func TestTransfer(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	c.Leader()
	var all []trackedWrite
	for i, m := range c.Machines {
		through := c.Machines[(i+1)%3].Node
		p := through.Driver().BeginChange(membership.Transfer, m.ID, c.Now.Add(10*time.Second))
		for j, x := range c.Machines {
			all = append(all, beginWrite(c, x.Node, fmt.Sprintf("key-%d-%d", i, j)))
		}
		before := c.Now
		if err := c.AwaitChange(p); err != nil {
			t.Fatal(err)
		}
		if got := c.Leader().ID(); got != m.ID {
			t.Fatalf("node %d leads, want %d", got, m.ID)
		}
		if took := c.Now.Sub(before); took > 300*time.Millisecond {
			t.Errorf("the transfer took %v", took)
		}
	}
	for _, w := range all {
		if _, err := c.AwaitOutcome(w.p); err != nil {
			t.Errorf("%s: %v", w.key, err)
		}
	}
	checkWrites(c, all)
}

// TestTransferToRequester checks that a transfer without a target moves leadership exactly once,
// even if the leader picks the node that forwarded the request.
func TestTransferToRequester(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	chosen := 0
	for range 3 {
		for _, m := range c.Machines {
			before := c.Leader().ID()
			if m.ID == before {
				continue
			}
			if err := c.AwaitChange(m.Node.Driver().BeginChange(membership.Transfer, 0, c.Now.Add(10*time.Second))); err != nil {
				t.Fatal(err)
			}
			c.Tick(20)
			after := c.Leader().ID()
			if after == before {
				t.Errorf("node %d is the leader again after a transfer through node %d", after, m.ID)
			}
			if after == m.ID {
				chosen++
			}
		}
	}
	if chosen == 0 {
		t.Error("no leader picked the requesting node")
	}
}

// TestWipedInitialMember covers an initial member that returns with an empty disk and has lost its
// votes and entries. It must not bootstrap again. If it is forced to, it must be rejected until it
// is removed and joins again.
func TestWipedInitialMember(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	c.Leader()
	awaitIntroductions(c)
	c.MustWrite(c.Leader(), "a", "1")
	wiped := c.Follower().ID()
	c.Kill(wiped)
	m := c.Member(wiped)
	m.FS = vfs.NewMem()
	notified := false
	c.Lost = func(p nodetest.Packet) bool {
		notified = notified || p.To == wiped && len(p.Request) > 0 && node.RequestKind(p.Request[0]) == node.RequestRejection
		return false
	}
	if err := c.TryOpen(m); !errors.As(err, new(*identity.RefusedError)) {
		t.Fatalf("Open returned %v, want a RefusedError", err)
	}
	m.Options.Seed = 0
	nodetest.WriteAgreement(t, m.FS, m.Options)
	record, err := bootstrap.ReadRecord(m.FS, m.Options.Dir)
	if err != nil {
		t.Fatal(err)
	}
	record.Instance++
	if err := bootstrap.WriteRecord(m.FS, m.Options.Dir, bootstrap.NewPlan(m.Options.Initial, merkle.Hash{}), record.State); err != nil {
		t.Fatal(err)
	}
	c.Open(m)
	c.Kill(wiped) // without a bootstrap record, as in older versions, only its peers can detect the problem
	if err := m.FS.Remove(path.Join(m.Options.Dir, bootstrap.RecordName)); err != nil {
		t.Fatal(err)
	}
	c.Restart(wiped)
	c.Tick(60)
	if st := m.Node.Status(); st.Ready || st.TreeSize > 0 || !strings.Contains(st.Fault, "join it again") {
		t.Fatalf("the wiped node was accepted: %+v", st)
	}
	if !notified {
		t.Error("the wiped node received no rejection")
	}
	c.Lost = nil
	if lead := leaderOf(c, 1+wiped%3); lead == nil || lead.ID() == wiped {
		t.Fatal("the wiped node disrupted the cluster")
	}
	// Remove the node and join it again with another empty disk.
	other := c.Node(1 + wiped%3)
	if err := c.AwaitChange(other.Driver().BeginChange(membership.Leave, wiped, c.Now.Add(10*time.Second))); err != nil {
		t.Fatal(err)
	}
	m.Node = nil
	p := other.Driver().BeginJoin(nodeapi.JoinRequest{NodeID: wiped, RaftAddr: nodetest.RaftAddr(wiped),
		HTTPAddr: nodetest.HTTPAddr(wiped)}, c.Now.Add(10*time.Second))
	if err := c.AwaitChange(p); err != nil {
		t.Fatal(err)
	}
	m.FS, m.Options.Initial = vfs.NewMem(), nil
	m.Options.Join = &datadir.JoinInfo{ClusterID: other.ClusterID(), Members: other.Status().Members}
	c.Open(m)
	c.Until("the node is a voter again", func() bool { return len(voters(c.Leader())) == 3 && m.Node.Status().Ready })
	c.AwaitEqualLedgers()
}

// leaderOf returns the leader that node id follows.
func leaderOf(c *nodetest.Cluster, id uint64) *node.Node {
	st := c.Node(id).Core().SoftState()
	if st.Leader == 0 {
		return nil
	}
	return c.Node(st.Leader)
}

// TestRemovedNodeDoesNotDisrupt checks that a node that was down when it was removed causes no
// election when it returns.
func TestRemovedNodeDoesNotDisrupt(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	c.Leader()
	awaitIntroductions(c)
	gone := c.Follower().ID()
	c.Kill(gone)
	lead := c.Leader()
	if err := c.AwaitChange(lead.Driver().BeginChange(membership.Leave, gone, c.Now.Add(10*time.Second))); err != nil {
		t.Fatal(err)
	}
	c.Tick(30)
	term := lead.Core().SoftState().Term
	c.Restart(gone)
	c.Tick(100)
	if now := lead.Core().SoftState(); now.Term != term || now.Role != raft.Leader {
		t.Errorf("the removed node caused an election: term was %d, now %+v", term, now)
	}
	if st := c.Node(gone).Status(); st.Ready {
		t.Errorf("the removed node is ready: %+v", st)
	}
	c.MustWrite(lead, "key", "value")
}

// TestFullLeaderTransfersLeadership checks that a node with space replaces a leader whose disk is
// full, which would reject every write.
func TestFullLeaderTransfersLeadership(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	full := c.Leader()
	c.MustWrite(full, "before", "")
	disk := c.Member(full.ID()).FS
	disk.SetLimit(disk.Used() + 1<<10)
	var all []trackedWrite
	for i := 0; c.Leader() == full; i++ {
		if i == 300 {
			t.Fatalf("a leader without space did not transfer leadership\n%s", c)
		}
		key := fmt.Sprintf("key-%03d", i)
		all = append(all, trackedWrite{key, full.Driver().Begin(nodetest.Put(key, strings.Repeat("x", 2000)), c.Now.Add(5*time.Second))})
		c.Tick(1)
	}
	c.MustWrite(c.Leader(), "after", "")
	disk.SetLimit(0)
	for _, w := range all {
		c.AwaitOutcome(w.p)
	}
	checkWrites(c, all)
}

// TestAdmit checks that a node admits every peer that it does not know to be removed, because it
// may be unaware of a replacement.
func TestAdmit(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	c.Leader()
	awaitIntroductions(c)
	away := c.Follower()
	lead := c.Leader()
	out := 6 - away.ID() - lead.ID()
	before := c.Node(out).Instance()
	if away.Admit(out, before) != nil || away.Admit(out, before+1) != nil {
		t.Error("a peer that was not removed was rejected")
	}
	if err := c.AwaitChange(lead.Driver().BeginChange(membership.Leave, out, c.Now.Add(10*time.Second))); err != nil {
		t.Fatal(err)
	}
	c.Tick(5)
	if away.Admit(out, before) == nil || away.Admit(out, before+1) != nil {
		t.Error("the removed instance must be rejected and a new instance admitted")
	}
	p := lead.Driver().BeginJoin(nodeapi.JoinRequest{NodeID: out, Instance: before, RaftAddr: nodetest.RaftAddr(out)},
		c.Now.Add(10*time.Second))
	if err := c.AwaitChange(p); err == nil {
		t.Error("a removed instance joined again")
	}
	p = lead.Driver().BeginJoin(nodeapi.JoinRequest{NodeID: out, Instance: before + 1, RaftAddr: nodetest.RaftAddr(out)},
		c.Now.Add(10*time.Second))
	if err := c.AwaitChange(p); err != nil {
		t.Fatal(err)
	}
	if m, _ := lead.RaftStatus().Members.Get(out); m.Instance != before+1 {
		t.Errorf("recorded instance is %x, want %x", m.Instance, before+1)
	}
	if away.Admit(out, before) == nil {
		t.Error("the removed instance was admitted after its replacement joined")
	}
}
