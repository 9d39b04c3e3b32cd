package membership

import (
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/raft"
)

// Policy is what a leader does to the members without being asked.
type Policy struct {
	// Voters is the number of voters up to which members that have joined get a vote. The others stand by. Nobody loses a vote
	// for it, and an operator may promote beyond it. 0 is no bound.
	Voters int
	// ReplaceAfter is for how long of a leader's term no member must have heard another before that one is replaced. 0 is never.
	ReplaceAfter time.Duration
	// AutoConfirm confirms an upgrade as soon as every member runs the new version.
	AutoConfirm bool
}

// Promoted is the membership with a vote for one more member that has joined and caught up; the present one when there is no
// such member, or no place.
func (p Policy) Promoted(st *raft.Status) raft.Membership {
	if p.Voters > 0 && voters(st.Members) >= p.Voters {
		return st.Members
	}
	if at := slices.IndexFunc(st.Members.Members, func(m raft.Member) bool { return standsBy(st, m) }); at >= 0 {
		return WithRole(st.Members, at, raft.Voter)
	}
	return st.Members
}

// standsBy says whether a member waits for a vote and could use it now.
func standsBy(st *raft.Status, m raft.Member) bool {
	return m.Role == raft.Joining && m.Instance != 0 && caughtUp(st, m.ID)
}

func caughtUp(st *raft.Status, id uint64) bool {
	lag, ok := lagOf(st, id)
	return ok && lag <= caughtUpEntries
}

func voters(members raft.Membership) (count int) {
	for _, m := range members.Members {
		if !m.Role.Learns() {
			count++
		}
	}
	return count
}
