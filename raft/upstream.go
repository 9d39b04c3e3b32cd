package raft

// upstream is a follower's view of where its entries come from. It is reset in each term.
type upstream struct {
	remote    bool      // the leader is in another region
	relay     uint64    // member to request entries from, or 0
	silent    int       // ticks since the last contact with the relay
	receiving bool      // a large message from the leader made progress since the last heartbeat reply
	announced *Snapshot // the leader's configuration and its index, or nil if none was announced
	awaited   *Snapshot // the leader's snapshot offer, until it is restored or withdrawn
}

// remoteTimeoutFactor multiplies a follower's timeouts when the leader is in another region.
// Elections do not depend on the timeouts of such a follower.
const remoteTimeoutFactor = 2

// scaleTimeout returns ticks, extended if the leader is in another region.
func (u *upstream) scaleTimeout(ticks int) int {
	if u.remote {
		return remoteTimeoutFactor * ticks
	}
	return ticks
}

// setRelay records the relay named in a heartbeat.
func (c *Core) setRelay(id uint64) {
	c.upstream.remote = id != 0
	if id == c.cfg.ID {
		id = 0
	}
	if id != c.upstream.relay {
		c.upstream.relay, c.upstream.silent = id, 0
		c.tickUpstream()
	}
}

// tickUpstream requests entries from the relay. It runs even without a leader, so that the members
// of a partitioned region share the entries they have.
func (c *Core) tickUpstream() {
	if c.upstream.relay != 0 {
		c.upstream.silent++
		c.messages = append(c.messages, c.newRelayRequest(c.log.durableCommit()))
	}
}

func (c *Core) newRelayRequest(index uint64) Message {
	m := c.newMessage(MsgRelayAsk, c.upstream.relay)
	m.Index = index
	return m
}

// activeRelay returns the relay's ID if it is responding, otherwise 0.
func (u *upstream) activeRelay(electionTicks int) uint64 {
	if u.silent > relayTimeout*electionTicks {
		return 0
	}
	return u.relay
}

// addRelayReport adds the information that the leader uses to select relays to a heartbeat reply.
func (u *upstream) addRelayReport(reply *Message, durableCommit uint64, electionTicks int) {
	if !u.remote {
		return
	}
	reply.Index, reply.Transfer = durableCommit, u.receiving
	u.receiving = false
	if u.activeRelay(electionTicks) == 0 {
		reply.Hint = u.relay
	}
}

// stepRelayed handles MsgRelay and MsgRelayAsk. They are exchanged only between followers in the
// same term, so they never advance a term. Both followers have the same leader, whose log contains
// every entry that either follower knows to be committed.
func (c *Core) stepRelayed(m Message) error {
	switch {
	case m.Term != c.term || c.role == Leader:
	case m.Kind == MsgRelayAsk:
		c.relay.onRelayRequest(m)
	case m.From == c.upstream.relay:
		return c.onRelay(m)
	}
	return nil
}

// onRelay appends relayed committed entries. They must connect to the local committed prefix,
// because entries after it may be left over from a previous leader.
func (c *Core) onRelay(m Message) error {
	c.upstream.silent = 0
	if m.Index > c.log.commit {
		gap := c.newRelayRequest(c.log.durableCommit())
		gap.Reject, gap.Context = true, m.Context
		c.messages = append(c.messages, gap)
		return nil
	}
	if m.Snapshot != nil {
		_, err := c.handleOffer(m)
		return err
	}
	last := m.Index + uint64(len(m.Entries))
	if last <= c.log.commit {
		return nil
	}
	if err := c.appendFromLeader(m.Entries[c.log.commit-m.Index:]); err != nil {
		return err
	}
	c.log.commitTo(last)
	c.sendWhenDurable(c.newRelayRequest(last), last)
	return nil
}

// withdrawOffer cancels a snapshot fetch once entries are arriving again, so that the data does not
// cross the inter-region link twice.
func (c *Core) withdrawOffer() {
	if c.upstream.remote && c.offeredAt != (Position{}) {
		c.offeredAt, c.offer, c.upstream.awaited, c.withdrawn = Position{}, nil, nil, true
	}
}

// announcedMembers returns the leader's configuration if the local log has not yet committed it.
func (u *upstream) announcedMembers(commit uint64) []Member {
	if a := u.announced; a != nil && a.Index > commit {
		return a.Members.Members
	}
	return nil
}
