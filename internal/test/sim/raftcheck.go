package sim

import (
	"github.com/cespare/xxhash/v2"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/sign"
)

// raftCheck checks Raft's five safety properties (figure 3 of the Raft paper) and one property of
// the ledger:
//
//   - Election safety: at most one node acts as the leader of a term.
//   - Leader append-only: within its term, a leader never sends two different entries for one
//     index.
//   - Log matching: an index and a term identify one entry and one predecessor.
//   - Leader completeness: the leader of a term has every entry applied in an earlier term. This
//     refers to the term of the node that applied the entry, not the entry's own. Delayed votes may
//     elect a leader for a term earlier than the one in which an entry was committed. Such a leader
//     need not have the entry.
//   - State machine safety: no two nodes apply different entries at one index.
//   - Ledgers of equal size have equal roots.
type raftCheck struct {
	leaders   map[uint64]leader // by term
	seen      map[raft.Position]content
	older     map[raft.Position]uint64 // (index, sender's term) to the entry's term, if that is older
	applied   []content                // applied entries, from index 1
	term      []uint64                 // terms of the applied entries
	appliedIn []uint64                 // lowest term in which each was applied; at least its commit term
	roots     []merkle.Hash            // by size

	members      raft.Membership // the newest configuration that any node has applied
	membersIndex uint64
}

// A leader identifies a leader by node ID and instance, because two machines may share an ID.
type leader struct{ id, instance uint64 }

// content identifies an entry by the hash of its data and kind, and its predecessor's term.
type content struct{ hash, before uint64 }

// observed is the state observed in one incarnation of a node.
type observed struct {
	begun       bool
	writes      []timedWrite // writes without an outcome
	rebuilding  bool
	applied     uint64
	term        uint64
	leaderTerm  uint64 // last term in which it was leader
	size        uint64
	signing     *sign.State // last signing state served
	checkedTerm uint64      // last term in which it was leader and applied an entry of that term
}

func (c *raftCheck) init() {
	c.leaders = make(map[uint64]leader)
	c.seen = make(map[raft.Position]content)
	c.older = make(map[raft.Position]uint64)
}

func hashEntry(e *raft.Entry) uint64 { return xxhash.Sum64(e.Data) + uint64(e.Kind) }

// checkMessage checks a message that a node sends.
func (c *raftCheck) checkMessage(w *World, r *replica, m *raft.Message) {
	switch m.Kind {
	case raft.MsgAppend, raft.MsgHeartbeat, raft.MsgSnapshot, raft.MsgTimeoutNow:
	default:
		return
	}
	c.recordLeader(w, leader{m.From, m.Instance}, m.Term)
	before := m.LogTerm
	for i := range m.Entries {
		e := &m.Entries[i]
		at := raft.Position{Index: e.Index, Term: e.Term}
		is := content{hash: hashEntry(e), before: before}
		before = e.Term
		was, known := c.seen[at]
		if known && was != is {
			w.failf("log matching: two entries at index %d of term %d: %x after term %d, and %x after term %d, which node "+
				"%d sends", e.Index, e.Term, was.hash, was.before, is.hash, is.before, r.id)
			return
		}
		c.seen[at] = is
		c.checkAppendOnly(w, m, e, known)
	}
}

// recordLeader records that a node acts as the leader of a term.
func (c *raftCheck) recordLeader(w *World, who leader, term uint64) {
	if was, ok := c.leaders[term]; !ok {
		c.leaders[term] = who
	} else if was != who {
		w.failf("election safety: nodes %d and %d, instances %x and %x, both lead term %d", was.id, who.id, was.instance,
			who.instance, term)
	}
}

// checkAppendOnly checks an entry that a leader sends. known reports whether it was sent before.
func (c *raftCheck) checkAppendOnly(w *World, m *raft.Message, e *raft.Entry, known bool) {
	own := raft.Position{Index: e.Index, Term: m.Term}
	if e.Term == m.Term {
		if t, ok := c.older[own]; ok && !known {
			w.failf("leader append-only: node %d leads term %d and replaces its entry %d of term %d", m.From, m.Term,
				e.Index, t)
		}
		return
	}
	if _, ok := c.seen[own]; ok {
		w.failf("leader append-only: node %d leads term %d and replaces its own entry %d by one of term %d", m.From,
			m.Term, e.Index, e.Term)
	}
	c.older[own] = e.Term
}

// observe checks a node after a step.
func (c *raftCheck) observe(w *World, r *replica) {
	if r.node == nil || w.failed != nil {
		return
	}
	o := &r.observed
	soft, applied, rebuilding := r.node.Driver().QuickProbe()
	if rebuilding {
		if !o.rebuilding {
			w.stats.Rebuilds++
			w.traceFault("node %d rebuilds its state: %s", r.id, r.node.Status().Fault)
		}
		*o = observed{rebuilding: true}
		return
	}
	if o.rebuilding { // the rebuild verified all its data
		r.hasBitRot = false
		*o = observed{}
		w.traceFault("node %d has rebuilt its state", r.id)
	}
	if !o.begun {
		// The manifest's contents were applied by an earlier incarnation or came from a snapshot.
		o.begun, o.applied = true, applied
		c.checkRoot(w, r)
	}
	if soft.Term < o.term {
		w.failf("node %d regressed from term %d to %d", r.id, o.term, soft.Term)
	}
	o.term = soft.Term
	if soft.Role == raft.Leader && o.leaderTerm != soft.Term {
		o.leaderTerm = soft.Term
		w.stats.Elections++
		c.checkElected(w, r, soft.Term, r.node.Driver().Probe().Last)
	}
	if applied > o.applied {
		c.checkApplied(w, r, o.applied, applied)
		o.applied = applied
		c.checkRoot(w, r)
	}
}

