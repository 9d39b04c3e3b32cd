package raft

import (
	"bytes"
	"fmt"
	"testing"

	"pgregory.net/rapid"
)

// soleModel tracks the state that a single-node cluster must preserve across restarts.
type soleModel struct {
	node         *testNode
	next         int               // next command number
	position     map[int]Position  // position of each proposed command
	committed    []Entry           // all entries ever dispatched as committed, starting at 1
	confirmed    int               // last index acknowledged to a client, across restarts
	reads        uint64            // number of read contexts issued
	pendingReads map[uint64]uint64 // pending reads, with the index acknowledged before each was issued
}

func (m *soleModel) deliver(n *testNode, e Entry) error {
	i := int(e.Index) - 1
	switch {
	case i > len(m.committed):
		return fmt.Errorf("entry %d was dispatched, but only %d are committed", e.Index, len(m.committed))
	case i == len(m.committed):
		m.committed = append(m.committed, e)
	case m.committed[i].Term != e.Term || !bytes.Equal(m.committed[i].Data, e.Data):
		return fmt.Errorf("entry %d was committed as %v but dispatched as %v", e.Index, m.committed[i], e)
	}
	return nil
}

// TestSoleVoterUnderAnySchedule runs proposals, reads, Readys, delayed syncs and applies, snapshots
// and crashes in random order. testNode checks that committed entries are ordered and durable, and
// that the commit index and term never decrease.
func TestSoleVoterUnderAnySchedule(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		members, err := NewMembership(Member{ID: 1, Role: Voter})
		check(t, err)
		cfg := Config{
			ID: 1, ClusterID: testCluster, Seed: rapid.Uint64().Draw(t, "seed"),
			MaxUncommittedBytes: 1000, MaxCommittedBytes: 10, MaxApplyingBytes: 600, MaxPendingReads: 8,
		}
		m := &soleModel{position: map[int]Position{}, pendingReads: map[uint64]uint64{}}
		m.node, err = newTestNode(cfg, members)
		check(t, err)
		m.node.delivered = m.deliver
		schedule(t, m.invariants, []action{
			{"tick", 2, func(t *rapid.T) { check(t, m.node.core.Tick()) }},
			{"propose", 4, m.propose},
			{"read", 2, m.read},
			{"ready", 6, m.ready},
			{"sync", 5, m.sync},
			{"apply", 3, m.apply},
			{"snapshot", 1, m.snapshot},
			{"crash", 1, m.crash},
		})
		m.finish(t)
	})
}

// An action is a possible next step, chosen in proportion to its weight.
type action struct {
	name   string
	weight int
	do     func(*rapid.T)
}

// schedule runs a long random sequence of actions and checks the invariants after each. rapid's
// Repeat produces sequences too short for a cluster to make progress.
func schedule(t *rapid.T, invariants func(*rapid.T), actions []action) {
	var bag []action
	for _, a := range actions {
		for range a.weight {
			bag = append(bag, a)
		}
	}
	// Without a minimum length, most sequences would be short. The simplest choice comes first, for
	// shrinking.
	least := rapid.SampledFrom([]int{0, 50, 200}).Draw(t, "steps at least")
	for i, k := range rapid.SliceOfN(rapid.IntRange(0, len(bag)-1), least, 250).Draw(t, "schedule") {
		t.Logf("step %d: %s", i, bag[k].name)
		bag[k].do(t)
		invariants(t)
	}
}

