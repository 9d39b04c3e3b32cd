package node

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
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
)

func TestThreeNodesForm(t *testing.T) {
	c := newCluster(t, 3, nil)
	c.mustWrite(c.leader(), "a", "1")
	for _, m := range c.nodes {
		c.mustWrite(m.node, "b", fmt.Sprint(m.id))
	}
	c.awaitEqualLedgers()
	for _, m := range c.nodes {
		if got, err := c.read(m.node, "b"); err != nil || got != "3" {
			t.Errorf("node %d reads %q, %v", m.id, got, err)
		}
		if st := m.node.Status(); !st.Ready || st.Fault != "" {
			t.Errorf("node %d is not ready: %+v", m.id, st)
		}
		select {
		case <-m.node.Ready():
		default:
			t.Errorf("the Ready channel of node %d is not closed", m.id)
		}
	}
	c.awaitIntroductions()
}

// awaitIntroductions waits until the membership records the instance and addresses of all members.
func (c *cluster) awaitIntroductions() {
	c.t.Helper()
	c.until("all members known", func() bool {
		for _, m := range c.nodes {
			if m.node == nil || m.node.health.removed.Load() {
				continue
			}
			for _, x := range m.node.status.Load().Members.Members {
				if peer := c.member(x.ID); peer.node != nil &&
					(x.Instance != peer.node.Instance() || x.HTTPAddr != httpAddr(x.ID) || x.RaftAddr != raftAddr(x.ID)) {
					return false
				}
			}
		}
		return true
	})
}

// join adds a new node through the given member. Unless it is a learner, join waits until it is a
// voter.
func (c *cluster) join(through *Node, id uint64, learner bool) *machine {
	c.t.Helper()
	m := c.addMachine(id)
	instance := uint64(identity.NewInstance(identity.SystemRand()))
	p := through.Driver().BeginJoin(nodeapi.JoinRequest{NodeID: id, Instance: instance, RaftAddr: raftAddr(id), HTTPAddr: httpAddr(id),
		Learner: learner}, c.now.Add(10*time.Second))
	if err := c.awaitChange(p); err != nil {
		c.t.Fatalf("join of node %d: %v", id, err)
	}
	m.opts.Join = &datadir.JoinInfo{ClusterID: through.ClusterID(), LedgerID: through.LedgerID(), Members: through.Status().Members,
		Instance: instance}
	c.open(m)
	c.until(fmt.Sprintf("node %d has joined", id), func() bool {
		for _, x := range c.leader().Status().Members {
			if x.NodeID == id {
				return x.Voter != learner && m.node.Status().Ready
			}
		}
		return false
	})
	return m
}

// TestNoPromotionBeforeResponse checks that a joining node does not become a voter before it has
// responded, however short the log is.
func TestNoPromotionBeforeResponse(t *testing.T) {
	c := newCluster(t, 3, nil)
	lead := c.leader()
	p := lead.Driver().BeginJoin(nodeapi.JoinRequest{NodeID: 4, Instance: 7, RaftAddr: raftAddr(4), HTTPAddr: httpAddr(4)}, c.now.Add(10*time.Second))
	if err := c.awaitChange(p); err != nil {
		t.Fatal(err)
	}
	c.tick(30)
	if got := voters(c.leader()); len(got) != 3 {
		t.Errorf("voters are %v although node 4 never responded", got)
	}
	if err := c.awaitChange(lead.Driver().BeginChange(membership.Promote, 4, c.now.Add(10*time.Second))); err == nil {
		t.Error("an explicit promotion succeeded")
	}
}

