package raft

// onAppend implements the receiver side of AppendEntries (Raft figure 2).
func (c *Core) onAppend(m Message) error {
	c.becomeFollower(m.Term, m.From)
	reply := c.newMessage(MsgAppendReply, m.From)
	reply.Index = m.Index
	if m.Index < c.log.commit {
		// The committed prefix already matches the leader's log, so skip the entries in it.
		skip := min(c.log.commit-m.Index, uint64(len(m.Entries)))
		m.Index += skip
		m.Entries = m.Entries[skip:]
		if m.Index < c.log.commit {
			reply.Index = c.log.commit
			c.sendWhenDurable(reply, reply.Index)
			return nil
		}
	} else if ok, err := c.log.hasEntry(m.Index, m.LogTerm); err != nil {
		return err
	} else if !ok {
		reply.Reject = true
		if reply.Hint, err = c.log.findMatchHint(c.log.commit, m.Index, m.LogTerm); err != nil {
			return err
		}
		if reply.HintTerm, err = c.log.term(reply.Hint); err != nil {
			return err
		}
		c.sendWhenDurable(reply, 0)
		return nil
	}
	if err := c.appendFromLeader(m.Entries); err != nil {
		return err
	}
	// Commit only the prefix that this message verified. Later entries may be left over from a
	// previous leader.
	verified := m.Index + uint64(len(m.Entries))
	c.log.commitTo(min(m.Commit, verified))
	reply.Index = verified
	c.sendWhenDurable(reply, verified)
	return nil
}

// sendWhenDurable sends reply once the term, the vote and the entries up to promised are durable:
// immediately if they already are, otherwise after the next sync.
func (c *Core) sendWhenDurable(reply Message, promised uint64) {
	if promised <= c.log.durable && c.isHardStateDurable() {
		c.messages = append(c.messages, reply)
	} else {
		c.afterSync = append(c.afterSync, reply)
	}
}

// isHardStateDurable reports whether the current term and vote are durable and no snapshot
// installation is pending.
func (c *Core) isHardStateDurable() bool {
	return c.durableHard.Term == c.term && c.durableHard.Vote == c.vote && c.installing == 0
}

// appendFromLeader appends entries whose predecessor is known to match. It skips entries that the
// log already contains, so a delayed or duplicated message never truncates the log. The first
// conflicting entry replaces the rest of the log.
func (c *Core) appendFromLeader(entries []Entry) error {
	for i, e := range entries {
		held, err := c.log.hasEntry(e.Index, e.Term)
		if err != nil {
			return err
		}
		if held {
			continue
		}
		if e.Index <= c.log.commit {
			return invalidStateError("entry %d of term %d conflicts with a committed entry", e.Index, e.Term)
		}
		if e.Index <= c.log.last() {
			c.truncateLog(e.Index)
		}
		c.withdrawOffer()
		c.log.append(entries[i:]...)
		return c.applyConfigEntries(entries[i:])
	}
	return nil
}

// truncateLog discards the entries from index i onward, rolls back their configurations, and
// ensures that pending writes do not mark those indexes durable.
func (c *Core) truncateLog(i uint64) {
	c.log.truncate(i)
	for w := range c.writes {
		c.writes[w].last = min(c.writes[w].last, i-1)
	}
	c.rollBackConfigs(i)
}
