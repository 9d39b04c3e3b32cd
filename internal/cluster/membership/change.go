package membership

import (
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// Op is a kind of change. Its values are part of the wire format.
type Op uint8

// The changes that can be requested.
const (
	Join     Op = 1
	Leave    Op = 2
	Promote  Op = 3
	Transfer Op = 4
	Confirm  Op = 5 // confirms an upgrade
	Demote   Op = 6
	// ForceLeave is Leave, even if the member may be the last holder of the signing key.
	ForceLeave Op = 7
	// SplitLeave is ForceLeave, even if the member may have failed over and accept writes.
	SplitLeave Op = 8
)

// IsLeave reports whether op removes a member.
func (op Op) IsLeave() bool { return op == Leave || op.IsForced() }

// IsForced reports whether op may remove the last holder of a key.
func (op Op) IsForced() bool { return op == ForceLeave || op == SplitLeave }

// caughtUpEntries is the largest lag at which a learner can be promoted.
const caughtUpEntries = 64

// farEntries replaces caughtUpEntries when an operator promotes a learner in another region. Under
// load, such a learner always lags by one round trip's worth of writes.
const farEntries = 8192

// A Change describes a desired state of the cluster, so repeating it is harmless.
type Change struct {
	Op                  Op
	nodeapi.JoinRequest // only a join uses more than NodeID
	// the receiving node knew that the ledger is protected, so it checked an access key
	Keyed       bool
	Incarnation uint64 // identifies the receiving process
	Number      uint64 // distinguishes that process's changes
}

// Validate returns a *nodeapi.ChangeError if the change is invalid in any cluster.
func (c Change) Validate() error {
	switch {
	case c.NodeID == 0 && c.Op != Transfer && c.Op != Confirm && (c.Op != Join || c.Instance == 0):
		return &nodeapi.ChangeError{Problem: nodeapi.Invalid, Reason: "the node id is missing"}
	case c.Op == Join && c.RaftAddr == "":
		return &nodeapi.ChangeError{Problem: nodeapi.Invalid, Reason: "the raft address is missing"}
	case len(c.RaftAddr) > raft.MaxAddrBytes || len(c.HTTPAddr) > raft.MaxAddrBytes:
		return &nodeapi.ChangeError{Problem: nodeapi.Invalid, Reason: "an address is too long"}
	case !raft.ValidRegion(c.Region):
		return &nodeapi.ChangeError{Problem: nodeapi.Invalid,
			Reason: "a region name has at most 63 characters: letters a to z, digits, dashes, dots and underscores"}
	}
	return nil
}

func conflictError(format string, args ...any) error {
	return &nodeapi.ChangeError{Problem: nodeapi.Conflict, Reason: fmt.Sprintf(format, args...)}
}

// Unknown returns the error for a change that names a node that is not a member.
func Unknown(id uint64) error {
	return &nodeapi.ChangeError{Problem: nodeapi.Unknown, Reason: fmt.Sprintf("node %d is not a member of the cluster", id)}
}

// Target returns the membership that results from the change, or the current membership if the
// change is already in effect. Errors are *nodeapi.ChangeError. The result must still pass
// CheckQuorum.
func (c Change) Target(st *raft.Status) (raft.Membership, error) {
	at := slices.IndexFunc(st.Members.Members, func(m raft.Member) bool { return m.ID == c.NodeID })
	switch {
	case c.Op == Join && c.NodeID == 0:
		return c.afterJoinWithoutID(st.Members)
	case c.Op == Join:
		return c.afterJoin(st.Members, at)
	case c.Op.IsLeave() && at < 0:
		// The request may be a retry, so an absent member is no error.
		return st.Members, nil
	case c.Op.IsLeave() && st.Members.SoleVoter(c.NodeID):
		return st.Members, conflictError("node %d is the last voter", c.NodeID)
	case c.Op.IsLeave():
		return withoutMember(st.Members, c.NodeID), nil
	case at < 0:
		return st.Members, Unknown(c.NodeID)
	case c.Op == Demote:
		return afterDemote(st, at)
	case !st.Members.Members[at].Role.IsNonVoting():
		// Only a promotion is left, and the member already votes.
		return st.Members, nil
	case st.Members.Members[at].Instance == 0:
		// A vote must belong to one data directory, so the core rejects a new voter whose instance
		// is not recorded.
		return st.Members, conflictError("node %d has not connected yet; promote it once it is running", c.NodeID)
	}

	// The change promotes a member. A voter that lags or is down would count toward the quorum
	// without helping to commit. A member in another region may lag further (see farEntries).
	most := uint64(caughtUpEntries)
	if leader, _ := st.Members.Get(st.ID); leader.Region != st.Members.Members[at].Region {
		most = farEntries
	}
	if lag, ok := lagOf(st, c.NodeID); !ok && lag <= most {
		return st.Members, conflictError("node %d does not respond to the leader; promote it once it is running", c.NodeID)
	} else if lag > most {
		return st.Members, conflictError("node %d has not caught up: it lacks %d entries; promote it once it has them", c.NodeID, lag)
	}
	return WithRole(st.Members, at, raft.Voter), nil
}

// afterDemote returns the next membership on the way to making members[at] a permanent learner.
// Demoting a voter takes two steps, because the voter leaves joint consensus as a standby. The
// leader handles requested changes before automatic ones, so it takes the second step before it
// could promote the standby again.
func afterDemote(st *raft.Status, at int) (raft.Membership, error) {
	m := st.Members.Members[at]
	if m.ID == st.ID {
		return st.Members, conflictError("node %d is the leader; transfer leadership to another voter first (scribe transfer)", m.ID)
	}
	if m.Role.IsNonVoting() {
		return WithRole(st.Members, at, raft.Learner), nil
	}
	return WithRole(st.Members, at, raft.Joining), nil
}

// WithRole returns a copy of members in which members[at] has the given role.
func WithRole(members raft.Membership, at int, role raft.MemberRole) raft.Membership {
	members.Members = slices.Clone(members.Members)
	members.Members[at].Role = role
	return members
}

// lagOf returns how many of the leader's entries a member lacks, and whether the member is
// responsive.
func lagOf(st *raft.Status, id uint64) (uint64, bool) {
	for _, p := range st.Peers {
		if p.ID == id {
			return st.Last - min(p.Match, st.Last), isResponsive(p)
		}
	}
	return st.Last, false
}

// isResponsive reports whether a peer is active and its acknowledgments are trusted. A new leader
// initially marks every peer active, so a peer with no known match has not responded yet.
func isResponsive(p raft.PeerStatus) bool {
	return p.Active && p.Match > 0 && !p.Lost
}