// TestLateLeave checks that a delayed duplicate of a removal does not remove the next member with
// the same ID.
func TestLateLeave(t *testing.T) {
	c := newCluster(t, 3, nil)
	lead, through := c.leader(), c.follower()
	c.awaitIntroductions()
	var gone uint64
	for _, m := range c.nodes {
		if m.node != lead && m.node != through {
			gone = m.id
		}
	}
	var late []byte
	c.edit = func(p packet) packet {
		if len(p.request) > 0 && requestKind(p.request[0]) == requestChange {
			late = slices.Clone(p.request)
		}
		return p
	}
	if err := c.awaitChange(through.Driver().BeginChange(membership.Leave, gone, c.now.Add(10*time.Second))); err != nil || late == nil {
		t.Fatal(err)
	}
	c.edit = nil
	p := lead.Driver().BeginJoin(nodeapi.JoinRequest{NodeID: gone, Instance: 7, RaftAddr: raftAddr(gone), HTTPAddr: httpAddr(gone)}, c.now.Add(10*time.Second))
	if err := c.awaitChange(p); err != nil {
		t.Fatal(err)
	}
	if err := lead.loop.router.handleRequest(through.opts.NodeID, late); err != nil {
		t.Fatal(err)
	}
	c.tick(30)
	if m, ok := lead.status.Load().Members.Get(gone); !ok || m.Instance != 7 {
		t.Errorf("node %d was removed again: %+v", gone, lead.status.Load().Members)
	}
}

func voters(n *Node) (ids []uint64) {
	for _, m := range n.Status().Members {
		if m.Voter {
			ids = append(ids, m.NodeID)
		}
	}
	return ids
}

// TestGrowAndShrink goes from three members to five and back, with writes between all steps.
func TestGrowAndShrink(t *testing.T) {
	c := newCluster(t, 3, nil)
	c.leader()
	var all []trackedWrite
	writes := func() {
		for _, m := range c.nodes {
			if m.node != nil && !m.node.health.removed.Load() {
				w := c.beginWrite(m.node, fmt.Sprintf("key-%d", len(all)))
				all = append(all, w)
			}
		}
	}
	writes()
	c.join(c.follower(), 4, false)
	writes()
	c.join(c.leader(), 5, false)
	writes()
	if got := voters(c.leader()); len(got) != 5 {
		t.Fatalf("voters %v", got)
	}
	for range 2 {
		lead := c.leader()
		p := c.follower().Driver().BeginChange(membership.Leave, lead.opts.NodeID, c.now.Add(10*time.Second))
		writes()
		if err := c.awaitChange(p); err != nil {
			t.Fatalf("remove the leader, node %d: %v\n%s", lead.opts.NodeID, err, c)
		}
		c.until("the removed node knows of its removal", func() bool { return strings.Contains(lead.Status().Fault, "removed") })
		writes()
	}
	for _, w := range all {
		c.awaitOutcome(w.p)
	}
	if got := voters(c.leader()); len(got) != 3 {
		t.Fatalf("voters %v", got)
	}
	acked, rejected, unknown := c.checkWrites(all)
	t.Logf("%d acknowledged, %d rejected, %d unknown", acked, rejected, unknown)
	c.tick(5)
	// the contacts let a node rebuild when the rest of its directory is lost
	for _, id := range voters(c.leader()) {
		got, err := identity.Read(c.member(id).fsys, "data")
		var others []uint64
		for _, m := range got.Contacts {
			others = append(others, m.NodeID)
		}
		if want := slices.DeleteFunc(voters(c.leader()), func(x uint64) bool { return x == id }); err != nil || !slices.Equal(others, want) {
			t.Errorf("node %d has contacts %v, want %v: %v", id, others, want, err)
		}
	}
}

