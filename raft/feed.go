package raft

// feed is what a follower knows of the way on which entries reach it. It holds for one term.
type feed struct {
	far       bool      // the leader stands in another region
	relay     uint64    // the member that it asks for entries; 0 for none
	silent    int       // ticks since the relay was heard
	receiving bool      // a large message of the leader got on since the last answer to a heartbeat
	announced *Snapshot // the leader's configuration and its index; nil when it has told none
	awaited   *Snapshot // the leader's offer, until it is restored or withdrawn
}

// farPatience is how many times longer a follower waits for a leader in another region, where no election depends on it.
const farPatience = 2

// patience stretches a number of ticks for a leader that is far away.
func (f *feed) patience(ticks int) int {
	if f.far {
		return farPatience * ticks
	}
	return ticks
}

// setFeeder takes the relay that a heartbeat names.
func (c *Core) setFeeder(id uint64) {
	c.feed.far = id != 0
	if id == c.cfg.ID {
		id = 0
	}
	if id != c.feed.relay {
		c.feed.relay, c.feed.silent = id, 0
		c.tickFeed()
	}
}

// tickFeed asks the relay for entries. It goes on without a leader, so that a region that is cut off shares what it has.
func (c *Core) tickFeed() {
	if c.feed.relay != 0 {
		c.feed.silent++
		c.messages = append(c.messages, c.relayAsk(c.secured()))
	}
}

func (c *Core) relayAsk(index uint64) Message {
	m := c.message(MsgRelayAsk, c.feed.relay)
	m.Index = index
	return m
}

// secured is the last entry that is committed, and durable here. The leader of this term has the same entries up to there.
func (c *Core) secured() uint64 { return min(c.log.commit, c.log.durable) }

// heardRelay returns the relay if it answers, else 0.
func (c *Core) heardRelay() uint64 {
	if c.feed.silent > relayPatience*c.cfg.ElectionTicks {
		return 0
	}
	return c.feed.relay
}

// reportFeed adds to the answer to a heartbeat what the leader chooses relays by.
func (c *Core) reportFeed(reply *Message) {
	if !c.feed.far {
		return
	}
	reply.Index, reply.Transfer = c.secured(), c.feed.receiving
	c.feed.receiving = false
	if c.heardRelay() == 0 {
		reply.Hint = c.feed.relay
	}
}

// stepRelayed acts on a message between a relay and its neighbour. Only followers of one term speak so: they move nobody's term,
// and what one of them knows as committed is in the log of the other's leader.
func (c *Core) stepRelayed(m Message) error {
	switch {
	case m.Term != c.term || c.role == Leader:
	case m.Kind == MsgRelayAsk:
		c.onRelayAsk(m)
	case m.From == c.feed.relay:
		return c.onRelay(m)
	}
	return nil
}

// onRelay takes committed entries. They must follow what is committed here: beyond that, entries of a former leader may stand.
func (c *Core) onRelay(m Message) error {
	c.feed.silent = 0
	if m.Index > c.log.commit {
		gap := c.relayAsk(c.secured())
		gap.Reject, gap.Context = true, m.Context
		c.messages = append(c.messages, gap)
		return nil
	}
	if m.Snapshot != nil {
		_, err := c.takeOffer(m)
		return err
	}
	last := m.Index + uint64(len(m.Entries))
	if last <= c.log.commit {
		return nil
	}
	if err := c.accept(m.Entries[c.log.commit-m.Index:]); err != nil {
		return err
	}
	c.log.commitTo(last)
	c.answer(c.relayAsk(last), last)
	return nil
}

// withdrawOffer ends the fetching of a snapshot once entries arrive again: both would cross the line.
func (c *Core) withdrawOffer() {
	if c.feed.far && c.offeredAt != (Position{}) {
		c.offeredAt, c.offer, c.feed.awaited, c.withdrawn = Position{}, nil, nil, true
	}
}

// announcedMembers returns the leader's configuration while the log here has not got so far.
func (c *Core) announcedMembers() []Member {
	if a := c.feed.announced; a != nil && a.Index > c.log.commit {
		return a.Members.Members
	}
	return nil
}
