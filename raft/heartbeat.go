package raft

// tickLeader sends heartbeats, or steps down if the leader has lost contact with a quorum.
func (c *Core) tickLeader() error {
	for _, p := range c.peers {
		p.tick(c.cfg.ElectionTicks)
	}
	c.tickTransfer()
	// Check-quorum (thesis §6.2): a leader without a majority must not appear to be the leader to
	// its clients, or keep rejecting votes for other candidates.
	if c.members.QuorumIndex(c.activeOf) == 0 {
		c.becomeFollower(c.term, 0)
		return nil
	}
	c.dropRemovedPeers()
	c.tickRegions()
	if c.elapsed >= c.cfg.HeartbeatTicks {
		c.beginRound()
	}
	return nil
}

func (p *peer) tick(electionTicks int) {
	p.silent++
	if p.hasInflight() {
		p.waited++
	}
	if p.removedIndex != 0 {
		p.removedTicks++
	}
	if p.state == PeerSnapshot {
		p.offerIn--
		if p.offerIn <= 0 {
			p.offerDue = true
		}
	}
}

// activeOf returns 1 if the node has been in contact within the election timeout, otherwise 0.
func (c *Core) activeOf(id uint64) uint64 {
	if p := c.quorumPeer(id); id == c.cfg.ID || (p != nil && p.silent < c.cfg.ElectionTicks) {
		return 1
	}
	return 0
}

// beginRound sends a heartbeat to every peer. Replies from a quorum confirm that this node was
// still the leader when the round began, which releases pending reads.
func (c *Core) beginRound() {
	c.elapsed = 0
	c.advanceRound()
	for _, p := range c.peers {
		if p.heartbeatSent {
			continue // reads never wait for a remote learner, so keep extra rounds off the inter-region link
		}
		p.heartbeatSent = p.remoteLearner
		c.sendHeartbeat(p, c.round)
		if p.removedIndex != 0 && p.lastRound == 0 && p.sentCommit >= p.removedIndex {
			p.lastRound = c.round
		}
	}
	c.confirmRounds() // a sole voter is its own quorum
}

func (c *Core) advanceRound() {
	c.round++
	c.isRoundDispatched = false
}

// sendHeartbeat sends the commit index, capped at the peer's match index. Round 0 requests no
// reply.
func (c *Core) sendHeartbeat(p *peer, round uint64) {
	m := c.newMessage(MsgHeartbeat, p.id)
	m.Context, m.Hint = round, p.relayHint()
	known := min(p.match, c.log.commit)
	p.sentCommit = max(p.sentCommit, known)
	// If the entry is compacted, send no commit index. A later commit index will cover the entry.
	if t, err := c.log.term(known); err == nil {
		m.Commit, m.LogTerm = known, t
	}
	c.messages = append(c.messages, m)
}

// onHeartbeat handles a heartbeat on a follower. The follower commits an entry only if its log
// contains that entry. The check is needed because, if the follower's data was replaced, the
// leader's match index refers to a different log.
func (c *Core) onHeartbeat(m Message) error {
	c.becomeFollower(m.Term, m.From)
	c.setRelay(m.Hint)
	held := true
	if m.Commit > c.log.commit {
		var err error
		if held, err = c.log.hasEntry(m.Commit, m.LogTerm); err != nil {
			return err
		}
		if held {
			c.log.commitTo(m.Commit)
		}
	}
	if m.Context != 0 {
		reply := c.newMessage(MsgHeartbeatReply, m.From)
		reply.Context, reply.Reject = m.Context, !held
		c.upstream.addRelayReport(&reply, c.log.durableCommit(), c.cfg.ElectionTicks)
		c.sendWhenDurable(reply, 0)
	}
	return nil
}

// onHeartbeatReply confirms a heartbeat round. The reply also shows that the peer is alive. An
// append that is still unacknowledged after a heartbeat interval is therefore presumed lost. For a
// peer in a remote region, the limit is an election timeout.
func (c *Core) onHeartbeatReply(m Message) error {
	p := c.respondingPeer(m)
	if p == nil || m.Context > c.round {
		return nil
	}
	if m.Reject && m.Context > p.createdRound {
		c.markDataLost(p)
	}
	c.onRelayReport(p, m)
	if m.Context > c.confirmed && c.isQuorumWith(p.id) {
		c.confirmer = p.id
	}
	p.round = max(p.round, m.Context)
	c.confirmRounds()
	c.continueTransfer(p)
	if p.waited <= c.cfg.HeartbeatTicks || (p.region != nil && p.waited <= c.cfg.ElectionTicks) {
		return nil
	}
	p.waited = 0
	// Entries can take arbitrarily long on a slow link, so do not resend them speculatively. Send
	// an empty append instead. The peer rejects it if an earlier append was lost; otherwise only
	// the append in flight can be missing.
	return c.sendAppend(p, nil)
}

// ReportActivity records that a partially transferred message to or from a peer is making progress.
// On a busy link such a message can delay heartbeats and their replies, so the progress counts as
// contact with the peer. It does not confirm reads or acknowledge entries.
func (c *Core) ReportActivity(id uint64) {
	if p := c.findPeer(id); p != nil {
		p.silent = 0
	}
	// A leader that has restarted still receives this node's forwarded writes. Counting those would
	// keep this node from campaigning, and from answering the former leader's pre-votes.
	if c.role == Follower && c.leader == id && !c.hasLeaderResigned {
		c.elapsed = 0
		c.upstream.receiving = true
	}
	if c.upstream.relay == id {
		c.upstream.silent = 0
	}
}

// confirmRounds finds the latest round acknowledged by a quorum and releases the reads waiting for
// it.
func (c *Core) confirmRounds() {
	confirmed := c.members.QuorumIndex(c.roundOf)
	if confirmed <= c.confirmed {
		return
	}
	c.confirmed = confirmed
	c.releaseReads()
	if n := len(c.reads); n > 0 && c.reads[n-1].round > c.round {
		c.beginReadRound() // for reads that arrived after the last round began
	}
}

func (c *Core) roundOf(id uint64) uint64 {
	if id == c.cfg.ID {
		return c.round
	}
	if p := c.quorumPeer(id); p != nil {
		return p.round
	}
	return 0
}