// TestChangesAreIdempotent checks that a change that is already in effect succeeds, and that an
// impossible one fails with the right problem.
func TestChangesAreIdempotent(t *testing.T) {
	c := newCluster(t, 3, nil)
	lead := c.leader()
	c.join(lead, 4, true)
	deadline := c.now.Add(time.Minute)
	for _, through := range []*Node{c.leader(), c.follower()} {
		for _, x := range []struct {
			name string
			p    *PendingChange
			want nodeapi.Problem
		}{
			{"join again", through.Driver().BeginJoin(nodeapi.JoinRequest{NodeID: 4, RaftAddr: raftAddr(4), HTTPAddr: httpAddr(4)}, deadline), 0},
			{"join at a different address", through.Driver().BeginJoin(nodeapi.JoinRequest{NodeID: 4, RaftAddr: "other:1"}, deadline), nodeapi.Conflict},
			{"join at another member's address", through.Driver().BeginJoin(nodeapi.JoinRequest{NodeID: 9, RaftAddr: raftAddr(1)}, deadline), nodeapi.Conflict},
			{"join without an address", through.Driver().BeginJoin(nodeapi.JoinRequest{NodeID: 9}, deadline), nodeapi.Invalid},
			{"join as 0", through.Driver().BeginJoin(nodeapi.JoinRequest{RaftAddr: "x:1"}, deadline), nodeapi.Invalid},
			{"remove an unknown node", through.Driver().BeginChange(membership.Leave, 77, deadline), 0},
			{"promote an unknown node", through.Driver().BeginChange(membership.Promote, 77, deadline), nodeapi.Unknown},
			{"promote a voter", through.Driver().BeginChange(membership.Promote, 1, deadline), 0},
			{"transfer to an unknown node", through.Driver().BeginChange(membership.Transfer, 77, deadline), nodeapi.Unknown},
			{"transfer to a learner", through.Driver().BeginChange(membership.Transfer, 4, deadline), nodeapi.Conflict},
			{"transfer to the leader", through.Driver().BeginChange(membership.Transfer, lead.opts.NodeID, deadline), 0},
		} {
			err := c.awaitChange(x.p)
			var rejected *nodeapi.ChangeError
			if x.want == 0 && err != nil || x.want != 0 && (!errors.As(err, &rejected) || rejected.Problem != x.want) {
				t.Errorf("%s through node %d: %v, want problem %d", x.name, through.opts.NodeID, err, x.want)
			}
		}
	}
	if err := c.awaitChange(c.follower().Driver().BeginChange(membership.Promote, 4, deadline)); err != nil {
		t.Errorf("promote a learner: %v", err)
	}
	if got := voters(c.leader()); len(got) != 4 {
		t.Errorf("voters %v", got)
	}
}

func TestLastVoterStays(t *testing.T) {
	c := newCluster(t, 1, nil)
	n := c.leader()
	var rejected *nodeapi.ChangeError
	if err := c.awaitChange(n.Driver().BeginChange(membership.Leave, 1, c.now.Add(time.Second))); !errors.As(err, &rejected) || rejected.Problem != nodeapi.Conflict {
		t.Errorf("remove the last voter: %v", err)
	}
	if err := c.awaitChange(n.Driver().BeginChange(membership.Transfer, 0, c.now.Add(time.Second))); !errors.As(err, &rejected) || rejected.Problem != nodeapi.Conflict {
		t.Errorf("transfer from the only voter: %v", err)
	}
}

// TestTransfer transfers leadership to each node in turn, through each node. No write may fail as a
// result.
func TestTransfer(t *testing.T) {
	c := newCluster(t, 3, nil)
	c.leader()
	var all []trackedWrite
	for i, m := range c.nodes {
		through := c.nodes[(i+1)%3].node
		p := through.Driver().BeginChange(membership.Transfer, m.id, c.now.Add(10*time.Second))
		for j, x := range c.nodes {
			all = append(all, c.beginWrite(x.node, fmt.Sprintf("key-%d-%d", i, j)))
		}
		before := c.now
		if err := c.awaitChange(p); err != nil {
			t.Fatal(err)
		}
		if got := c.leader().opts.NodeID; got != m.id {
			t.Fatalf("node %d leads, want %d", got, m.id)
		}
		if took := c.now.Sub(before); took > 300*time.Millisecond {
			t.Errorf("the transfer took %v", took)
		}
	}
	for _, w := range all {
		if _, err := c.awaitOutcome(w.p); err != nil {
			t.Errorf("%s: %v", w.key, err)
		}
	}
	c.checkWrites(all)
}

