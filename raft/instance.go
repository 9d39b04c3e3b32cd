package raft

import "slices"

// A member is identified by its ID and its instance, which identifies its data. That pair is what
// the Raft paper calls a server. A removed node and its successor may run under the same ID at the
// same time. Each node has its own votes, log and responses, which are never credited to the other
// node.

// HasInstance reports whether the node with the given ID and instance is a member. If the
// configuration records no instance for the ID, any instance that has not been removed matches.
func (m Membership) HasInstance(id, instance uint64) bool {
	mb, ok := m.Get(id)
	if !ok || mb.Instance != 0 {
		return ok && mb.Instance == instance
	}
	return instance == 0 || !slices.Contains(m.Removed, RemovedMember{ID: id, Instance: instance})
}

// HasLeft reports whether the given instance was removed and is not currently a member.
func (m Membership) HasLeft(id, instance uint64) bool {
	return slices.Contains(m.Removed, RemovedMember{ID: id, Instance: instance}) && !m.HasInstance(id, instance)
}

// isRemoved reports whether a committed configuration lists the instance as removed. An uncommitted
// removal is ignored, because it may be rolled back and the node may then become the leader.
func (c *Core) isRemoved(id, instance uint64) bool {
	return c.membersAt(c.log.commit).HasLeft(id, instance) && !c.members.HasInstance(id, instance)
}

// checkSender rejects messages from removed or replaced instances.
func (c *Core) checkSender(m Message) error {
	switch {
	case m.isFromLeader() && m.Term >= c.term:
		// Accept a leader, because a majority elected it. Even if this node considers the sender
		// removed, this node may be lagging, and the sender's ID may belong to a member again.
	case m.Kind == MsgVote || m.Kind == MsgPreVote:
		// A lagging node cannot know which members were replaced, so candidates are evaluated on
		// log and term alone (thesis §4.2.2). A committed removal, however, is permanent.
		if c.isRemoved(m.From, m.Instance) {
			return rejectedError("%s from node %d, which was removed from the cluster", m.Kind, m.From)
		}
	case (m.Kind == MsgRelay || m.Kind == MsgRelayAsk) && !c.isRemoved(m.From, m.Instance):
		// Relay messages do not count toward any quorum, and a lagging node may know a different
		// instance for the sender's ID.
	default:
		return c.checkResponder(m)
	}
	return nil
}

// checkResponder rejects responses, and requests to the leader, from any instance other than the
// one in the current configuration. They would otherwise be credited to the member.
func (c *Core) checkResponder(m Message) error {
	mb, member := c.members.Get(m.From)
	p := c.findPeer(m.From)
	switch {
	case member && c.members.HasInstance(m.From, m.Instance):
		return nil
	case member:
		return rejectedError("%s from node %d with instance %x, but the member is instance %x", m.Kind, m.From, m.Instance,
			mb.Instance)
	case p != nil && p.matchesInstance(m.Instance) && m.Term <= c.term:
		return nil // the peer is still being notified of its removal; its term is ignored
	case p != nil || c.isRemoved(m.From, m.Instance):
		return rejectedError("%s from node %d, which was removed from the cluster", m.Kind, m.From)
	}
	return nil
}
