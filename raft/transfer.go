package raft

import "fmt"

// Transfer transfers leadership to another voter (thesis §3.10). If to is 0, it picks the most
// up-to-date voter. Proposals fail with ErrOverloaded until the transfer completes or is aborted.
// It is aborted after an election timeout, unless the target has responded and seems to wait for its
// disk. Such a target gets 40 more heartbeat intervals to store the entries that it lacks, and then an
// election timeout and 20 heartbeat intervals to store its vote.
//
// Transfer returns a *NotLeaderError on a non-leader, ErrOverloaded if another transfer is in
// progress, and an error if the target is not a voter.
func (c *Core) Transfer(to uint64) error {
	switch {
	case c.fault != nil:
		return c.fault
	case c.role != Leader:
		return &NotLeaderError{Leader: c.leader}
	case to == c.cfg.ID || (to != 0 && to == c.transferee):
		return nil
	case c.transferee != 0:
		return fmt.Errorf("%w: transferring leadership to node %d", ErrOverloaded, c.transferee)
	}
	if to == 0 {
		to = c.pickTransferee()
	}
	if mb, ok := c.members.Get(to); !ok || !mb.Role.isIncoming() || c.quorumPeer(to) == nil {
		return fmt.Errorf("raft: cannot transfer leadership to node %d: not a voter", to)
	}
	c.transferee, c.transferElapsed, c.isTransfereeReady = to, 0, false
	if c.matchOf(to) == c.log.last() {
		// A target that writes its vote is as silent as one that has stopped. Its reply to a
		// heartbeat that precedes MsgTimeoutNow tells the two apart.
		c.beginRound()
	}
	c.tryTransfer()
	return nil
}

// pickTransferee returns the most up-to-date voter, preferring active ones, or 0 if there is no
// other voter.
func (c *Core) pickTransferee() uint64 {
	var best *peer
	for _, p := range c.peers {
		mb, ok := c.members.Get(p.id)
		if !ok || !mb.Role.isIncoming() || p.lost {
			continue
		}
		if best == nil || c.activeOf(p.id) > c.activeOf(best.id) ||
			(c.activeOf(p.id) == c.activeOf(best.id) && p.match > best.match) {
			best = p
		}
	}
	if best == nil {
		return 0
	}
	return best.id
}

// tryTransfer sends MsgTimeoutNow once the transferee has all entries and can therefore win. The
// message is resent after each reply in case it was lost. Duplicates are harmless because their
// term is stale.
func (c *Core) tryTransfer() {
	if p := c.quorumPeer(c.transferee); p != nil && p.match == c.log.last() {
		c.messages = append(c.messages, c.newMessage(MsgTimeoutNow, p.id))
	}
}

// continueTransfer advances the transfer, if there is one, after a reply from p.
func (c *Core) continueTransfer(p *peer) {
	if p.id == c.transferee && p.match == c.log.last() && !c.isTransfereeReady {
		c.transferElapsed, c.isTransfereeReady = 0, true
	}
	c.tryTransfer()
}

// tickTransfer aborts a transfer that takes too long, so that proposals can resume. Resuming while
// the transferee writes its vote would leave its log behind: it would depose this leader, and then
// lose the election.
func (c *Core) tickTransfer() {
	if c.transferee == 0 {
		return
	}
	c.transferElapsed++
	if c.transferElapsed >= c.cfg.ElectionTicks+c.countTransfereeSyncs()*c.slowSyncTicks() {
		c.transferee = 0
	}
}

// countTransfereeSyncs returns how many syncs the transferee may need for its current step.
func (c *Core) countTransfereeSyncs() int {
	p := c.quorumPeer(c.transferee)
	switch {
	case p == nil || p.state == PeerSnapshot:
		return 0
	case c.isTransfereeReady && p.silent > c.cfg.HeartbeatTicks:
		// A candidate responds to nothing until its vote is durable.
		return 1
	case !c.isTransfereeReady && p.silent < c.cfg.ElectionTicks:
		// The last entries may be queued after a sync that is in progress.
		return 2
	}
	return 0
}

// onTimeoutNow campaigns without a pre-vote, because the leader requested the election.
func (c *Core) onTimeoutNow(m Message) error {
	if c.leader != m.From || !c.canCampaign() {
		return nil
	}
	return c.campaign(true)
}
