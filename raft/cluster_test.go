package raft

import (
	"errors"
	"fmt"
	"slices"

	"pgregory.net/rapid"
)

// clusterModel simulates a cluster with message loss, duplication, delay and reordering, slow
// disks, crashes, snapshots, membership changes and a node that loses its data. Nodes that are not
// initial members start out waiting to join. A removed node's ID is reused by a new machine while
// the old one is still running, and messages may reach either. The invariants are in
// cluster_check_test.go.
type clusterModel struct {
	nodes    []*testNode // element i is node i+1, followed by machines whose IDs were reused
	net      []Message
	next     int // next command number
	wiped    *testNode
	drawn    uint64                  // number of instances created after startup
	reliable bool                    // deliver every message to its intended recipient
	regions  [clusterSize + 1]string // by id
	history
}

// clusterSize is the number of nodes, including non-members.
const clusterSize = 6

func newClusterModel(t *rapid.T, initialMembers int, regions bool) *clusterModel {
	m := &clusterModel{history: newHistory()}
	m.initialVoters = initialMembers
	var members []Member
	for id := uint64(1); id <= clusterSize; id++ {
		switch {
		case regions && id > uint64(initialMembers):
			m.regions[id] = "us"
			members = append(members, Member{ID: id, Instance: id, Role: Learner, Region: "us"})
		case regions:
			m.regions[id] = rapid.SampledFrom([]string{"eu", "eu", "us", ""}).Draw(t, "region")
			fallthrough
		case id <= uint64(initialMembers):
			members = append(members, Member{ID: id, Instance: id, Role: Voter, Region: m.regions[id]})
		}
	}
	for id := uint64(1); id <= clusterSize; id++ {
		first := Membership{}
		if id <= uint64(initialMembers) {
			first.Members = members
		}
		m.nodes = append(m.nodes, m.newMachine(t, id, id, first))
	}
	return m
}

func (m *clusterModel) newMachine(t *rapid.T, id, instance uint64, first Membership) *testNode {
	n, err := newTestNode(Config{
		ID: id, ClusterID: testCluster, Instance: instance, Seed: instance, ElectionTicks: 4,
		MaxAppendBytes: 6, MaxCommittedBytes: 20, MaxInflightAppends: 3, MaxInflightBytes: 20, MaxPendingReads: 6,
	}, first)
	check(t, err)
	return m.watch(n)
}

// replaceMachine assigns a removed node's ID to a new machine.
func (m *clusterModel) replaceMachine(t *rapid.T, id uint64) *testNode {
	old := m.nodes[id-1]
	m.nodes = append(m.nodes, old)
	m.nodes[id-1] = m.newMachine(t, id, m.newInstance(id), Membership{})
	return m.nodes[id-1]
}

func (m *clusterModel) newInstance(id uint64) uint64 {
	m.drawn++
	return 100*m.drawn + id
}

func (m *clusterModel) watch(n *testNode) *testNode {
	n.delivered = m.checkApplied
	return n
}

func (m *clusterModel) pick(t *rapid.T) *testNode { return rapid.SampledFrom(m.nodes).Draw(t, "node") }

// pickLeader returns a random node that considers itself leader, or nil.
func (m *clusterModel) pickLeader(t *rapid.T) *testNode {
	var leaders []*testNode
	for _, n := range m.nodes {
		if n.core.role == Leader {
			leaders = append(leaders, n)
		}
	}
	if len(leaders) == 0 {
		return nil
	}
	return rapid.SampledFrom(leaders).Draw(t, "leader")
}

func (m *clusterModel) tick(t *rapid.T) {
	n := m.pick(t)
	check(t, n.core.Tick())
	m.observe(t, n)
}

// timeout expires the election timer of one node and the leader lease of some others.
func (m *clusterModel) timeout(t *rapid.T) {
	n := m.pick(t)
	for _, other := range m.nodes {
		if other != n && other.core.role != Leader && rapid.Bool().Draw(t, "lapsed") {
			other.core.elapsed = other.core.cfg.ElectionTicks
		}
	}
	if n.core.role != Leader {
		n.core.elapsed = 2 * n.core.cfg.ElectionTicks
	}
	check(t, n.core.Tick())
	m.observe(t, n)
}

func (m *clusterModel) campaign(t *rapid.T) {
	n := m.pick(t)
	if err := n.core.Campaign(); !errors.Is(err, ErrNotVoter) {
		check(t, err)
	}
	m.observe(t, n)
}

func (m *clusterModel) propose(t *rapid.T) {
	if n := m.pickLeader(t); n != nil {
		m.proposeTo(t, n)
	}
}

