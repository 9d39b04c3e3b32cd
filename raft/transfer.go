package raft

import "fmt"

// Transfer transfers leadership to another voter (thesis §3.10). If to is 0, it picks the most
// up-to-date voter. Proposals fail with ErrOverloaded until the transfer completes or an election
// timeout elapses.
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
	c.transferee, c.transferElapsed = to, 0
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

// tickTransfer aborts a transfer after an election timeout so that proposals can resume.
func (c *Core) tickTransfer() {
	if c.transferee == 0 {
		return
	}
	c.transferElapsed++
	if c.transferElapsed >= c.cfg.ElectionTicks {
		c.transferee = 0
	}
}

// onTimeoutNow campaigns without a pre-vote, because the leader requested the election.
func (c *Core) onTimeoutNow(m Message) error {
	if c.leader != m.From || !c.canCampaign() {
		return nil
	}
	return c.campaign(true)
}
