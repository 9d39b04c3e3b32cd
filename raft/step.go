package raft

// Step processes a message from a peer. ErrRejected leaves the Core unchanged. Other errors are
// ErrInvalidState or come from the LogReader, and are permanent.
func (c *Core) Step(m Message) error {
	if c.fault != nil {
		return c.fault
	}
	if err := c.checkMessage(m); err != nil {
		return err
	}
	c.fault = c.dispatchMessage(m)
	return c.fault
}

// dispatchMessage handles a message that has passed checkMessage.
func (c *Core) dispatchMessage(m Message) error {
	if m.Kind == MsgPreVote && m.From == c.leader && m.Term >= c.term {
		// A leader asks for a pre-vote only after it has restarted or stepped down. Progress of a
		// large message to or from that node must no longer count as contact with a leader, or it
		// would keep this node from campaigning (see ReportActivity).
		c.hasLeaderResigned = true
	}

	isVoteRequest := m.Kind == MsgVote || m.Kind == MsgPreVote
	switch {
	case m.Kind == MsgRelay || m.Kind == MsgRelayAsk:
		// These pass between followers, and must not advance the term.
		return c.stepRelayed(m)
	case m.Term < c.term:
		// A message of an earlier term must have no effect. A request is rejected, so that its
		// sender learns the current term (Raft §5.1).
		c.onStale(m)
		return nil
	case isVoteRequest && !m.Transfer && c.hasLeader():
		// A node that is in contact with its leader neither grants a vote nor adopts the
		// candidate's term, so a removed or partitioned node cannot depose a working leader (Raft
		// §6, thesis §4.2.3). A leadership transfer is exempt, because the leader asked for that
		// election.
		return nil
	case m.Kind == MsgPreVote && m.Term == c.term && c.isAwaitingElection():
		// The election of this term may only be waiting for slow disks to store its votes. Granting
		// the pre-vote could start a new term, which would void those votes.
		return nil
	case m.Term > c.term:
		// The handlers below can therefore assume that m is of the current term (Raft §5.1).
		c.becomeFollower(m.Term, 0)
	}

	// An instance is one data directory of a node. A message from another instance with the peer's
	// ID must not make the peer look active.
	if p := c.findPeer(m.From); p != nil && p.matchesInstance(m.Instance) {
		p.silent = 0
	}

	switch m.Kind {
	case MsgVote:
		return c.onVote(m)
	case MsgPreVote:
		return c.onPreVote(m)
	case MsgVoteReply:
		return c.onVoteReply(m)
	case MsgPreVoteReply:
		return c.onPreVoteReply(m)
	case MsgAppend:
		return c.onAppend(m)
	case MsgAppendReply:
		return c.onAppendReply(m)
	case MsgHeartbeat:
		return c.onHeartbeat(m)
	case MsgHeartbeatReply:
		return c.onHeartbeatReply(m)
	case MsgSnapshot:
		return c.onSnapshot(m)
	case MsgMembers:
		// Only Status reports these members. Quorums follow the configuration in the log.
		c.upstream.announced = m.Snapshot
	case MsgTimeoutNow:
		return c.onTimeoutNow(m)
	case MsgReadIndex:
		c.onReadIndex(m)
	case MsgReadIndexReply:
		c.onReadIndexReply(m)
	}
	return nil
}

// onStale rejects a request from an earlier term so that its sender learns the current term. This
// makes a deposed leader step down. It also deposes the current leader if this node has advanced to
// a later term on its own and therefore cannot follow that leader. Stale replies are ignored.
func (c *Core) onStale(m Message) {
	var kind MessageKind
	switch m.Kind {
	case MsgVote:
		kind = MsgVoteReply
	case MsgPreVote:
		kind = MsgPreVoteReply
	case MsgAppend, MsgSnapshot:
		kind = MsgAppendReply
	case MsgHeartbeat:
		kind = MsgHeartbeatReply
	case MsgReadIndex:
		kind = MsgReadIndexReply
	default:
		return
	}
	reply := c.newMessage(kind, m.From)
	reply.Reject = true
	switch m.Kind {
	case MsgAppend:
		reply.Index = m.Index
	case MsgReadIndex:
		reply.Context = m.Context
	}
	c.sendWhenDurable(reply, 0)
}

// isFromLeader reports whether only the leader of m.Term sends this kind of message.
func (m *Message) isFromLeader() bool {
	switch m.Kind {
	case MsgAppend, MsgHeartbeat, MsgSnapshot, MsgTimeoutNow, MsgMembers:
		return true
	}
	return false
}

// checkMessage rejects messages that must not be processed. It accepts senders that are not in the
// local configuration, because a lagging or joining node may not know newer members, and votes
// depend on log and term alone (thesis §4.1, §4.2.2).
func (c *Core) checkMessage(m Message) error {
	switch {
	case m.ClusterID != c.cfg.ClusterID:
		return rejectedError("sender is node %d of another cluster, %s", m.From, m.ClusterID)
	case m.To != c.cfg.ID:
		return rejectedError("addressed to node %d, but this is node %d", m.To, c.cfg.ID)
	case m.From == c.cfg.ID || m.From == 0:
		return rejectedError("sender has this node's own id %d", m.From)
	}
	if err := m.validate(); err != nil {
		return err
	}
	if m.Term > c.term && m.Term-c.term > maxTermStep {
		return rejectedError("%s from node %d: implausible term jump from %d to %d", m.Kind, m.From, c.term, m.Term)
	}
	if m.isFromLeader() && m.Term == c.term && c.role == Leader {
		return rejectedError("%s from node %d, but this node is the leader of term %d", m.Kind, m.From, m.Term)
	}
	return c.checkSender(m)
}