func (m *clusterModel) proposeTo(t *rapid.T, n *testNode) {
	_, err := n.core.Propose([][]byte{fmt.Appendf(nil, "%d", m.next)})
	m.next++
	if !errors.Is(err, ErrOverloaded) {
		check(t, err)
	}
	m.observe(t, n)
}

func (m *clusterModel) ready(t *rapid.T, n *testNode) {
	if n.core.HasReady() {
		rd, err := n.ready()
		check(t, err)
		m.net = append(m.net, rd.Messages...)
		m.checkReadStates(t, n, rd.ReadStates)
		m.observe(t, n)
	}
}

func (m *clusterModel) syncSome(t *rapid.T, n *testNode, k int) {
	if k > 0 {
		msgs, err := n.sync(k)
		check(t, err)
		m.net = append(m.net, msgs...)
		m.observe(t, n)
	}
}

func (m *clusterModel) sync(t *rapid.T) {
	n := m.pick(t)
	m.syncSome(t, n, rapid.IntRange(0, len(n.queue)).Draw(t, "readys"))
}

func (m *clusterModel) apply(t *rapid.T) {
	n := m.pick(t)
	check(t, n.apply(rapid.Uint64Range(n.applied, max(n.applied, n.lastDispatched())).Draw(t, "applied")))
}

// partitionAndElect isolates a subset of the nodes, expires their timers and lets their leader
// propose, so that logs diverge. Messages to the other nodes arrive later or never.
func (m *clusterModel) partitionAndElect(t *rapid.T) {
	among := rapid.UintRange(1, 1<<clusterSize-1).Draw(t, "among")
	m.electAmong(t, among, rapid.IntRange(2, 6).Draw(t, "rounds"))
}

// electAmong implements partitionAndElect for a subset, in which bit 0 stands for node 1.
func (m *clusterModel) electAmong(t *rapid.T, among uint, rounds int) {
	first := true
	for range rounds {
		for _, n := range m.nodes {
			if among&(1<<(n.cfg.ID-1)) == 0 {
				continue
			}
			if c := n.core; first && c.role != Leader {
				c.elapsed = 2 * c.cfg.ElectionTicks
				check(t, c.Tick())
				first = false
			} else if c.role != Leader && c.leader != 0 && among&(1<<(c.leader-1)) == 0 {
				c.elapsed = c.cfg.ElectionTicks
			} else if c.role == Leader {
				m.proposeTo(t, n)
			}
			m.runAmong(t, n, among)
		}
	}
}

// readAmong reads on a subset of the nodes, and delivers only their own messages. After a partition, the
// subset can be a deposed leader and its last followers, which must not confirm each other's reads.
func (m *clusterModel) readAmong(t *rapid.T, among uint) {
	for pass := range 3 {
		for _, n := range m.nodes {
			if among&(1<<(n.cfg.ID-1)) == 0 {
				continue
			}
			if pass == 0 {
				m.readOn(t, n)
			}
			m.runAmong(t, n, among)
		}
	}
}

// run performs all of a node's pending work and delivers its messages once, so that long runs make
// progress.
func (m *clusterModel) run(t *rapid.T, n *testNode) { m.runAmong(t, n, 1<<clusterSize-1) }

func (m *clusterModel) runAmong(t *rapid.T, n *testNode, among uint) {
	m.ready(t, n)
	m.syncSome(t, n, len(n.queue))
	check(t, n.apply(n.lastDispatched()))
	arriving := m.net
	m.net = nil
	for _, msg := range arriving {
		if msg.To == n.cfg.ID && among&(1<<(msg.From-1)) != 0 && (!m.reliable || n == m.nodes[msg.To-1]) {
			m.step(t, n, msg)
		} else {
			m.net = append(m.net, msg)
		}
	}
	m.ready(t, n)
	m.syncSome(t, n, len(n.queue))
}

func (m *clusterModel) round(t *rapid.T) {
	for _, n := range m.nodes {
		m.run(t, n)
	}
}

// tickAll ticks every node a few times on a healthy network, which relay selection requires.
func (m *clusterModel) tickAll(t *rapid.T) {
	for range rapid.IntRange(1, 4).Draw(t, "ticks") {
		for _, n := range m.nodes {
			check(t, n.core.Tick())
			m.observe(t, n)
		}
		m.round(t)
		m.round(t)
	}
}