// TestTransferToRequester checks that a transfer without a target moves leadership exactly once,
// even if the leader picks the node that forwarded the request.
func TestTransferToRequester(t *testing.T) {
	c := newCluster(t, 3, nil)
	chosen := 0
	for range 3 {
		for _, m := range c.nodes {
			before := c.leader().opts.NodeID
			if m.id == before {
				continue
			}
			if err := c.awaitChange(m.node.Driver().BeginChange(membership.Transfer, 0, c.now.Add(10*time.Second))); err != nil {
				t.Fatal(err)
			}
			c.tick(20)
			after := c.leader().opts.NodeID
			if after == before {
				t.Errorf("node %d is the leader again after a transfer through node %d", after, m.id)
			}
			if after == m.id {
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
	c := newCluster(t, 3, nil)
	c.leader()
	c.awaitIntroductions()
	c.mustWrite(c.leader(), "a", "1")
	wiped := c.follower().opts.NodeID
	c.kill(wiped)
	m := c.member(wiped)
	m.fsys = vfs.NewMem()
	notified := false
	c.lost = func(p packet) bool {
		notified = notified || p.to == wiped && len(p.request) > 0 && requestKind(p.request[0]) == requestRejection
		return false
	}
	if err := c.tryOpen(m); !errors.As(err, new(*identity.RefusedError)) {
		t.Fatalf("Open returned %v, want a RefusedError", err)
	}
	m.opts.Seed = 0
	writeAgreement(t, m.fsys, m.opts)
	record, err := bootstrap.ReadRecord(m.fsys, m.opts.Dir)
	if err != nil {
		t.Fatal(err)
	}
	record.Instance++
	if err := bootstrap.WriteRecord(m.fsys, m.opts.Dir, bootstrap.NewPlan(m.opts.Initial, merkle.Hash{}), record.State); err != nil {
		t.Fatal(err)
	}
	c.open(m)
	c.kill(wiped) // without a bootstrap record, as in older versions, only its peers can detect the problem
	if err := m.fsys.Remove(path.Join(m.opts.Dir, bootstrap.RecordName)); err != nil {
		t.Fatal(err)
	}
	c.restart(wiped)
	c.tick(60)
	if st := m.node.Status(); st.Ready || st.TreeSize > 0 || !strings.Contains(st.Fault, "join it again") {
		t.Fatalf("the wiped node was accepted: %+v", st)
	}
	if !notified {
		t.Error("the wiped node received no rejection")
	}
	c.lost = nil
	if lead := c.leaderOf(1 + wiped%3); lead == nil || lead.opts.NodeID == wiped {
		t.Fatal("the wiped node disrupted the cluster")
	}
	// Remove the node and join it again with another empty disk.
	other := c.node(1 + wiped%3)
	if err := c.awaitChange(other.Driver().BeginChange(membership.Leave, wiped, c.now.Add(10*time.Second))); err != nil {
		t.Fatal(err)
	}
	m.node = nil
	p := other.Driver().BeginJoin(nodeapi.JoinRequest{NodeID: wiped, RaftAddr: raftAddr(wiped), HTTPAddr: httpAddr(wiped)}, c.now.Add(10*time.Second))
	if err := c.awaitChange(p); err != nil {
		t.Fatal(err)
	}
	m.fsys, m.opts.Initial = vfs.NewMem(), nil
	m.opts.Join = &datadir.JoinInfo{ClusterID: other.ClusterID(), Members: other.Status().Members}
	c.open(m)
	c.until("the node is a voter again", func() bool { return len(voters(c.leader())) == 3 && m.node.Status().Ready })
	c.awaitEqualLedgers()
}

// leaderOf returns the leader that node id follows.
func (c *cluster) leaderOf(id uint64) *Node {
	st := c.node(id).raft.core.SoftState()
	if st.Leader == 0 {
		return nil
	}
	return c.node(st.Leader)
}

// TestRemovedNodeDoesNotDisrupt checks that a node that was down when it was removed causes no
// election when it returns.
func TestRemovedNodeDoesNotDisrupt(t *testing.T) {
	c := newCluster(t, 3, nil)
	c.leader()
	c.awaitIntroductions()
	gone := c.follower().opts.NodeID
	c.kill(gone)
	lead := c.leader()
	if err := c.awaitChange(lead.Driver().BeginChange(membership.Leave, gone, c.now.Add(10*time.Second))); err != nil {
		t.Fatal(err)
	}
	c.tick(30)
	term := lead.raft.core.SoftState().Term
	c.restart(gone)
	c.tick(100)
	if now := lead.raft.core.SoftState(); now.Term != term || now.Role != raft.Leader {
		t.Errorf("the removed node caused an election: term was %d, now %+v", term, now)
	}
	if st := c.node(gone).Status(); st.Ready {
		t.Errorf("the removed node is ready: %+v", st)
	}
	c.mustWrite(lead, "key", "value")
}

// TestFullLeaderTransfersLeadership checks that a node with space replaces a leader whose disk is
// full, which would reject every write.
func TestFullLeaderTransfersLeadership(t *testing.T) {
	c := newCluster(t, 3, nil)
	full := c.leader()
	c.mustWrite(full, "before", "")
	disk := c.member(full.opts.NodeID).fsys
	disk.SetLimit(disk.Used() + 1<<10)
	var all []trackedWrite
	for i := 0; c.leader() == full; i++ {
		if i == 300 {
			t.Fatalf("a leader without space did not transfer leadership\n%s", c)
		}
		key := fmt.Sprintf("key-%03d", i)
		all = append(all, trackedWrite{key, full.Driver().Begin(put(key, strings.Repeat("x", 2000)), c.now.Add(5*time.Second))})
		c.tick(1)
	}
	c.mustWrite(c.leader(), "after", "")
	disk.SetLimit(0)
	for _, w := range all {
		c.awaitOutcome(w.p)
	}
	c.checkWrites(all)
}

// TestAdmit checks that a node admits every peer that it does not know to be removed, because it
// may be unaware of a replacement.
func TestAdmit(t *testing.T) {
	c := newCluster(t, 3, nil)
	c.leader()
	c.awaitIntroductions()
	away := c.follower()
	lead := c.leader()
	out := 6 - away.opts.NodeID - lead.opts.NodeID
	before := c.node(out).Instance()
	if away.Admit(out, before) != nil || away.Admit(out, before+1) != nil {
		t.Error("a peer that was not removed was rejected")
	}
	if err := c.awaitChange(lead.Driver().BeginChange(membership.Leave, out, c.now.Add(10*time.Second))); err != nil {
		t.Fatal(err)
	}
	c.tick(5)
	if away.Admit(out, before) == nil || away.Admit(out, before+1) != nil {
		t.Error("the removed instance must be rejected and a new instance admitted")
	}
	p := lead.Driver().BeginJoin(nodeapi.JoinRequest{NodeID: out, Instance: before, RaftAddr: raftAddr(out)}, c.now.Add(10*time.Second))
	if err := c.awaitChange(p); err == nil {
		t.Error("a removed instance joined again")
	}
	p = lead.Driver().BeginJoin(nodeapi.JoinRequest{NodeID: out, Instance: before + 1, RaftAddr: raftAddr(out)}, c.now.Add(10*time.Second))
	if err := c.awaitChange(p); err != nil {
		t.Fatal(err)
	}
	if m, _ := lead.status.Load().Members.Get(out); m.Instance != before+1 {
		t.Errorf("recorded instance is %x, want %x", m.Instance, before+1)
	}
	if away.Admit(out, before) == nil {
		t.Error("the removed instance was admitted after its replacement joined")
	}
}
