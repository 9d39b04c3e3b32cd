package raft

// A member whose directory was put back from an older copy has lost entries that it had acknowledged, and perhaps a vote.
// Its data is the same by name, and yet nothing that it promised can be counted on. Its leader finds out: each round of
// heartbeats names an entry that the member is known to hold, and the member says when it does not.

// fellBack notes that a peer has lost what it had acknowledged. It gets the log anew, so that it learns what becomes of it,
// and as long as this node leads, it counts for nothing before the configuration names other data under its id. The next
// leader brings it all entries anyway, and its forgotten vote was for a term that is over.
func (c *Core) fellBack(p *peer) {
	if !p.lost {
		voted := c.members.IsVoter(p.id) // else it has promised nothing
		*p = peer{id: p.id, instance: p.instance, born: c.round, lost: voted, next: c.log.last(), leaving: p.leaving, gone: p.gone}
		c.setRegions()
	}
}

// counted returns what is known of a peer whose word counts: nil for one that has lost what it had acknowledged.
func (c *Core) counted(id uint64) *peer {
	if p := c.peer(id); p != nil && !p.lost {
		return p
	}
	return nil
}
