package raft

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// ProposeMembers starts a change to the target configuration and returns the position of the
// change's first entry. Roles in target must be Voter, Learner or Joining. target.Removed is
// ignored: the Core maintains that list and never readmits an instance on it.
//
// A change of voters uses joint consensus (Raft §6); the leader appends the second entry
// automatically once the first is committed. Any other change is a single entry.
//
// ProposeMembers may return a *NotLeaderError, ErrMembershipPending or ErrOverloaded. It also
// returns an error if target is invalid, changes nothing, or substitutes one instance for another
// (see checkTransition).
func (c *Core) ProposeMembers(target Membership) (Position, error) {
	switch {
	case c.fault != nil:
		return Position{}, c.fault
	case c.role != Leader:
		return Position{}, &NotLeaderError{Leader: c.leader}
	case c.isChangePending():
		// Two concurrent changes could each form a separate majority (Raft §6).
		return Position{}, ErrMembershipPending
	case c.log.commit < c.termStartIndex:
		// Until the leader commits an entry of its own term, an earlier leader's change that it has
		// not seen could still commit. This is the known bug in the single-server changes of the
		// Raft thesis. The check applies to every kind of change.
		return Position{}, fmt.Errorf("%w: no entry of term %d is committed yet", ErrMembershipPending, c.term)
	case c.transferee != 0 || c.log.last() >= MaxIndex:
		return Position{}, ErrOverloaded
	}
	next, err := c.withObservedInstances(target).transitionTo(target)
	if err != nil {
		return Position{}, err
	}
	at := Position{Index: c.log.last() + 1, Term: c.term}
	c.fault = c.appendMembers(next)
	return at, c.fault
}

// withObservedInstances returns the current configuration with missing instances filled in for the
// members that target removes. Each missing instance is taken from the member's responses to this
// leader, so that the removed node can be distinguished from a later node with the same ID.
func (c *Core) withObservedInstances(target Membership) Membership {
	m := c.members
	m.Members = slices.Clone(m.Members)
	for i := range m.Members {
		mb := &m.Members[i]
		_, stays := target.Get(mb.ID)
		if p := c.findPeer(mb.ID); p != nil && !stays && mb.Instance == 0 {
			mb.Instance = p.instance
		}
	}
	return m
}

// appendMembers appends a configuration entry, which takes effect immediately, and advances the
// commit index under the new quorum.
func (c *Core) appendMembers(m Membership) error {
	e := Entry{Index: c.log.last() + 1, Term: c.term, Kind: EntryMembers, Data: AppendMembership(nil, m)}
	c.log.append(e)
	if err := c.applyConfigEntries([]Entry{e}); err != nil {
		return err
	}
	c.setPeers()
	return c.advanceCommit()
}

// onMembersCommitted leaves the joint configuration once it is committed, and steps down if the
// final configuration gives this leader no vote (Raft §6).
func (c *Core) onMembersCommitted() error {
	switch {
	case c.configs[len(c.configs)-1].index > c.log.commit:
		return nil
	case c.members.Joint():
		if c.log.last() >= MaxIndex {
			// Peers would reject the final configuration's entry, so the change cannot end.
			return invalidStateError("log index limit reached at %d", c.log.last())
		}
		return c.appendMembers(c.members.leaveJoint())
	case !c.members.IsVoter(c.cfg.ID):
		c.stepDownAsNonVoter()
	}
	return nil
}

// stepDownAsNonVoter ends the leadership of a node that is no longer a voter. It sends the commit
// index to all peers and asks the most up-to-date voter to campaign immediately.
func (c *Core) stepDownAsNonVoter() {
	for _, p := range c.peers {
		c.sendHeartbeat(p, 0)
	}
	if to := c.pickTransferee(); to != 0 {
		c.messages = append(c.messages, c.newMessage(MsgTimeoutNow, to))
	}
	c.becomeFollower(c.term, 0)
}

