package mutations

// replicationMutations covers log replication and the commit index (bugs 5, 14 to 17, 20).
func replicationMutations() []Mutation {
	return []Mutation{
		{Bug: 5, Name: "figure-8", What: "an entry of any term commits once a quorum has it",
			Edits: []Edit{{File: "raft/replicate.go", In: "func (c *Core) advanceCommit(",
				Old: "if t != c.term {", New: "if t > c.term {"}},
			Tests: []string{"./raft"}},
		{Bug: 14, Name: "append-truncates", What: "an append truncates the log after its last entry",
			Edits: []Edit{{File: "raft/append.go", In: "func (c *Core) appendFromLeader(",
				Old: "\treturn nil\n",
				New: `	if n := len(entries); n > 0 && entries[n-1].Index < c.log.last() {
		c.truncateLog(entries[n-1].Index + 1)
	}
	return nil
`}},
			Tests: []string{"./raft"}},
		{Bug: 15, Name: "commit-unverified",
			What: "an append adopts the leader's commit index, even beyond the entries that it verified",
			Edits: []Edit{{File: "raft/append.go", In: "func (c *Core) onAppend(",
				Old: "c.log.commitTo(min(m.Commit, verified))", New: "c.log.commitTo(m.Commit)"}},
			Tests: []string{"./raft"}},
		{Bug: 15, Name: "heartbeat-commits",
			What: "a heartbeat advances the commit index of a follower whose log may conflict",
			Edits: []Edit{
				{File: "raft/heartbeat.go", In: "func (c *Core) sendHeartbeat(",
					Old: "known := min(p.match, c.log.commit)", New: "known := c.log.commit"},
				{File: "raft/heartbeat.go", In: "func (c *Core) onHeartbeat(",
					Old: "if held {", New: "if held || m.Commit > 0 {"}},
			Tests: []string{"./raft"}},
		{Bug: 16, Name: "match-backwards", What: "a stale append response decreases the match index",
			Edits: []Edit{{File: "raft/replicate.go", In: "func (c *Core) onAppendReply(",
				Old: "p.match = max(p.match, m.Index)", New: "p.match = m.Index"}},
			Tests: []string{"./raft"}},
		{Bug: 16, Name: "match-forwards",
			What: "a follower acknowledges its last entry instead of the last one that the append verified",
			Edits: []Edit{{File: "raft/append.go", In: "func (c *Core) onAppend(",
				Old: "reply.Index = verified", New: "reply.Index = c.log.last()"}},
			Tests: []string{"./raft"}},
		{Bug: 17, Name: "next-underflows", What: "every rejection, even a stale one, decrements the next index",
			Edits: []Edit{
				{File: "raft/replicate.go", In: "func (c *Core) onAppendRejected(",
					Old: "stale := m.Index <= p.match || (p.state == PeerProbe && m.Index != p.next-1)",
					New: "stale := false"},
				{File: "raft/replicate.go", In: "func (c *Core) onAppendRejected(",
					Old: "p.becomeProbe(at + 1)", New: "_ = at\n\tp.becomeProbe(p.next - 1)"}},
			Tests: []string{"./raft"}},
		{Bug: 20, Name: "own-copy-in-memory", What: "a leader counts its own unsynced entries",
			Edits: []Edit{{File: "raft/replicate.go", In: "func (c *Core) matchOf(",
				Old: "return c.log.durable", New: "return c.log.last()"}},
			Tests: []string{"./raft"}},
		{Bug: 20, Name: "own-copy-dispatched",
			What: "a leader counts entries that it has only dispatched to the log writer",
			Edits: []Edit{{File: "raft/replicate.go", In: "func (c *Core) matchOf(",
				Old: "return c.log.durable", New: "return c.log.written"}},
			Tests: []string{"./raft"}},
	}
}