func check(t *rapid.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (m *soleModel) propose(t *rapid.T) {
	var cmds [][]byte
	for range rapid.IntRange(1, 4).Draw(t, "commands") {
		cmds = append(cmds, fmt.Appendf(nil, "%d", m.next+len(cmds)))
	}
	before := m.node.core.Status()
	p, err := m.node.core.Propose(cmds)
	switch {
	case before.Role != Leader:
		if err == nil {
			t.Fatalf("a %s took a proposal", before.Role)
		}
		return
	case err == ErrOverloaded:
		if before.TailBytes == 0 {
			t.Fatal("overloaded with nothing in memory")
		}
		return
	}
	check(t, err)
	if p.Index != before.Last+1 || p.Term != before.Term {
		t.Fatalf("placed at %v after entry %d in term %d", p, before.Last, before.Term)
	}
	for range cmds {
		m.position[m.next] = p
		p.Index++
		m.next++
	}
}

func (m *soleModel) read(t *rapid.T) {
	m.reads++
	before := m.node.core.Status()
	err := m.node.core.ReadIndex(m.reads)
	if (err == nil) && before.Role != Leader {
		t.Fatalf("a %s took a read", before.Role)
	}
	if err == nil {
		m.pendingReads[m.reads] = uint64(m.confirmed)
	}
}

func (m *soleModel) ready(t *rapid.T) {
	if !m.node.core.HasReady() {
		return
	}
	rd, err := m.node.ready()
	check(t, err)
	if rd.SoftState == nil && rd.HardState == nil && len(rd.Entries)+len(rd.Messages)+len(rd.AfterSync)+
		len(rd.Committed)+len(rd.ReadStates) == 0 {
		t.Fatal("HasReady promised work, and there is none")
	}
	for _, r := range rd.ReadStates {
		since, ok := m.pendingReads[r.Context]
		if !ok || (!r.Lost && r.Index < since) {
			t.Fatalf("read %d returned index %d, but %d was acknowledged before it (requested: %v)", r.Context, r.Index, since, ok)
		}
		delete(m.pendingReads, r.Context)
	}
	m.confirmed = max(m.confirmed, len(m.committed))
}

func (m *soleModel) sync(t *rapid.T) {
	if len(m.node.queue) == 0 {
		return
	}
	msgs, err := m.node.sync(rapid.IntRange(1, len(m.node.queue)).Draw(t, "readys"))
	check(t, err)
	if len(msgs) > 0 {
		t.Fatalf("a sole voter sends %v", msgs)
	}
}

func (m *soleModel) apply(t *rapid.T) {
	check(t, m.node.apply(rapid.Uint64Range(m.node.applied, m.node.lastDispatched()).Draw(t, "applied")))
}

func (m *soleModel) snapshot(t *rapid.T) {
	if m.node.applied > m.node.snap.Index {
		check(t, m.node.snapshot(rapid.Uint64Range(m.node.snap.Index+1, m.node.applied).Draw(t, "snapshot")))
	}
}

func (m *soleModel) crash(t *rapid.T) {
	check(t, m.node.crash(rapid.IntRange(0, len(m.node.queue)).Draw(t, "written")))
	clear(m.pendingReads) // pending reads are lost with the process
}

func (m *soleModel) invariants(t *rapid.T) {
	s := m.node.core.Status()
	if last := m.node.disk.LastIndex(); s.Role == Leader && s.Commit > last {
		t.Fatalf("committed through %d, and the only disk ends at %d", s.Commit, last)
	}
	if d := m.node.disk.hard; s.Role == Leader && (d.Term != s.Term || d.Vote != s.ID) {
		t.Fatalf("leads term %d, and the only vote on disk is for node %d in term %d", s.Term, d.Vote, d.Term)
	}
	if s.Durable > m.node.disk.LastIndex() {
		t.Fatalf("claims %d as durable, the disk ends at %d", s.Durable, m.node.disk.LastIndex())
	}
	if m.confirmed > int(m.node.disk.LastIndex()) {
		t.Fatalf("%d entries were acknowledged, the disk ends at %d", m.confirmed, m.node.disk.LastIndex())
	}
}

// finish runs the node until it is idle. Nothing may be stuck, and every command proposed since the
// last restart must be committed.
func (m *soleModel) finish(t *rapid.T) {
	n := m.node
	check(t, n.core.Tick())
	for round := 0; n.core.HasReady() || len(n.queue) > 0 || n.applied < n.lastDispatched(); round++ {
		if round > 10000 {
			t.Fatal("the node never became idle")
		}
		m.ready(t)
		if len(n.queue) > 0 {
			_, err := n.sync(len(n.queue))
			check(t, err)
		}
		check(t, n.apply(n.lastDispatched()))
	}
	if len(m.pendingReads) > 0 {
		t.Fatalf("reads never completed: %v", m.pendingReads)
	}
	s := n.core.Status()
	if s.Role != Leader || s.Commit != s.Last || s.Applied != s.Last || s.TailBytes != 0 {
		t.Fatalf("at rest: %+v", s)
	}
	for cmd, p := range m.position {
		e := Entry{}
		if p.Index <= uint64(len(m.committed)) {
			e = m.committed[p.Index-1]
		}
		// A different term at the index means that the command was lost in a crash.
		if e.Term == p.Term && string(e.Data) != fmt.Sprint(cmd) {
			t.Fatalf("command %d was placed at %v, where %q was decided", cmd, p, e.Data)
		}
		if e.Term != p.Term && p.Term == s.Term {
			t.Fatalf("command %d, proposed at %v since the last restart, was not committed", cmd, p)
		}
	}
}