// transitionTo returns the first configuration in the change from m to target. m must not be joint.
func (m Membership) transitionTo(target Membership) (Membership, error) {
	if err := target.Validate(); err != nil {
		return Membership{}, err
	}
	if len(target.Members) == 0 {
		// Validate accepts an empty membership, which is the state of a node that waits to join.
		return Membership{}, errors.New("raft: membership: no members")
	}

	// Each change of a vote gets a transitional role. That makes next a joint configuration, which
	// needs a majority of both the old and the new voters (Raft §6).
	var next Membership
	voters := false // whether the voter set changes
	for _, mb := range target.Members {
		old, known := m.Get(mb.ID)
		if err := m.checkTransition(old, mb); err != nil {
			return Membership{}, err
		}

		wasVoter := known && old.Role == Voter
		switch {
		case mb.Role != Voter && !mb.Role.IsNonVoting():
			// Only this function assigns transitional roles, so the outgoing set is always m's
			// voters.
			return Membership{}, fmt.Errorf("raft: membership: node %d: role %s cannot be requested", mb.ID, mb.Role)
		case wasVoter && mb.Role == Learner:
			// No transitional role ends as Learner: leaveJoint makes a DemotedVoter Joining.
			return Membership{}, fmt.Errorf("raft: membership: node %d: a voter can be demoted only to joining", mb.ID)
		case mb.Role == Voter && !wasVoter:
			mb.Role, voters = IncomingVoter, true
		case mb.Role == Joining && wasVoter:
			mb.Role, voters = DemotedVoter, true
		}
		next.Members = append(next.Members, mb)
	}

	// A removed voter stays in the outgoing set until the joint phase ends. A removed non-voter is
	// in no quorum, and leaves immediately.
	for _, old := range m.Members {
		if _, stays := target.Get(old.ID); !stays && old.Role == Voter {
			old.Role, voters = LeavingVoter, true
			next.Members = append(next.Members, old)
		}
	}

	slices.SortFunc(next.Members, func(a, b Member) int { return cmp.Compare(a.ID, b.ID) })
	next.Removed = m.removedAfter(next)
	// The feature level never decreases, so a target with a lower one keeps the current level.
	next.Level = max(m.Level, target.Level)
	if !voters && next.Level == m.Level && slices.Equal(next.Members, m.Members) {
		return Membership{}, errors.New("raft: membership: the configuration is unchanged")
	}

	// The leaving voters can take next beyond MaxMembers, although target is within it.
	return next, next.Validate()
}

// checkTransition rejects changes that would credit one instance's votes or acknowledgements to
// another:
//
//   - A recorded instance cannot change, except that a non-voter may be replaced by a new instance.
//   - A removed instance cannot return.
//   - A member cannot become a voter until its instance is recorded. (Initial members are voters
//     before they have introduced themselves.)
func (m Membership) checkTransition(old, mb Member) error {
	switch {
	case mb.Instance != old.Instance && old.Instance != 0 && !(old.Role.IsNonVoting() && mb.Role.IsNonVoting() && mb.Instance != 0):
		return fmt.Errorf("raft: membership: node %d: the recorded instance cannot change", mb.ID)
	case mb.Instance != old.Instance && slices.Contains(m.Removed, RemovedMember{ID: mb.ID, Instance: mb.Instance}):
		return fmt.Errorf("raft: membership: node %d: instance %x was removed and cannot rejoin", mb.ID, mb.Instance)
	case mb.Role == Voter && old.Role != Voter && mb.Instance == 0:
		return fmt.Errorf("raft: membership: node %d: cannot become a voter until its instance is known", mb.ID)
	}
	return nil
}

// leaveJoint returns the configuration that follows the joint configuration m.
func (m Membership) leaveJoint() Membership {
	var next Membership
	for _, mb := range m.Members {
		switch mb.Role {
		case LeavingVoter:
			continue
		case IncomingVoter:
			mb.Role = Voter
		case DemotedVoter:
			mb.Role = Joining // tells any later leader to promote it again
		}
		next.Members = append(next.Members, mb)
	}
	next.Removed = m.removedAfter(next)
	next.Level = m.Level
	return next
}

// removedAfter returns the list of removed members for a transition from m to next, oldest first.
func (m Membership) removedAfter(next Membership) []RemovedMember {
	out := slices.Clone(m.Removed)
	for _, mb := range m.Members {
		is, stays := next.Get(mb.ID)
		if !stays || (mb.Instance != 0 && is.Instance != mb.Instance) {
			d := RemovedMember{ID: mb.ID, Instance: mb.Instance}
			out = append(slices.DeleteFunc(out, func(o RemovedMember) bool { return o == d }), d)
		}
	}
	return out[max(0, len(out)-MaxRemoved):]
}