// deliver delivers a random message and sometimes leaves a duplicate in the network.
func (m *clusterModel) deliver(t *rapid.T) {
	if len(m.net) == 0 {
		return
	}
	i := rapid.IntRange(0, len(m.net)-1).Draw(t, "message")
	msg := m.net[i]
	if !rapid.Bool().Draw(t, "again") {
		m.net = slices.Delete(m.net, i, i+1)
	}
	var to []*testNode
	for _, n := range m.nodes {
		if n.cfg.ID == msg.To {
			to = append(to, n)
		}
	}
	m.step(t, rapid.SampledFrom(to).Draw(t, "machine"), msg)
}

func (m *clusterModel) lose(t *rapid.T) {
	if len(m.net) > 0 {
		i := rapid.IntRange(0, len(m.net)-1).Draw(t, "message")
		m.net = slices.Delete(m.net, i, i+1)
	}
}

// cut drops all messages in flight to or from a node.
func (m *clusterModel) cut(t *rapid.T) {
	id := m.pick(t).cfg.ID
	m.net = slices.DeleteFunc(m.net, func(msg Message) bool { return msg.From == id || msg.To == id })
}

func (m *clusterModel) step(t *rapid.T, n *testNode, msg Message) {
	parsed, err := ParseMessage(AppendMessage(nil, msg)) // also exercises the codec
	check(t, err)
	if err := n.core.Step(parsed); !errors.Is(err, ErrRejected) {
		check(t, err)
	}
	check(t, n.observe())
	m.observe(t, n)
}

func (m *clusterModel) crash(t *rapid.T) {
	n := m.pick(t)
	m.forgetReads(n)
	check(t, n.crash(rapid.IntRange(0, len(n.queue)).Draw(t, "written")))
	m.observe(t, n)
}

// wipe erases a node's data, at most once per run so that a quorum survives. The node restarts from
// its bootstrap state.
func (m *clusterModel) wipe(t *rapid.T) {
	n := m.pick(t)
	if m.wiped != nil {
		return
	}
	m.forgetReads(n)
	founded := Membership{}
	if initialMembers := m.initialVoters; n.cfg.ID <= uint64(initialMembers) {
		for id := uint64(1); id <= uint64(initialMembers); id++ {
			founded.Members = append(founded.Members, Member{ID: id, Role: Voter})
		}
	}
	n.cfg.Instance = m.newInstance(n.cfg.ID)
	n.disk, n.snap = &testDisk{}, Snapshot{Members: founded}
	check(t, n.start())
	m.wiped = n
	m.forget(n)
}

func (m *clusterModel) read(t *rapid.T) { m.readOn(t, m.pick(t)) }

func (m *clusterModel) readOn(t *rapid.T, n *testNode) {
	m.reads++
	err := n.core.ReadIndex(m.reads)
	if errors.Is(err, ErrNotLeader) || errors.Is(err, ErrOverloaded) {
		return
	}
	check(t, err)
	m.pendingReads[m.reads] = pendingRead{node: n, least: uint64(len(m.committed))}
	m.observe(t, n)
}

func (m *clusterModel) transfer(t *rapid.T) {
	if n := m.pickLeader(t); n != nil {
		_ = n.core.Transfer(rapid.Uint64Range(0, clusterSize).Draw(t, "to")) // the target may not be a voter
		m.observe(t, n)
	}
}

// compact takes a snapshot and deletes some of the entries that it covers.
func (m *clusterModel) compact(t *rapid.T) {
	n := m.pick(t)
	if n.applied > n.snap.Index && n.core.log.start.Index == n.snap.Index {
		check(t, n.makeSnapshot(rapid.Uint64Range(n.snap.Index, n.applied).Draw(t, "snapshot")))
	}
	n.disk.compact(min(rapid.Uint64Range(0, n.snap.Index).Draw(t, "trimmed"), n.disk.LastIndex()))
}

// restore gives a node any other node's snapshot, even without an offer, as if the fetch had
// started long ago.
func (m *clusterModel) restore(t *rapid.T) {
	n, from := m.pick(t), m.pick(t)
	if from.snap.Index > 0 {
		check(t, errOf(n.core.Restore(from.snap)))
		m.observe(t, n)
	}
}

