package raft

import (
	"bytes"
	"fmt"
	"math/bits"
	"slices"

	"pgregory.net/rapid"
)

// history records observations of the whole cluster, to check the safety properties in Raft figure 3.
type history struct {
	initialVoters int
	leaders       map[uint64]uint64         // election safety: term to leader instance
	stored        map[Position]storedEntry  // log matching: each entry's content and predecessor
	seen          map[*testNode]observation // leader append-only
	// leader completeness and state machine safety; element i is entry i+1
	committed    []commitRecord
	reads        uint64                 // number of read contexts issued
	pendingReads map[uint64]pendingRead // reads awaiting a result
	adjacent     map[string]bool        // pairs of configurations already checked
}

// A storedEntry is an entry's content and the term of its predecessor.
type storedEntry struct {
	before uint64
	kind   EntryKind
	data   []byte
}

// An observation is the state of a node when it was last checked.
type observation struct {
	core   *Core
	role   Role
	term   uint64
	last   uint64
	commit uint64
	tail   Position // the entry at last
}

// A commitRecord is the term of a committed entry and the earliest term in which a node knew it was
// committed.
type commitRecord struct {
	term  uint64
	known uint64
}

type pendingRead struct {
	node  *testNode
	least uint64 // commit index when the read arrived
}

func newHistory() history {
	return history{
		leaders: map[uint64]uint64{}, stored: map[Position]storedEntry{}, seen: map[*testNode]observation{},
		pendingReads: map[uint64]pendingRead{}, adjacent: map[string]bool{},
	}
}

// observe checks the invariants after a node has acted.
func (m *clusterModel) observe(t *rapid.T, n *testNode) {
	c := n.core
	now := observation{core: c, role: c.role, term: c.term, last: c.log.last(), commit: c.log.commit}
	before := m.seen[n]
	check(t, m.checkLogMatching(c, before, now))
	tail, err := c.log.term(now.last)
	check(t, err)
	now.tail = Position{Index: now.last, Term: tail}
	m.seen[n] = now
	check(t, m.checkCommits(n, before, now))
	if now.role == Leader {
		check(t, m.checkLeader(n, before, now))
	}
	m.checkActiveConfig(t, c)
}

// forget discards the observations of a wiped node.
func (m *clusterModel) forget(n *testNode) { delete(m.seen, n) }

// checkLeader checks election safety, leader completeness and leader append-only.
func (m *clusterModel) checkLeader(n *testNode, before, now observation) error {
	if other, ok := m.leaders[now.term]; ok && other != n.cfg.Instance {
		return fmt.Errorf("instances %d and %d both lead term %d", other, n.cfg.Instance, now.term)
	}
	m.leaders[now.term] = n.cfg.Instance
	if before.core == now.core && before.role == Leader && before.term == now.term {
		if t, err := n.core.log.term(before.last); now.last < before.last || err == nil && t != before.tail.Term {
			return fmt.Errorf("leader %d of term %d had entry %d/%d and has %d up to %d",
				n.cfg.ID, now.term, before.last, before.tail.Term, t, now.last)
		}
		return nil
	}
	for i, d := range m.committed {
		index := uint64(i) + 1
		if d.known >= now.term || index < n.core.log.first() {
			continue
		}
		if t, err := n.core.log.term(index); err != nil || t != d.term {
			return fmt.Errorf("leader %d of term %d lacks %d/%d, committed in term %d: has term %d, %v",
				n.cfg.ID, now.term, index, d.term, d.known, t, err)
		}
	}
	return nil
}

// checkLogMatching checks that an entry and its predecessor's term are the same in every log. By
// induction, logs that share an entry are identical up to it. Only new entries in the node's tail
// are examined.
func (m *clusterModel) checkLogMatching(c *Core, before, now observation) error {
	from := c.log.offset
	if before.core == now.core && before.term == now.term && now.last >= before.last && before.last >= from {
		from = before.last + 1 // earlier entries are not replaced within a term
	}
	for i := from; i <= now.last; i++ {
		if err := m.recordEntry(c, c.log.liveEntries()[i-c.log.offset]); err != nil {
			return err
		}
	}
	return nil
}

func (m *clusterModel) recordEntry(c *Core, e Entry) error {
	prev, err := c.log.term(e.Index - 1)
	if err != nil {
		return nil // compacted
	}
	at := Position{Index: e.Index, Term: e.Term}
	is := storedEntry{before: prev, kind: e.Kind, data: e.Data}
	was, ok := m.stored[at]
	switch {
	case !ok:
		m.stored[at] = is
		if e.Kind == EntryMembers {
			return m.checkQuorumOverlap(c, at, e)
		}
	case was.before != is.before || was.kind != is.kind || !bytes.Equal(was.data, is.data):
		return fmt.Errorf("node %d has entry %d/%d as %v, elsewhere it is %v", c.cfg.ID, e.Index, e.Term, is, was)
	}
	return nil
}

