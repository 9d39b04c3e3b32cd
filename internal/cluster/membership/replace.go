package membership

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// leastVoters is how many voters stay without successors where Policy.Voters says nothing: the fewest that outlast a failure.
const leastVoters = 3

// Evidence is what a leader knows of the members beyond raft.
type Evidence struct {
	Term     uint64                   // in which it was gathered
	Missed   map[uint64]time.Duration // of silent members: for how long of this term no member has heard them
	Alone    map[uint64]time.Duration // of the same: for how long of that their regions were heard
	NeedsKey bool                     // the ledger has a signing key that the leader lacks
	Holders  []uint64                 // the members that have just said that they have it
}

// Replaced is the membership without one member that is dead for long, and that member; the present one and 0 when none can go.
func (p Policy) Replaced(st *raft.Status, e Evidence) (next raft.Membership, gone uint64) {
	for _, m := range st.Members.Members {
		if !p.overdue(st, e, m) {
			continue
		}
		if next, obstacle := p.replace(st, e, m, false); obstacle == "" {
			return next, m.ID
		}
	}
	return st.Members, 0
}

// Vacated is Replaced for the voter whose id or address a new directory wants, as a machine does that has lost its disk. That node
// is the successor, though it cannot stand by before the voter has gone.
func (p Policy) Vacated(st *raft.Status, e Evidence, c Change) (next raft.Membership, gone uint64) {
	if c.Op != Join || c.Instance == 0 || c.Learner {
		return st.Members, 0
	}
	for _, m := range st.Members.Members {
		if (m.ID != c.NodeID && m.RaftAddr != c.RaftAddr) || m.Instance == c.Instance || !p.overdue(st, e, m) {
			continue
		}
		next, obstacle := p.replace(st, e, m, true)
		if _, err := c.Target(&raft.Status{Members: next}); obstacle == "" && err == nil {
			return next, m.ID
		}
	}
	return st.Members, 0
}

// Postponed turns the refusal of a join into a *nodeapi.Unavailable where Vacated will make room in time, so that the node asks again.
// A voter at the node's own address may still count as present: it has only just gone.
func (p Policy) Postponed(st *raft.Status, c Change, refusal error) error {
	if p.ReplaceAfter <= 0 || c.Op != Join || c.Instance == 0 || c.Learner {
		return refusal
	}
	for _, m := range st.Members.Members {
		wanted := m.RaftAddr == c.RaftAddr || m.ID == c.NodeID && !present(st, m.ID)
		if !wanted || m.Role != raft.Voter || m.ID == st.ID || m.Instance == c.Instance {
			continue
		}
		if _, err := c.Target(&raft.Status{Members: without(st.Members, m.ID)}); err == nil {
			return &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: fmt.Sprintf("node %d has this id or address, with other data; it can "+
				"be replaced after %v of silence (cluster.replace_after), or be removed now (scribe leave %[1]d)", m.ID, p.ReplaceAfter)}
		}
	}
	return refusal
}

// Obstacle says why a member that is dead for long stays; empty when it is not, or is about to go.
func (p Policy) Obstacle(st *raft.Status, e Evidence, m raft.Member) string {
	if !p.overdue(st, e, m) {
		return ""
	}
	if _, obstacle := p.replace(st, e, m, false); obstacle != "" {
		return "it is silent for longer than cluster.replace_after, and is not replaced: " + obstacle
	}
	return ""
}

// overdue says whether a member is to be replaced. Learners by choice and places that are kept for a node are an operator's.
func (p Policy) overdue(st *raft.Status, e Evidence, m raft.Member) bool {
	if p.ReplaceAfter <= 0 || st.Role != raft.Leader || st.MembersPending || e.Term != st.Term {
		return false
	}
	return (m.Role == raft.Voter || m.Role == raft.Joining && m.Instance != 0) && e.Missed[m.ID] >= p.ReplaceAfter && !present(st, m.ID)
}

// replace is the membership without a member, and with a vote for its successor in the same change. awaited says that a successor
// is about to join.
func (p Policy) replace(st *raft.Status, e Evidence, dead raft.Member, awaited bool) (next raft.Membership, obstacle string) {
	if e.NeedsKey && !slices.ContainsFunc(e.Holders, func(id uint64) bool { return present(st, id) }) {
		return st.Members, "no member that is up is known to have the ledger's signing key; start it again, or give another member the key"
	}
	if dead.Region != "" && !awaited && e.Alone[dead.ID] < p.ReplaceAfter {
		return st.Members, "all of region " + dead.Region + " was silent with it, and may only be cut off; if it is gone for good, use scribe leave"
	}
	next = without(st.Members, dead.ID)
	if dead.Role == raft.Voter && voters(next) < cmp.Or(p.Voters, leastVoters) {
		if at := successor(st, next, dead.Region); at >= 0 {
			next = WithRole(next, at, raft.Voter)
		} else if !awaited {
			return st.Members, "no member that has caught up stands by; start a new node that joins"
		}
	}
	// The voters that are present stay, and a successor is present: a majority before the change is one after it.
	there := make(map[uint64]bool)
	for _, m := range st.Members.Members {
		there[m.ID] = present(st, m.ID)
	}
	if st.Members.Tally(there) != raft.VoteWon {
		return st.Members, "too few voters are up to decide it"
	}
	return next, ""
}

// successor is the position of a member that stands by, in that region if there is one; -1 for none.
func successor(st *raft.Status, members raft.Membership, region string) int {
	if at := slices.IndexFunc(members.Members, func(m raft.Member) bool { return standsBy(st, m) && m.Region == region }); at >= 0 {
		return at
	}
	return slices.IndexFunc(members.Members, func(m raft.Member) bool { return standsBy(st, m) })
}

// present says whether a member is the leader, or answers it.
func present(st *raft.Status, id uint64) bool {
	_, ok := lagOf(st, id)
	return ok || id == st.ID
}

func without(members raft.Membership, id uint64) raft.Membership {
	members.Members = slices.DeleteFunc(slices.Clone(members.Members), func(m raft.Member) bool { return m.ID == id })
	return members
}
