package raft

import "slices"

// Alone is the configuration that follows m when every other member is lost: self is the only one, with a vote, and the
// others are removed. No majority decides it, so it must never be proposed. It is written into the log of a node that is
// stopped, in a cluster id of its own, so that no member of the old cluster can take part in what is decided from then on.
func (m Membership) Alone(self Member) Membership {
	self.Role = Voter
	next := m
	next.Members = []Member{self}
	// It may have been removed itself, and is back with the same data.
	next.Removed = slices.DeleteFunc(m.removedOnTheWayTo(next), func(d Departed) bool {
		return d == Departed{ID: self.ID, Instance: self.Instance}
	})
	return next
}

// Only is Alone for several survivors: members of m, by ascending id, with the roles that they get.
func (m Membership) Only(survivors []Member) Membership {
	next := m
	next.Members = survivors
	next.Removed = m.removedOnTheWayTo(next)
	return next
}

// Withdraw makes this node a follower of nobody. It stays one for as long as it gets no Tick and no message.
// It relays no more, for what CommitAll commits is not for others.
func (c *Core) Withdraw() {
	c.becomeFollower(c.term, 0)
	c.feed, c.neighbours = feed{}, nil
}

// TickPassive is Tick for a node that must not campaign. It still forgets a silent leader, or it would vote for no other.
func (c *Core) TickPassive() error {
	if !c.mayCampaign() {
		return c.Tick()
	}
	if c.elapsed++; c.elapsed >= c.timeout {
		c.Withdraw()
	}
	return c.fault
}

// CommitAll has all durable entries applied. No majority has decided them, so the node must never take part in this cluster again.
func (c *Core) CommitAll() { c.log.commitTo(c.log.durable) }

// DurableTerm returns the term of an entry that a crash would not take away, which may be the last one of a snapshot. Errors:
// ErrUnavailable, ErrCompacted.
func (c *Core) DurableTerm(index uint64) (uint64, error) {
	if c.installing > 0 || index > c.log.durable {
		return 0, ErrUnavailable
	}
	return c.log.term(index)
}
