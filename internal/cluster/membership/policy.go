package membership

import (
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/raft"
)

// Policy configures the membership changes that a leader makes automatically.
type Policy struct {
	// Voters is the number of voters up to which joining members are promoted; the rest become
	// standbys. It never demotes a voter, and an operator may exceed it. Zero means no limit.
	Voters int
	// ReplaceAfter is how long a member must be silent, within one leader's term, before it is
	// replaced. Zero means never.
	ReplaceAfter time.Duration
	// AutoConfirm confirms an upgrade as soon as every member runs the new version.
	AutoConfirm bool
	// KeyStore states which members can open the key store of subjects. If it is nil, all can.
	KeyStore Holdings
}

// Promoted returns the membership with one caught-up standby promoted. It returns the current
// membership if there is no such member or no free slot.
func (p Policy) Promoted(st *raft.Status) raft.Membership { return p.PromotedExcept(st, nil) }

// PromotedExcept is like Promoted, but passes over the standbys that have a fault.
func (p Policy) PromotedExcept(st *raft.Status, faults Faults) raft.Membership {
	if p.Voters > 0 && countVoters(st.Members) >= p.Voters {
		return st.Members
	}
	isReady := func(m raft.Member) bool { return p.isReadyStandby(st, faults, m) }
	if at := slices.IndexFunc(st.Members.Members, isReady); at >= 0 {
		return WithRole(st.Members, at, raft.Voter)
	}
	return st.Members
}

// isReadyStandby reports whether a member is waiting for promotion, has caught up, can append, and can
// open the key store if any member can.
func (p Policy) isReadyStandby(st *raft.Status, faults Faults, m raft.Member) bool {
	return m.Role == raft.Joining && m.Instance != 0 && isCaughtUp(st, m.ID) && !faults.has(m.ID) &&
		(p.KeyStore == nil || p.KeyStore(m.ID) == Holds || p.KeyStore.IsLackedByAll(st.Members))
}

func isCaughtUp(st *raft.Status, id uint64) bool {
	lag, ok := lagOf(st, id)
	return ok && lag <= caughtUpEntries
}

func countVoters(members raft.Membership) int { return len(voterIDs(members)) }
