package raft

import "slices"

// WithSoleVoter returns the configuration that follows m when every other member is lost: self is
// the only voter and the others are removed. No majority approves it, so it must never be proposed.
// It is written to the log of a stopped node under a new cluster ID, which excludes members of the
// old cluster from all later decisions.
func (m Membership) WithSoleVoter(self Member) Membership {
	self.Role = Voter
	next := m
	next.Members = []Member{self}
	// self may have been removed earlier and be returning with the same data.
	next.Removed = slices.DeleteFunc(m.removedAfter(next), func(d RemovedMember) bool {
		return d == RemovedMember{ID: self.ID, Instance: self.Instance}
	})
	return next
}

// WithSurvivors is like WithSoleVoter for several survivors. They must be members of m, sorted by
// ID, with their new roles set.
func (m Membership) WithSurvivors(survivors []Member) Membership {
	next := m
	next.Members = survivors
	next.Removed = m.removedAfter(next)
	return next
}

// Withdraw makes this node a follower without a leader until its next tick or message. It also
// stops relaying, because entries committed by CommitAll must not reach other nodes.
func (c *Core) Withdraw() {
	c.becomeFollower(c.term, 0)
	c.upstream, c.relay.targets = upstream{}, nil
}

// TickPassive is like Tick for a node that must not campaign. The node still forgets a silent
// leader, so that it can vote for another.
func (c *Core) TickPassive() error {
	if !c.canCampaign() {
		return c.Tick()
	}
	c.tickElection()
	if c.elapsed >= c.timeout {
		c.Withdraw()
	}
	return c.fault
}

// CommitAll marks all durable entries as committed so that they are applied. No majority has
// accepted them, so the node must never participate in this cluster again.
func (c *Core) CommitAll() { c.log.commitTo(c.log.durable) }

// DurableTerm returns the term of a durable entry, which may be the last entry of a snapshot. It
// may return ErrUnavailable or ErrCompacted.
func (c *Core) DurableTerm(index uint64) (uint64, error) {
	if c.installing > 0 || index > c.log.durable {
		return 0, ErrUnavailable
	}
	return c.log.term(index)
}
