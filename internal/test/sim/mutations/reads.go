package mutations

// readMutations covers linearizable reads (bugs 6 to 8).
func readMutations() []Mutation {
	return []Mutation{
		{Bug: 6, Name: "read-too-early", What: "a new leader serves reads before committing an entry of its term",
			Edits: []Edit{{File: "raft/read.go", In: "func (c *Core) releaseReads(",
				Old: "if c.log.commit < c.termStartIndex {", New: "if c.log.last() < c.termStartIndex {"}},
			Tests: []string{"./raft"}},
		{Bug: 7, Name: "read-unconfirmed", What: "a leader serves a read without confirming its leadership",
			Edits: []Edit{
				{File: "raft/read.go", In: "func (c *Core) addRead(",
					Old: "round: c.round + 1}", New: "round: c.confirmed}"},
				{File: "raft/read.go", In: "func (c *Core) addRead(",
					Old: "c.beginRound()", New: "c.beginRound()\n\t\tc.releaseReads()"}},
			Tests: []string{"./raft"}},
		{Bug: 7, Name: "read-joins-round", What: "a read joins the heartbeat round that is already in flight",
			Edits: []Edit{{File: "raft/read.go", In: "func (c *Core) addRead(",
				Old: "round: c.round + 1}", New: "round: max(c.round, c.confirmed+1)}"}},
			Tests: []string{"./raft"}},
		{Bug: 8, Name: "old-reply-confirms",
			What: "any heartbeat response, even one from before a pause, confirms the newest round",
			Edits: []Edit{{File: "raft/heartbeat.go", In: "func (c *Core) onHeartbeatReply(",
				Old: "p.round = max(p.round, m.Context)", New: "p.round = c.round"}},
			Tests: []string{"./raft"}},
		{Bug: 8, Name: "leader-reads-alone",
			What: "a node that believes it is leader reads locally without a read index",
			Edits: []Edit{{File: "internal/cluster/node/health.go", In: "func (h *health) updateLocalReads(",
				Old: "len(st.Members.Members) == 1 && st.Members.SoleVoter(st.ID) &&", New: ""}},
			Tests: []string{"./internal/cluster/node"}},
		{Bug: 8, Name: "follower-joins-old-request",
			What: "a follower's read joins a read index request that was already sent",
			Edits: []Edit{{File: "raft/read.go", In: "func (c *Core) forwardRead(",
				Old: "n == 0 || c.forwarded[n-1].closed", New: "n == 0"}},
			Tests: []string{"./raft"}},
	}
}
