package membership

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// minVoters is the default lower limit on voters when a dead voter is removed without a successor.
// It applies if Policy.Voters is 0, and is the smallest number of voters that tolerates a failure.
const minVoters = 3

// Evidence is the leader's knowledge of the members beyond raft.
type Evidence struct {
	Term     uint64                   // the term in which it was gathered
	Missed   map[uint64]time.Duration // for silent members: how long they have been silent in this term
	Alone    map[uint64]time.Duration // for silent members: how long their regions were reachable meanwhile
	NeedsKey bool                     // the leader lacks the ledger's newest signing key
	Holders  []uint64                 // members that recently reported holding it
	Faults   Faults                   // can prevent a replacement, but never cause one
}

// Replaced returns the membership without one long-dead member, and that member's ID. If no member
// can be removed, it returns the current membership and 0.
func (p Policy) Replaced(st *raft.Status, e Evidence) (next raft.Membership, gone uint64) {
	for _, m := range st.Members.Members {
		if !p.isOverdue(st, e, m) {
			continue
		}
		if next, obstacle := p.planReplacement(st, e, m, false); obstacle == "" {
			return next, m.ID
		}
	}
	return st.Members, 0
}

// Vacated is like Replaced, but removes a voter because a node with a new directory requests the
// voter's ID or address, as after the loss of a disk. The new node is the successor, although it
// cannot be a standby until the voter is removed.
func (p Policy) Vacated(st *raft.Status, e Evidence, c Change) (next raft.Membership, gone uint64) {
	if c.Op != Join || c.Instance == 0 || c.Learner {
		return st.Members, 0
	}
	for _, m := range st.Members.Members {
		if (m.ID != c.NodeID && m.RaftAddr != c.RaftAddr) || m.Instance == c.Instance || !p.isOverdue(st, e, m) {
			continue
		}
		next, obstacle := p.planReplacement(st, e, m, true)
		if _, err := c.Target(&raft.Status{Members: next}); obstacle == "" && err == nil {
			return next, m.ID
		}
	}
	return st.Members, 0
}

// Postponed turns a join rejection into a *nodeapi.Unavailable if Vacated will eventually free the
// slot, so that the node retries. A voter at the node's own address may still appear present,
// because it has only just stopped.
func (p Policy) Postponed(st *raft.Status, c Change, refusal error) error {
	if p.ReplaceAfter <= 0 || c.Op != Join || c.Instance == 0 || c.Learner {
		return refusal
	}
	for _, m := range st.Members.Members {
		wanted := m.RaftAddr == c.RaftAddr || (m.ID == c.NodeID && !isPresent(st, m.ID))
		if !wanted || m.Role != raft.Voter || m.ID == st.ID || m.Instance == c.Instance {
			continue
		}
		if _, err := c.Target(&raft.Status{Members: withoutMember(st.Members, m.ID)}); err == nil {
			return &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: fmt.Sprintf("node %d has this id or address with a different data directory; that member can be replaced "+
				"after %v of silence (cluster.replace_after), or removed now (scribe leave %[1]d)", m.ID, p.ReplaceAfter)}
		}
	}
	return refusal
}

// Obstacle explains why a long-dead member is not replaced. It returns "" if the member is not
// overdue or is about to be replaced.
func (p Policy) Obstacle(st *raft.Status, e Evidence, m raft.Member) string {
	if !p.isOverdue(st, e, m) {
		return ""
	}
	if _, obstacle := p.planReplacement(st, e, m, false); obstacle != "" {
		return "the member has been silent for longer than cluster.replace_after, but is not replaced: " + obstacle
	}
	return ""
}

// isOverdue reports whether a member should be replaced. Permanent learners and reserved slots are
// left to the operator.
func (p Policy) isOverdue(st *raft.Status, e Evidence, m raft.Member) bool {
	if p.ReplaceAfter <= 0 || st.Role != raft.Leader || st.MembersPending || e.Term != st.Term {
		return false
	}
	return (m.Role == raft.Voter || (m.Role == raft.Joining && m.Instance != 0)) && e.Missed[m.ID] >= p.ReplaceAfter && !isPresent(st, m.ID)
}

// planReplacement returns the membership with a member removed and its successor promoted in the
// same change. awaited indicates that a successor is about to join.
func (p Policy) planReplacement(st *raft.Status, e Evidence, dead raft.Member, awaited bool) (next raft.Membership, obstacle string) {
	// A removed member cannot return, so a signing key that only it has would be lost.
	if e.NeedsKey && !slices.ContainsFunc(e.Holders, func(id uint64) bool { return isPresent(st, id) }) {
		return st.Members, "no live member is known to have the ledger's signing key; restart it, or give the key to another member"
	}

	// Silence counts only while the rest of the member's region was reachable. Otherwise a broken
	// link would remove the healthy members behind it. An awaited successor asks for the member's
	// own ID or address, which is evidence that the member is lost and not just cut off.
	if dead.Region != "" && !awaited && e.Alone[dead.ID] < p.ReplaceAfter {
		return st.Members, "all of region " + dead.Region + " was silent too and may only be partitioned; if it is permanently lost, use scribe leave"
	}

	next = withoutMember(st.Members, dead.ID)
	if p.KeyStore != nil && p.KeyStore.LastHolder(st, next) != 0 {
		// As with the signing key, the removed member may be the last one that can open the store.
		return st.Members, "no live member is known to open the key store; restart it, or correct the erasure settings of the others"
	}

	// Without a successor, each replacement would leave the cluster with one voter fewer.
	if dead.Role == raft.Voter && countVoters(next) < cmp.Or(p.Voters, minVoters) {
		if at := p.findSuccessor(st, e.Faults, next, dead.Region); at >= 0 {
			next = WithRole(next, at, raft.Voter)
		} else if !awaited {
			return st.Members, "no standby has caught up; join a new node"
		}
	}

	// A change that cannot commit would block later ones. A voter that responds may still be unable
	// to append, so both conditions are checked.
	causes := e.Faults.describeVoters(st.Members, next)
	if causes != "" && e.Faults.CheckQuorum(st, next, AnyContact) != nil {
		return st.Members, "too few voters can append to commit the change; " + causes
	}
	if st.Members.Tally(availableMembers(st, AnyContact)) != raft.VoteWon || CheckQuorum(st, next, AnyContact) != nil {
		return st.Members, "too few voters are up to commit the change"
	}
	return next, ""
}

// findSuccessor returns the index of a ready standby, preferably in region, or -1.
func (p Policy) findSuccessor(st *raft.Status, faults Faults, members raft.Membership, region string) int {
	isReady := func(m raft.Member) bool { return p.isReadyStandby(st, faults, m) }
	if at := slices.IndexFunc(members.Members, func(m raft.Member) bool { return isReady(m) && m.Region == region }); at >= 0 {
		return at
	}
	return slices.IndexFunc(members.Members, isReady)
}

// isPresent reports whether a member is the leader or responds to it.
func isPresent(st *raft.Status, id uint64) bool {
	_, ok := lagOf(st, id)
	return ok || id == st.ID
}

func withoutMember(members raft.Membership, id uint64) raft.Membership {
	members.Members = slices.DeleteFunc(slices.Clone(members.Members), func(m raft.Member) bool { return m.ID == id })
	return members
}
