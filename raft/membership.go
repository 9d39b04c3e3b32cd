package raft

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// A MemberRole determines whether a member votes. During a change of voters (joint consensus, Raft
// §6) there are two voter sets, outgoing and incoming, and every decision needs a majority of both.
type MemberRole uint8

const (
	// Voter votes. In a joint configuration it belongs to both sets.
	Voter MemberRole = 1
	// Learner receives the log but does not vote.
	Learner MemberRole = 2
	// IncomingVoter belongs to the incoming set only and becomes a Voter when the joint phase ends.
	IncomingVoter MemberRole = 3
	// LeavingVoter belongs to the outgoing set only and is removed when the joint phase ends.
	LeavingVoter MemberRole = 4
	// DemotedVoter belongs to the outgoing set only and becomes Joining when the joint phase ends.
	DemotedVoter MemberRole = 5
	// Joining receives the log but does not vote. It is promoted to Voter once it has caught up.
	Joining MemberRole = 6
)

// String returns the role in lower case.
func (r MemberRole) String() string {
	switch r {
	case Voter:
		return "voter"
	case Learner:
		return "learner"
	case IncomingVoter:
		return "incoming"
	case LeavingVoter:
		return "leaving"
	case DemotedVoter:
		return "demoted"
	case Joining:
		return "joining"
	}
	return fmt.Sprintf("role(%d)", uint8(r))
}

// IsNonVoting reports whether the role receives the log without voting.
func (r MemberRole) IsNonVoting() bool { return r == Learner || r == Joining }

func (r MemberRole) isIncoming() bool { return r == Voter || r == IncomingVoter }
func (r MemberRole) isOutgoing() bool { return r == Voter || r == LeavingVoter || r == DemotedVoter }

const (
	// MaxMembers is the maximum number of members.
	MaxMembers = 64
	// MaxRemoved is the maximum number of removed members that a Membership records.
	MaxRemoved = 64
	// MaxAddrBytes is the maximum length of a member's addresses.
	MaxAddrBytes = 255
	// MaxRegionBytes is the maximum length of a region name.
	MaxRegionBytes = 63
)

// A Member is one node of the cluster. After it is removed, a node with a different instance may
// reuse its ID.
type Member struct {
	ID       uint64
	Instance uint64 // identifies the node's data; 0 until the node has introduced itself
	Role     MemberRole
	RaftAddr string // host:port that peers dial
	HTTPAddr string // host:port that clients dial
	Region   string // empty if the node has no region
}

// A Membership is a cluster configuration, with members sorted by ID. It is a value and must not be
// modified in place. A node that is waiting to join a cluster has an empty Membership.
type Membership struct {
	Members []Member
	Removed []RemovedMember // the last MaxRemoved removed members, oldest first; maintained by the Core
	// Level is the feature level that all members have agreed to support. The caller defines its
	// meaning. It never decreases.
	Level uint16
}

// A RemovedMember identifies an instance that was removed and is permanently rejected.
type RemovedMember struct {
	ID       uint64
	Instance uint64 // 0 if the node never introduced itself
}

// NewMembership sorts the members and validates them.
func NewMembership(members ...Member) (Membership, error) {
	m := Membership{Members: slices.Clone(members)}
	slices.SortFunc(m.Members, func(a, b Member) int { return cmp.Compare(a.ID, b.ID) })
	return m, m.Validate()
}

// Validate checks that IDs are nonzero and ascending, roles are known, sizes are within limits, and
// each voter set is non-empty.
func (m Membership) Validate() error {
	// The limits on counts and lengths bound the encoding, which log entries and snapshots carry.
	if len(m.Members) > MaxMembers {
		return fmt.Errorf("raft: membership: %d members exceed the limit of %d", len(m.Members), MaxMembers)
	}
	if len(m.Removed) > MaxRemoved {
		return fmt.Errorf("raft: membership: %d removed members exceed the limit of %d", len(m.Removed), MaxRemoved)
	}
	for _, d := range m.Removed {
		if d.ID == 0 {
			return errors.New("raft: membership: a removed member has id 0")
		}
	}

	var prev uint64
	in, out := 0, 0
	for _, mb := range m.Members {
		switch {
		case mb.ID <= prev:
			// Get uses binary search, and a duplicate would count twice in a quorum.
			return fmt.Errorf("raft: membership: id %d follows %d: ids must be positive and ascending", mb.ID, prev)
		case mb.Role < Voter || mb.Role > Joining:
			return fmt.Errorf("raft: membership: node %d: unknown role %d", mb.ID, mb.Role)
		case len(mb.RaftAddr) > MaxAddrBytes || len(mb.HTTPAddr) > MaxAddrBytes:
			return fmt.Errorf("raft: membership: node %d: address longer than %d bytes", mb.ID, MaxAddrBytes)
		case len(mb.Region) > MaxRegionBytes:
			return fmt.Errorf("raft: membership: node %d: region longer than %d bytes", mb.ID, MaxRegionBytes)
		}

		prev = mb.ID
		if mb.Role.isIncoming() {
			in++
		}
		if mb.Role.isOutgoing() {
			out++
		}
	}

	// A decision needs a majority of each set, and an empty set has none. Outside a joint
	// configuration the two sets are the same. Only a node that waits to join has no members.
	if len(m.Members) > 0 && in == 0 {
		return errors.New("raft: membership: no voter")
	}
	if len(m.Members) > 0 && out == 0 {
		return errors.New("raft: membership: joint configuration has no voter in the outgoing set")
	}
	return nil
}

// Get returns the member with that id.
func (m Membership) Get(id uint64) (Member, bool) {
	i, ok := slices.BinarySearchFunc(m.Members, id, func(mb Member, id uint64) int { return cmp.Compare(mb.ID, id) })
	if !ok {
		return Member{}, false
	}
	return m.Members[i], true
}

// Joint reports whether the configuration has two voter sets.
func (m Membership) Joint() bool {
	return slices.ContainsFunc(m.Members, func(mb Member) bool {
		return mb.Role == IncomingVoter || mb.Role == LeavingVoter || mb.Role == DemotedVoter
	})
}

// ValidRegion reports whether name is a valid region name. The empty name means no region.
func ValidRegion(name string) bool {
	return len(name) <= MaxRegionBytes && strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789-_.") == ""
}

// HasRegions reports whether any member has a region.
func (m Membership) HasRegions() bool {
	return slices.ContainsFunc(m.Members, func(mb Member) bool { return mb.Region != "" })
}

// IsVoter reports whether the node belongs to either voter set.
func (m Membership) IsVoter(id uint64) bool {
	mb, ok := m.Get(id)
	return ok && !mb.Role.IsNonVoting()
}

// SoleVoter reports whether the node is the only voter.
func (m Membership) SoleVoter(id uint64) bool {
	for _, mb := range m.Members {
		if !mb.Role.IsNonVoting() && mb.ID != id {
			return false
		}
	}
	return m.IsVoter(id)
}

// Equal reports whether m and o have the same members, removed members and feature level.
func (m Membership) Equal(o Membership) bool {
	return slices.Equal(m.Members, o.Members) && slices.Equal(m.Removed, o.Removed) && m.Level == o.Level
}
