package membership

import (
	"slices"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// joined is members with the node that joins. The member of its id is at that position; -1 when the id is free.
func (c Change) joined(members raft.Membership, at int) (raft.Membership, error) {
	if at >= 0 {
		m := members.Members[at]
		others := c.Instance != 0 && c.Instance != m.Instance
		switch {
		case others && !m.Role.Learns():
			return members, conflict("node %d is a member already, and its data is not that of the node which is to join; remove node %d from "+
				"the cluster first (scribe leave %d), or use another id", c.NodeID, c.NodeID, c.NodeID)
		case !others && (m.RaftAddr != c.RaftAddr || (m.HTTPAddr != c.HTTPAddr && m.HTTPAddr != "" && c.HTTPAddr != "")):
			return members, conflict("node %d is a member already, at %s and %s", c.NodeID, m.RaftAddr, m.HTTPAddr)
		case !others:
			return members, nil
		}
		// One without a vote has promised nothing, so that other data may take its place: a first start was cut short.
	}
	if at < 0 && len(members.Members) == raft.MaxMembers {
		return members, conflict("the cluster has %d members, and may have no more", raft.MaxMembers)
	}
	if c.Instance != 0 && slices.Contains(members.Removed, raft.Departed{ID: c.NodeID, Instance: c.Instance}) {
		return members, conflict("node %d was removed from the cluster with the data that it has; use an empty directory", c.NodeID)
	}
	joins := raft.Member{ID: c.NodeID, Instance: c.Instance, Role: raft.Joining, RaftAddr: c.RaftAddr, HTTPAddr: c.HTTPAddr}
	if members.Level >= identity.LevelRegions {
		joins.Region = c.Region
	}
	if c.Learner {
		joins.Role = raft.Learner
	}
	if at >= 0 && members.Members[at].Instance == 0 {
		joins.Role = members.Members[at].Role // as whoever kept the place for it has said
	}
	all := []raft.Member{joins}
	for _, m := range members.Members {
		if m.ID == c.NodeID {
			continue
		}
		if m.RaftAddr == c.RaftAddr {
			return members, conflict("%s is the address of node %d", m.RaftAddr, m.ID)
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

// joinedWithoutID is joined for a node that is known by its instance alone. The leader makes one change at a time and chooses
// the id as it proposes, so two nodes never get the same.
func (c Change) joinedWithoutID(members raft.Membership) (raft.Membership, error) {
	for _, d := range members.Removed {
		if d.Instance == c.Instance {
			return members, conflict("node %d was removed from the cluster with the data that it has; use an empty directory", d.ID)
		}
	}
	at := slices.IndexFunc(members.Members, func(m raft.Member) bool { return m.Instance == c.Instance })
	if at < 0 {
		// A place without a vote at this address was kept for the node, or is that of a first start which was cut short.
		at = slices.IndexFunc(members.Members, func(m raft.Member) bool { return m.RaftAddr == c.RaftAddr })
	}
	if at < 0 {
		c.NodeID = freeID(members)
		return c.joined(members, at)
	}
	m := members.Members[at]
	if m.Instance != c.Instance && !m.Role.Learns() {
		return members, conflict("%s is the address of node %d, which has other data; if that is lost, remove node %d from the "+
			"cluster first (scribe leave %d)", m.RaftAddr, m.ID, m.ID, m.ID)
	}
	c.NodeID = m.ID
	return c.joined(members, at)
}

// freeID is an id that no member has and no remembered one had. It lies above them all where it can, since a gap may be the id
// of a removed member that is forgotten.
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
		id++ // wraps around behind the highest number
	}
	return id
}

// IDIn is the id of the node that has joined: the one that it asked for, or the one of its instance. 0 when it has none.
func (c Change) IDIn(members raft.Membership) uint64 {
	for _, m := range members.Members {
		if c.NodeID == 0 && m.Instance == c.Instance {
			return m.ID
		}
	}
	return c.NodeID
}