// change proposes a configuration with at least three voters and some learners. Some members are
// added by ID only, as an operator would, and introduce themselves later.
func (m *clusterModel) change(t *rapid.T) {
	n := m.pickLeader(t)
	if n == nil {
		return
	}
	var target Membership
	voters := 0
	for _, other := range m.nodes[:clusterSize] {
		role := rapid.SampledFrom([]MemberRole{Voter, Voter, Learner, Joining, 0}).Draw(t, "role")
		mb := Member{ID: other.cfg.ID, Instance: other.cfg.Instance, Role: role, Region: m.regions[other.cfg.ID]}
		if old, ok := n.core.members.Get(mb.ID); ok && old.Instance != 0 {
			mb.Instance = old.Instance
		} else if !ok && role != 0 {
			if n.core.isRemoved(mb.ID, mb.Instance) {
				mb.Instance = m.replaceMachine(t, mb.ID).cfg.Instance
			}
			if role != Voter && rapid.Bool().Draw(t, "by hand") {
				mb.Instance = 0
			}
		}
		if role == Voter {
			voters++
		}
		if role != 0 {
			target.Members = append(target.Members, mb)
		}
	}
	if voters >= 3 {
		m.proposeMembers(t, n, target)
	}
}

func (m *clusterModel) proposeMembers(t *rapid.T, n *testNode, target Membership) {
	before := n.core.Status()
	_, err := n.core.ProposeMembers(target)
	if n.core.fault != nil {
		t.Fatal(n.core.fault)
	}
	if err == nil {
		if own, _ := n.core.log.term(before.Commit); own != before.Term {
			t.Fatalf("leader %d changed the membership before committing an entry of term %d", before.ID, before.Term)
		}
		if before.MembersIndex > before.Commit {
			t.Fatalf("leader %d changes the members while entry %d is not committed", before.ID, before.MembersIndex)
		}
	}
	m.observe(t, n)
}

// heal runs the cluster on a healthy network and removes any wiped member. A leader must emerge,
// all members must converge on its log, and all pending reads must complete.
func (m *clusterModel) heal(t *rapid.T) {
	m.reliable = true
	for range 300 {
		for _, n := range m.nodes {
			check(t, n.core.Tick())
			m.observe(t, n)
		}
		for range 3 {
			m.round(t)
		}
		for _, n := range m.nodes {
			m.restoreOffer(t, n)
			m.dropWiped(t, n)
			m.introduce(t, n)
		}
		if m.hasConverged() {
			return
		}
	}
	for _, n := range m.nodes {
		t.Logf("%+v, instance %d", n.core.Status(), n.cfg.Instance)
	}
	t.Fatal("the cluster did not converge")
}

func (m *clusterModel) restoreOffer(t *rapid.T, n *testNode) {
	if n.offer == nil {
		return
	}
	// otherwise the sender was wiped in the meantime
	if snap := m.nodes[n.offer.From-1].snap; snap.Index >= n.offer.Snapshot.Index {
		check(t, errOf(n.core.Restore(snap)))
		m.observe(t, n)
	} else if n.offer.Relayed {
		return // the relay is still fetching it
	}
	n.offer = nil
}

// dropWiped makes a leader remove the wiped member.
func (m *clusterModel) dropWiped(t *rapid.T, n *testNode) {
	if m.wiped == nil || n.core.role != Leader {
		return
	}
	mb, ok := n.core.members.Get(m.wiped.cfg.ID)
	if !ok || mb.Instance == m.wiped.cfg.Instance || n.core.isChangePending() {
		return
	}
	var target Membership
	for _, other := range n.core.members.Members {
		if other.ID != mb.ID {
			target.Members = append(target.Members, other)
		}
	}
	m.proposeMembers(t, n, target)
}

// introduce makes a leader record the instances of members that were added by ID only.
func (m *clusterModel) introduce(t *rapid.T, n *testNode) {
	if n.core.role != Leader || n.core.isChangePending() {
		return
	}
	target := Membership{Members: slices.Clone(n.core.members.Members)}
	for i := range target.Members {
		if mb := &target.Members[i]; mb.Instance == 0 {
			mb.Instance = m.nodes[mb.ID-1].cfg.Instance
		}
	}
	if !slices.Equal(target.Members, n.core.members.Members) {
		m.proposeMembers(t, n, target)
	}
}

func (m *clusterModel) hasConverged() bool {
	if len(m.pendingReads) > 0 {
		return false
	}
	for _, n := range m.nodes[:clusterSize] {
		if n.core.role != Leader {
			continue
		}
		s := n.core.Status()
		for _, mb := range s.Members.Members {
			other := m.nodes[mb.ID-1]
			o := other.core.Status()
			if mb.Instance != other.cfg.Instance || o.Leader != s.ID || o.Applied != s.Last || o.Last != s.Last ||
				!o.Members.Equal(s.Members) {
				return false
			}
		}
		return !s.MembersPending && s.Applied == s.Last
	}
	return false
}
