package raft

// tickLeader is a leader's tick: it steps down without a quorum, and shows itself.
func (c *Core) tickLeader() error {
	for _, p := range c.peers {
		p.tick(c.cfg.ElectionTicks)
	}
	c.tickTransfer()
	// Check-quorum (thesis §6.2): a leader that a majority does not answer must not look like one to its clients, nor
	// turn down the votes for another.
	if c.members.QuorumIndex(c.activeOf) == 0 {
		c.becomeFollower(c.term, 0)
		return nil
	}
	c.dropDeparted()
	c.tickRegions()
	if c.elapsed >= c.cfg.HeartbeatTicks {
		c.beginRound()
	}
	return nil
}

func (p *peer) tick(electionTicks int) {
	p.silent++
	if p.underWay() {
		p.waited++
	}
	if p.leaving != 0 {
		p.gone++
	}
	if p.state == PeerSnapshot {
		if p.offerIn--; p.offerIn <= 0 {
			p.offerDue = true
		}
	}
}

// activeOf is 1 for a node heard within an election timeout, else 0.
func (c *Core) activeOf(id uint64) uint64 {
	if p := c.counted(id); id == c.cfg.ID || (p != nil && p.silent < c.cfg.ElectionTicks) {
		return 1
	}
	return 0
}

// beginRound sends a heartbeat to every peer. The answers of a quorum confirm that this node still led when the round
// began, which is what reads wait for.
func (c *Core) beginRound() {
	c.elapsed = 0
	c.round++
	for _, p := range c.peers {
		if p.beaten {
			continue // no read waits for a replica, so the rounds of reads stay off the line
		}
		p.beaten = p.replica
		c.sendHeartbeat(p, c.round)
		if p.leaving != 0 && p.lastRound == 0 && p.told >= p.leaving {
			p.lastRound = c.round
		}
	}
	c.confirmRounds() // a sole voter has no one to wait for
}

// sendHeartbeat tells a peer the commit index as far as its log is known to match. Round 0 asks for no answer.
func (c *Core) sendHeartbeat(p *peer, round uint64) {
	m := c.message(MsgHeartbeat, p.id)
	m.Context, m.Hint = round, p.feeder()
	known := min(p.match, c.log.commit)
	p.told = max(p.told, known)
	if t, err := c.log.term(known); err == nil { // else the entry is compacted; news of later ones will do
		m.Commit, m.LogTerm = known, t
	}
	c.messages = append(c.messages, m)
}

// onHeartbeat is the follower's side. It commits what it holds only: should its data have been replaced, the leader
// speaks of a log that this one is not.
func (c *Core) onHeartbeat(m Message) error {
	c.becomeFollower(m.Term, m.From)
	c.setFeeder(m.Hint)
	held := true
	if m.Commit > c.log.commit {
		var err error
		if held, err = c.matches(m.Commit, m.LogTerm); err != nil {
			return err
		}
		if held {
			c.log.commitTo(m.Commit)
		}
	}
	if m.Context != 0 {
		reply := c.message(MsgHeartbeatReply, m.From)
		reply.Context, reply.Reject = m.Context, !held
		c.reportFeed(&reply)
		c.answer(reply, 0)
	}
	return nil
}

// onHeartbeatReply confirms a round. The answer also tells that the peer lives: if it has left an append unanswered for
// longer than a round, or from another region for an election timeout, that one or its answer was lost.
func (c *Core) onHeartbeatReply(m Message) error {
	p := c.answering(m)
	if p == nil || m.Context > c.round {
		return nil
	}
	if m.Reject && m.Context > p.born {
		c.fellBack(p)
	}
	c.onFeedReport(p, m)
	p.round = max(p.round, m.Context)
	c.confirmRounds()
	c.tryTransfer()
	if p.waited <= c.cfg.HeartbeatTicks || p.region != nil && p.waited <= c.cfg.ElectionTicks {
		return nil
	}
	p.waited = 0
	// Entries take as long as the line needs, so they are not sent again on a guess. What is asked instead is refused if an
	// append before it was lost, or shows that only the one under way can have been.
	return c.sendAppend(p, nil)
}

// Heard tells that a message from a peer, or one to it, is on its way and gets on, though it is not whole yet: on a busy
// line, heartbeats and their answers may come late beside it. So the peer lives. Nothing else follows: no read is
// confirmed by it, and no entry counted.
func (c *Core) Heard(id uint64) {
	if p := c.peer(id); p != nil {
		p.silent = 0
	}
	if c.role == Follower && c.leader == id {
		c.elapsed = 0
		c.feed.receiving = true
	}
	if c.feed.relay == id {
		c.feed.silent = 0
	}
}

// confirmRounds finds the latest round that a quorum has answered, and answers the reads that waited for it.
func (c *Core) confirmRounds() {
	confirmed := c.members.QuorumIndex(c.roundOf)
	if confirmed <= c.confirmed {
		return
	}
	c.confirmed = confirmed
	c.releaseReads()
	if n := len(c.reads); n > 0 && c.reads[n-1].round > c.round {
		c.beginRound() // for the reads that came after the last one began
	}
}

func (c *Core) roundOf(id uint64) uint64 {
	if id == c.cfg.ID {
		return c.round
	}
	if p := c.counted(id); p != nil {
		return p.round
	}
	return 0
}