// checkCommits checks that all nodes commit the same entries, and that each entry a leader commits
// is on the disks of a quorum of the current or previous configuration.
func (m *clusterModel) checkCommits(n *testNode, before, now observation) error {
	c := n.core
	from := before.commit
	if before.core != now.core {
		from = 0
	}
	for i := max(from+1, c.log.first(), 1); i <= now.commit; i++ {
		t, err := c.log.term(i)
		if err != nil {
			return err
		}
		for uint64(len(m.committed)) < i-1 {
			return fmt.Errorf("node %d calls entry %d committed, %d are", c.cfg.ID, i, len(m.committed))
		}
		if uint64(len(m.committed)) < i {
			m.committed = append(m.committed, commitRecord{term: t, known: now.term})
			if now.role == Leader || before.role == Leader {
				if err := m.checkQuorumStored(c, Position{Index: i, Term: t}); err != nil {
					return err
				}
			}
		}
		d := &m.committed[i-1]
		if d.term != t {
			return fmt.Errorf("node %d calls %d/%d committed, elsewhere it is %d/%d", c.cfg.ID, i, t, i, d.term)
		}
		d.known = min(d.known, now.term)
	}
	return nil
}

func (m *clusterModel) checkQuorumStored(c *Core, at Position) error {
	var held map[uint64]bool
	configs := c.configs[max(0, len(c.configs)-2):]
	for _, cf := range configs {
		held = map[uint64]bool{}
		for _, n := range m.nodes {
			// A wiped node had the entry when it acknowledged it.
			if n == m.wiped || cf.members.HasInstance(n.cfg.ID, n.cfg.Instance) && (n.snap.Index >= at.Index || n.disk.holds(at)) {
				held[n.cfg.ID] = true
			}
		}
		if cf.members.Tally(held) == VoteWon {
			return nil
		}
	}
	return fmt.Errorf("node %d calls %d/%d committed, held is %v, members %v",
		c.cfg.ID, at.Index, at.Term, held, configs)
}

// checkApplied checks state machine safety: no two nodes apply different entries at an index.
func (m *clusterModel) checkApplied(n *testNode, e Entry) error {
	if e.Index > uint64(len(m.committed)) || m.committed[e.Index-1].term != e.Term {
		return fmt.Errorf("node %d applies %d/%d, which is not what is committed", n.cfg.ID, e.Index, e.Term)
	}
	is, ok := m.stored[Position{Index: e.Index, Term: e.Term}]
	if !ok || is.kind != e.Kind || !bytes.Equal(is.data, e.Data) {
		return fmt.Errorf("node %d applies %v, stored was %v", n.cfg.ID, e, is)
	}
	return nil
}

// checkReadStates checks that each read completes once, with an index no lower than the commit
// index when it arrived.
func (m *clusterModel) checkReadStates(t *rapid.T, n *testNode, states []ReadState) {
	for _, s := range states {
		r, ok := m.pendingReads[s.Context]
		if !ok || r.node != n {
			t.Fatalf("node %d completed read %d, which is not pending there", n.cfg.ID, s.Context)
		}
		delete(m.pendingReads, s.Context)
		if !s.Lost && s.Index < r.least {
			t.Fatalf("read %d on node %d: index %d, %d entries were committed when it came",
				s.Context, n.cfg.ID, s.Index, r.least)
		}
	}
}

func (m *clusterModel) forgetReads(n *testNode) {
	for context, r := range m.pendingReads {
		if r.node == n {
			delete(m.pendingReads, context)
		}
	}
}

// checkQuorumOverlap checks that every majority of a configuration intersects every majority of the
// previous one in the same log.
func (m *clusterModel) checkQuorumOverlap(c *Core, at Position, e Entry) error {
	next, err := ParseMembership(e.Data)
	if err != nil {
		return err
	}
	prev := c.membersAt(at.Index - 1)
	key := string(AppendMembership(AppendMembership(nil, prev), next))
	if m.adjacent[key] || len(prev.Members) == 0 {
		return nil
	}
	m.adjacent[key] = true
	for a := uint(0); a < 1<<clusterSize; a++ {
		if prev.Tally(votesOf(a)) != VoteWon {
			continue
		}
		if rest := ^a & (1<<clusterSize - 1); bits.OnesCount(rest) > 0 && next.Tally(votesOf(rest)) == VoteWon {
			return fmt.Errorf("entry %d/%d: %v decides by %b, %v by %b", at.Index, at.Term, prev, a, next, rest)
		}
	}
	return nil
}

func votesOf(set uint) map[uint64]bool {
	votes := map[uint64]bool{}
	for id := uint64(1); id <= clusterSize; id++ {
		if set&(1<<(id-1)) != 0 {
			votes[id] = true
		}
	}
	return votes
}

// checkActiveConfig checks that a node uses the last configuration in its log, or the snapshot's if
// there is none.
func (m *clusterModel) checkActiveConfig(t *rapid.T, c *Core) {
	want, at := c.configs[0].members, c.configs[0].index
	for i := c.log.last(); i > at; i-- {
		term, err := c.log.term(i)
		check(t, err)
		if is, ok := m.stored[Position{Index: i, Term: term}]; ok && is.kind == EntryMembers {
			p, err := ParseMembership(is.data)
			check(t, err)
			want, at = p, i
			break
		}
	}
	if got := c.members; !got.Equal(want) {
		t.Fatalf("node %d uses %v, but its log has %v in entry %d", c.cfg.ID, got, want, at)
	}
	uncommitted := slices.IndexFunc(c.configs, func(cf configEntry) bool {
		return cf.index > c.log.commit && cf.index >= c.termStartIndex
	})
	if c.role == Leader && uncommitted >= 0 && uncommitted < len(c.configs)-1 {
		t.Fatalf("leader %d has concurrent membership changes from entry %d to %d", c.cfg.ID,
			c.configs[uncommitted].index, c.configs[len(c.configs)-1].index)
	}
}
