package raft

import "slices"

// A VoteResult is the outcome of an election or any other poll of the voters.
type VoteResult uint8

const (
	// VotePending means that the outcome depends on missing votes.
	VotePending VoteResult = iota
	// VoteWon means that a majority of each voter set voted yes.
	VoteWon
	// VoteLost means that a voter set can no longer reach a majority.
	VoteLost
)

// Tally counts votes, keyed by node ID, ignoring non-voters. A configuration without voters never
// wins.
func (m Membership) Tally(votes map[uint64]bool) VoteResult {
	in := m.tallySet(votes, MemberRole.isIncoming)
	out := m.tallySet(votes, MemberRole.isOutgoing)
	switch {
	case in == VoteLost || out == VoteLost:
		return VoteLost
	case in == VoteWon && out == VoteWon:
		return VoteWon
	}
	return VotePending
}

func (m Membership) tallySet(votes map[uint64]bool, inSet func(MemberRole) bool) VoteResult {
	n, yes, no := 0, 0, 0
	for _, mb := range m.Members {
		if !inSet(mb.Role) {
			continue
		}
		n++
		if granted, voted := votes[mb.ID]; voted && granted {
			yes++
		} else if voted {
			no++
		}
	}
	majority := n/2 + 1
	switch {
	case n > 0 && yes >= majority:
		return VoteWon
	case n == 0 || n-no < majority:
		return VoteLost
	}
	return VotePending
}

// QuorumIndex returns the highest index that a majority of each voter set has, given each node's
// durable index. It returns 0 if there are no voters.
func (m Membership) QuorumIndex(match func(id uint64) uint64) uint64 {
	return min(m.quorumIndexSet(match, MemberRole.isIncoming), m.quorumIndexSet(match, MemberRole.isOutgoing))
}

func (m Membership) quorumIndexSet(match func(id uint64) uint64, inSet func(MemberRole) bool) uint64 {
	var buf [8]uint64 // avoids an allocation for up to 8 voters
	held := buf[:0]
	for _, mb := range m.Members {
		if inSet(mb.Role) {
			held = append(held, match(mb.ID))
		}
	}
	if len(held) == 0 {
		return 0
	}
	slices.Sort(held)
	// n/2+1 voters have an index at least as high as this element.
	return held[(len(held)-1)/2]
}
