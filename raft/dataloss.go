package raft

// A member whose data directory was restored from an old copy has lost acknowledged entries, and
// possibly a vote. Its instance is unchanged, but its earlier promises no longer hold. The leader
// detects this through heartbeats. Each heartbeat names an entry that the member has acknowledged,
// and the member rejects the heartbeat if it lacks that entry.

// markDataLost records that a peer has lost acknowledged entries. Replication restarts so that the
// peer learns of later configuration changes. This leader excludes the peer from quorums until the
// configuration assigns a new instance to its ID. A later leader need not exclude the peer, because
// that leader replicates all entries again, and the forgotten vote was for a past term.
func (c *Core) markDataLost(p *peer) {
	if !p.lost {
		voted := c.members.IsVoter(p.id) // a non-voter's acknowledgements were never counted
		*p = peer{id: p.id, instance: p.instance, createdRound: c.round, lost: voted, next: c.log.last(), removedIndex: p.removedIndex, removedTicks: p.removedTicks}
		c.setRegions()
	}
}

// quorumPeer is like findPeer, but returns nil for a peer that has lost acknowledged entries.
func (c *Core) quorumPeer(id uint64) *peer {
	if p := c.findPeer(id); p != nil && !p.lost {
		return p
	}
	return nil
}
