package membership

import (
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// afterJoin returns members with the joining node added. at is the index of the member with its ID,
// or -1 if the ID is free.
func (c Change) afterJoin(members raft.Membership, at int) (raft.Membership, error) {
	if at >= 0 {
		m := members.Members[at]

		// An instance identifies a data directory. A request without an instance, or without an
		// HTTP address, does not contradict the recorded one.
		others := c.Instance != 0 && c.Instance != m.Instance
		hasOtherHTTPAddr := m.HTTPAddr != c.HTTPAddr && m.HTTPAddr != "" && c.HTTPAddr != ""
		switch {
		case others && !m.Role.IsNonVoting():
			// Another directory lacks the voter's votes and entries, on which the others have
			// relied.
			return members, conflictError("node %d is already a member, with a different data directory than the joining node; "+
				"if that directory is lost, remove node %d from the cluster first (scribe leave %d); otherwise use another id", c.NodeID, c.NodeID, c.NodeID)
		case !others && (m.RaftAddr != c.RaftAddr || hasOtherHTTPAddr):
			// Only a request with the same addresses is a retry. A join does not move a member.
			return members, conflictError("node %d is already a member, at %s and %s", c.NodeID, m.RaftAddr, m.HTTPAddr)
		case !others:
			// The join is a retry.
			return members, nil
		}
		// A non-voter has made no promises, so another directory may replace it, as after an
		// interrupted first start. The leader first checks that the non-voter is gone (Displaced).
	}

	// A node that replaces a non-voter does not add to the number of members.
	if at < 0 && len(members.Members) == raft.MaxMembers {
		return members, conflictError("the cluster already has the maximum of %d members", raft.MaxMembers)
	}
	if c.Instance != 0 && slices.Contains(members.Removed, raft.RemovedMember{ID: c.NodeID, Instance: c.Instance}) {
		return members, conflictError("node %d was removed from the cluster and cannot rejoin with its old data; use an empty directory", c.NodeID)
	}

	joins := raft.Member{ID: c.NodeID, Instance: c.Instance, Role: raft.Joining, RaftAddr: c.RaftAddr, HTTPAddr: c.HTTPAddr, Region: c.Region}
	if c.Learner {
		joins.Role = raft.Learner
	}
	if at >= 0 && members.Members[at].Instance == 0 {
		joins.Role = members.Members[at].Role // keep the role that was reserved for it
	}

	all := []raft.Member{joins}
	for _, m := range members.Members {
		if m.ID == c.NodeID {
			continue
		}
		if m.RaftAddr == c.RaftAddr {
			return members, conflictError("%s is the address of node %d", m.RaftAddr, m.ID)
		}
		all = append(all, m)
	}

	target, err := raft.NewMembership(all...)
	if err != nil {
		return members, &nodeapi.ChangeError{Problem: nodeapi.Invalid, Reason: err.Error()}
	}
	target.Removed = members.Removed
	return target, nil
}

// afterJoinWithoutID is like afterJoin for a node identified only by its instance. The leader makes
// one change at a time and assigns the ID when it proposes, so two nodes never get the same ID.
func (c Change) afterJoinWithoutID(members raft.Membership) (raft.Membership, error) {
	for _, d := range members.Removed {
		if d.Instance == c.Instance {
			return members, conflictError("node %d was removed from the cluster and cannot rejoin with its old data; use an empty directory", d.ID)
		}
	}
	at := slices.IndexFunc(members.Members, func(m raft.Member) bool { return m.Instance == c.Instance })
	if at < 0 {
		// A non-voter at this address is a reservation for the node, or left from an interrupted
		// first start.
		at = slices.IndexFunc(members.Members, func(m raft.Member) bool { return m.RaftAddr == c.RaftAddr })
	}
	if at < 0 {
		c.NodeID = freeID(members)
		return c.afterJoin(members, at)
	}
	m := members.Members[at]
	if m.Instance != c.Instance && !m.Role.IsNonVoting() {
		return members, conflictError("%s is the address of node %d, which has a different data directory; if that directory is lost, "+
			"remove node %d from the cluster first (scribe leave %d)", m.RaftAddr, m.ID, m.ID, m.ID)
	}
	c.NodeID = m.ID
	return c.afterJoin(members, at)
}

// freeID returns an ID that no current or remembered member has. It prefers an ID above all of
// those, because a gap may be the ID of a removed member that was forgotten.
func freeID(members raft.Membership) uint64 {
	used := []uint64{0}
	for _, m := range members.Members {
		used = append(used, m.ID)
	}
	for _, d := range members.Removed {
		used = append(used, d.ID)
	}
	id := slices.Max(used)
	for slices.Contains(used, id) {
		id++ // wraps around after the maximum
	}
	return id
}

// IDIn returns the joined node's ID: the requested ID, or the ID of the member with the node's
// instance. It returns 0 if there is no such member.
func (c Change) IDIn(members raft.Membership) uint64 {
	for _, m := range members.Members {
		if c.NodeID == 0 && m.Instance == c.Instance {
			return m.ID
		}
	}
	return c.NodeID
}

// Displaced returns the member whose place a new data directory takes in target, and reports
// whether that member may still be running. If it may, the change must not be proposed, because the
// new node may merely have a copy of the member's settings. silent lists the members with which no
// other member has contact.
func Displaced(st *raft.Status, target raft.Membership, silent map[uint64]time.Duration) (m raft.Member, mayRun bool) {
	for _, p := range st.Peers {
		m, _ := st.Members.Get(p.ID)
		next, ok := target.Get(p.ID)
		if !ok || m.Instance == 0 || next.Instance == m.Instance {
			continue
		}
		// At the member's own address, contact may come from the new directory. Only raft's peer
		// status distinguishes the new directory from the member. A member that was rolled back
		// reclaims its ID in this way.
		if next.RaftAddr == m.RaftAddr {
			return m, p.Active && !p.Lost
		}
		return m, silent[m.ID] == 0
	}
	return raft.Member{}, false
}

// InUse returns the error for a join with the ID of a running member.
func InUse(m raft.Member) error {
	return conflictError("node %d is already a member, and is running at %s with a different data directory; "+
		"give the joining node another node.id, or none", m.ID, m.RaftAddr)
}