// checkElected checks leader completeness. By log matching, it suffices to check the newest entry
// applied in an earlier term, since its predecessors were applied no later.
func (c *raftCheck) checkElected(w *World, r *replica, term, last uint64) {
	if w.isTracing() {
		w.trace("node %d leads term %d", r.id, term)
	}
	c.recordLeader(w, leader{r.id, r.node.Instance()}, term)
	i := len(c.appliedIn)
	for i > 0 && c.appliedIn[i-1] >= term {
		i--
	}
	if i == 0 {
		return
	}
	index := uint64(i)
	if last < index {
		w.failf("leader completeness: node %d leads term %d with %d entries, and entry %d of term %d was applied in term %d",
			r.id, term, last, index, c.term[i-1], c.appliedIn[i-1])
		return
	}
	t, err := r.node.Driver().LogReader().Term(index)
	if err == nil && t != c.term[i-1] {
		w.failf("leader completeness: node %d leads term %d with entry %d of term %d, and one of term %d was applied",
			r.id, term, index, t, c.term[i-1])
	}
}

// checkApplied compares the entries in (from, to] that a node applied with those of other nodes.
// Entries received in a snapshot are not in its log and are skipped.
func (c *raftCheck) checkApplied(w *World, r *replica, from, to uint64) {
	log := r.node.Driver().LogReader()
	lo := from + 1
	if seal, _, _ := r.node.Ledger().SealPoint(); seal >= lo {
		w.stats.Installs++ // installed from a snapshot; the log is unreliable until it is reset
		lo = seal + 1
	}
	for lo <= to {
		entries, err := log.Entries(lo, to+1, 1<<30)
		if err != nil || len(entries) == 0 {
			w.failf("node %d applied entry %d but cannot read it from its log: %w", r.id, lo, err)
			return
		}
		for i := range entries {
			c.checkAppliedEntry(w, r, &entries[i])
		}
		lo += uint64(len(entries))
	}
}

func (c *raftCheck) checkAppliedEntry(w *World, r *replica, e *raft.Entry) {
	if e.Kind == raft.EntryMembers {
		c.observeMembers(w, r, e)
	}
	i := int(e.Index) - 1
	for len(c.applied) <= i {
		c.applied, c.term, c.appliedIn = append(c.applied, content{}), append(c.term, 0), append(c.appliedIn, 0)
	}
	is := hashEntry(e)
	in := r.observed.term
	if c.term[i] == 0 {
		c.applied[i], c.term[i], c.appliedIn[i] = content{hash: is}, e.Term, in
		w.mixHash(is, e.Index)
	} else if c.term[i] != e.Term || c.applied[i].hash != is {
		w.failf("state machine safety: node %d applies entry %d of term %d, %x; another applied one of term %d, %x",
			r.id, e.Index, e.Term, is, c.term[i], c.applied[i].hash)
	}
	c.appliedIn[i] = min(c.appliedIn[i], in)
}

// observeMembers notes that a node has applied a configuration.
func (c *raftCheck) observeMembers(w *World, r *replica, e *raft.Entry) {
	m, err := raft.ParseMembership(e.Data)
	if err != nil {
		w.failf("node %d applies the malformed configuration in entry %d: %w", r.id, e.Index, err)
		return
	}
	if e.Index > c.membersIndex {
		c.members, c.membersIndex = m, e.Index
	}
	if w.isTracing() {
		w.trace("node %d applies entry %d of term %d: members %v", r.id, e.Index, e.Term, m.Members)
	}
}

// checkRoot compares a node's ledger root with those of other nodes at the same size.
func (c *raftCheck) checkRoot(w *World, r *replica) {
	l := r.node.Ledger()
	if l == nil {
		return
	}
	size, root := l.Root()
	if size < r.observed.size {
		w.failf("the ledger of node %d regressed from %d entries to %d", r.id, r.observed.size, size)
	}
	r.observed.size = size
	for uint64(len(c.roots)) <= size {
		c.roots = append(c.roots, merkle.Hash{})
	}
	switch was := c.roots[size]; was {
	case merkle.Hash{}:
		c.roots[size] = root
	case root:
	default:
		w.failf("node %d has %d entries with root %v, but another node had root %v", r.id, size, root, was)
	}
}

func (c *raftCheck) report(s *Stats) {
	s.Terms = uint64(len(c.leaders))
	s.Entries = uint64(len(c.applied))
}
