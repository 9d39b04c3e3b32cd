package raft

import (
	"fmt"
	"slices"
)

var testCluster = ClusterID{0xc1}

// testNode drives a Core with a manually stepped log writer and apply loop, and checks the Core's
// guarantees along the way.
type testNode struct {
	cfg   Config
	core  *Core
	disk  *testDisk
	snap  Snapshot
	queue []Ready // dispatched but not durable

	log       []Entry // committed entries after the snapshot, dispatched since the last restart
	applied   uint64  // last index reported as applied since the last restart
	commit    uint64  // last commit index observed since the last restart
	number    uint64  // number of the last Ready
	reads     []ReadState
	lastRole  SoftState
	maxTerm   uint64 // last term observed since the last restart
	offer     *Offer // latest offer, not yet restored
	starts    uint64
	delivered func(n *testNode, e Entry) error
}

func newTestNode(cfg Config, members Membership) (*testNode, error) {
	n := &testNode{cfg: cfg, disk: &testDisk{}, snap: Snapshot{Members: members}}
	return n, n.start()
}

// start creates a new Core from the durable state.
func (n *testNode) start() error {
	cfg := n.cfg
	cfg.Seed += n.starts << 32 // use a different seed after each restart
	n.starts++
	c, err := New(cfg, n.disk.hard, n.snap, n.disk)
	if err != nil {
		return err
	}
	n.core, n.queue, n.log, n.reads, n.offer = c, nil, nil, nil, nil
	n.applied, n.commit, n.number, n.maxTerm = n.snap.Index, 0, 0, 0
	n.lastRole = SoftState{Term: n.disk.hard.Term}
	return n.observe()
}

// observe checks that the term and commit index never decrease.
func (n *testNode) observe() error {
	s := n.core.Status()
	switch {
	case s.Term < n.maxTerm:
		return fmt.Errorf("node %d: term went from %d to %d", s.ID, n.maxTerm, s.Term)
	case s.Commit < n.commit:
		return fmt.Errorf("node %d: commit went from %d to %d", s.ID, n.commit, s.Commit)
	case s.Applied > s.Commit || s.Commit > s.Last || s.Durable > s.Last:
		return fmt.Errorf("node %d: out of order: %+v", s.ID, s)
	}
	n.maxTerm, n.commit = s.Term, s.Commit
	return nil
}

// ready takes one Ready, whose Messages may be sent immediately.
func (n *testNode) ready() (Ready, error) {
	rd, err := n.core.Ready()
	if err != nil {
		return rd, err
	}
	if rd.Number != n.number+1 {
		return rd, fmt.Errorf("node %d: ready %d after %d", n.cfg.ID, rd.Number, n.number)
	}
	n.number = rd.Number
	for _, e := range rd.Committed {
		if want := n.snap.Index + uint64(len(n.log)) + 1; e.Index != want {
			return rd, fmt.Errorf("node %d: dispatched entry %d as committed, want %d", n.cfg.ID, e.Index, want)
		}
		if !n.disk.holds(Position{Index: e.Index, Term: e.Term}) {
			return rd, fmt.Errorf("node %d: dispatched entry %d as committed before it was durable", n.cfg.ID, e.Index)
		}
		n.log = append(n.log, e)
		if n.delivered != nil {
			if err := n.delivered(n, e); err != nil {
				return rd, err
			}
		}
	}
	if rd.Offer != nil {
		n.offer = rd.Offer
	}
	n.reads = append(n.reads, rd.ReadStates...)
	if rd.SoftState != nil {
		n.lastRole = *rd.SoftState
	}
	n.queue = append(n.queue, rd)
	return rd, n.observe()
}

// sync persists the first k queued Readys, reports them together, and returns their AfterSync
// messages.
func (n *testNode) sync(k int) ([]Message, error) {
	var out []Message
	done := Progress{Persisted: n.queue[k-1].Number}
	for _, rd := range n.queue[:k] {
		if err := n.write(rd); err != nil {
			return nil, err
		}
		out = append(out, rd.AfterSync...)
		if rd.Install != nil {
			done.Applied = rd.Install.Index
			n.log, n.applied = nil, rd.Install.Index
		}
	}
	n.queue = slices.Clone(n.queue[k:])
	if err := n.core.Advance(done); err != nil {
		return nil, err
	}
	return out, n.observe()
}

// write atomically persists one Ready: the snapshot first, then the log.
func (n *testNode) write(rd Ready) error {
	if s := rd.Install; s != nil {
		if at := (Position{Index: s.Index, Term: s.Term}); rd.InstallKeepsLog && !n.disk.holds(at) {
			return fmt.Errorf("node %d: ready %d keeps a log without entry %d/%d", n.cfg.ID, rd.Number, s.Index, s.Term)
		} else if !rd.InstallKeepsLog {
			n.disk.reset(at)
		}
		n.snap = *s
	}
	if err := n.disk.write(rd.HardState, rd.Entries); err != nil {
		return fmt.Errorf("node %d: ready %d: %w", n.cfg.ID, rd.Number, err)
	}
	return nil
}

// crash restarts the node. The first k queued Readys reach the disk unreported, and the rest are
// lost.
func (n *testNode) crash(k int) error {
	for _, rd := range n.queue[:k] {
		if err := n.write(rd); err != nil {
			return err
		}
	}
	return n.start()
}

// apply reports everything up to index as applied.
func (n *testNode) apply(index uint64) error {
	n.applied = index
	if err := n.core.Advance(Progress{Applied: index}); err != nil {
		return err
	}
	return n.observe()
}

// lastDispatched returns the last index dispatched as committed.
func (n *testNode) lastDispatched() uint64 { return n.snap.Index + uint64(len(n.log)) }

// snapshot takes a snapshot at an applied index and deletes the entries that it covers.
func (n *testNode) snapshot(index uint64) error {
	err := n.makeSnapshot(index)
	n.disk.compact(index)
	return err
}

// makeSnapshot takes a snapshot without deleting entries.
func (n *testNode) makeSnapshot(index uint64) error {
	if index <= n.snap.Index {
		return nil
	}
	t, err := n.core.log.term(index)
	if err != nil {
		return err
	}
	s := Snapshot{Index: index, Term: t, Members: n.membersAt(index)}
	if err := n.core.Compact(s); err != nil {
		return err
	}
	n.log = slices.Clone(n.log[index-n.snap.Index:])
	n.snap = s
	return n.observe()
}

// membersAt derives the configuration from the applied entries, as a state machine would.
func (n *testNode) membersAt(index uint64) Membership {
	out := n.snap.Members
	for _, e := range n.log {
		if e.Kind == EntryMembers && e.Index <= index {
			out, _ = ParseMembership(e.Data)
		}
	}
	return out
}

func voters(ids ...uint64) []Member {
	var out []Member
	for _, id := range ids {
		out = append(out, Member{ID: id, Role: Voter})
	}
	return out
}
