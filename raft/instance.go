package raft

import "slices"

// A member is an id together with its data, which its instance tells from any other: wherever Raft speaks of a server,
// that pair is meant. Two machines may run under one id, the removed one and its successor. Each has votes, entries and
// answers of its own, and what the one promised is never counted for the other.

// Means says whether the configuration means the node with that data by its id. Where it records no instance, that is
// any node of that id which was not removed.
func (m Membership) Means(id, instance uint64) bool {
	mb, ok := m.Get(id)
	if !ok || mb.Instance != 0 {
		return ok && mb.Instance == instance
	}
	return instance == 0 || !slices.Contains(m.Removed, Departed{ID: id, Instance: instance})
}

// HasLeft says whether the node with that data was removed and is no member.
func (m Membership) HasLeft(id, instance uint64) bool {
	return slices.Contains(m.Removed, Departed{ID: id, Instance: instance}) && !m.Means(id, instance)
}

// departed says whether a committed configuration knows the node with that data as removed. One that is only in the
// log does not count against it: it may be rolled back, and by then that node may lead.
func (c *Core) departed(id, instance uint64) bool {
	return c.membersAt(c.log.commit).HasLeft(id, instance) && !c.members.Means(id, instance)
}

// admitSender refuses who must not be believed.
func (c *Core) admitSender(m Message) error {
	switch {
	case m.fromLeader() && m.Term >= c.term:
		// A majority that knows better voted for it: this node may lag, and its id be a member's again.
	case m.Kind == MsgVote || m.Kind == MsgPreVote:
		// Whoever lags cannot know who was replaced, so that log and term alone judge a candidate (thesis §4.2.2). That a
		// node was removed is for good, once it is committed.
		if c.departed(m.From, m.Instance) {
			return refused("%s from node %d, which was removed from the cluster", m.Kind, m.From)
		}
	case (m.Kind == MsgRelay || m.Kind == MsgRelayAsk) && !c.departed(m.From, m.Instance):
		// Nothing is counted for the sender, and a node that lags may know other data under its id.
	default:
		return c.admitAnswer(m)
	}
	return nil
}

// admitAnswer refuses answers, and questions to a leader, of whom the configuration in force does not mean: the data that
// was under the id before, or is since. They would be counted for the member.
func (c *Core) admitAnswer(m Message) error {
	mb, member := c.members.Get(m.From)
	p := c.peer(m.From)
	switch {
	case member && c.members.Means(m.From, m.Instance):
		return nil
	case member:
		return refused("%s from node %d with the data of instance %x, the member is instance %x", m.Kind, m.From, m.Instance,
			mb.Instance)
	case p != nil && p.answers(m.Instance) && m.Term <= c.term:
		return nil // it is still sent to, so that it learns of its removal; its term is nobody's
	case p != nil || c.departed(m.From, m.Instance):
		return refused("%s from node %d, which was removed from the cluster", m.Kind, m.From)
	}
	return nil
}
