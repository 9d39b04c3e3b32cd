package mutations

// electionMutations covers votes and terms (bugs 1 to 4, 13, 134).
func electionMutations() []Mutation {
	return []Mutation{
		{Bug: 1, Name: "vote-before-sync", What: "the response to a candidate is sent before the vote is durable",
			Edits: []Edit{{File: "raft/election.go", In: "func (c *Core) onVote(",
				Old: "c.afterSync = append(c.afterSync, reply)", New: "c.messages = append(c.messages, reply)"}},
			Tests: []string{"./raft"}},
		{Bug: 1, Name: "vote-not-written", What: "a vote is not persisted if its term is already durable",
			Edits: []Edit{{File: "raft/ready.go", In: "func (c *Core) hasHardStateChanged(",
				Old: " || c.vote != c.dispatchedHard.Vote", New: ""}},
			Tests: []string{"./raft"}},
		{Bug: 1, Name: "send-before-write",
			What: "the log writer sends messages that promise durability before it writes",
			Edits: []Edit{{File: "internal/cluster/node/logwriter.go", In: "func (w *logWriter) step(",
				Old: "if err := w.persist(&w.current); err != nil {",
				New: `for _, m := range w.current.afterSync {
		w.net.Send(m)
	}
	w.current.afterSync = nil
	if err := w.persist(&w.current); err != nil {`}},
			Tests: []string{"./internal/cluster/node"}},
		{Bug: 2, Name: "vote-forgotten", What: "a node that steps down clears its vote, even within the same term",
			Edits: []Edit{{File: "raft/election.go", In: "func (c *Core) becomeFollower(",
				Old: "if term > c.term {", New: "if term >= c.term {"}},
			Tests: []string{"./raft"}},
		{Bug: 3, Name: "own-vote-in-memory",
			What: "a candidate counts its own vote and requests others before its vote is durable",
			Edits: []Edit{
				{File: "raft/election.go", In: "func (c *Core) campaign(",
					Old: "c.votes = make(map[uint64]bool)", New: "c.votes = map[uint64]bool{c.cfg.ID: true}"},
				{File: "raft/election.go", In: "func (c *Core) requestVote(",
					Old: "c.afterSync = append(c.afterSync, m)", New: "c.messages = append(c.messages, m)"}},
			Tests: []string{"./raft"}},
		{Bug: 4, Name: "replies-counted", What: "vote responses are counted instead of distinct voters",
			Edits: []Edit{{File: "raft/election.go", In: "func (c *Core) onVoteReply(",
				Old: "if _, counted := c.votes[m.From]; !counted {\n\t\tc.votes[m.From] = !m.Reject\n\t}",
				New: `for _, mb := range c.members.Members {
		if _, counted := c.votes[mb.ID]; !counted {
			c.votes[mb.ID] = !m.Reject
			break
		}
	}`}},
			Tests: []string{"./raft"}},
		{Bug: 13, Name: "no-lease",
			What: "a node in contact with its leader votes for another node and adopts its term",
			Edits: []Edit{{File: "raft/step.go", In: "func (c *Core) dispatchMessage(",
				Old: "case isVoteRequest && !m.Transfer && c.hasLeader():",
				New: "case isVoteRequest && m.Kind == 0:"}},
			Tests: []string{"./raft", "./internal/cluster/node"}},
		{Bug: 13, Name: "no-pre-vote", What: "a node without a leader starts a new term without a pre-vote",
			Edits: []Edit{{File: "raft/core.go", In: "func (c *Core) Tick(",
				Old: "c.fault = c.preCampaign()", New: "c.fault = c.campaign(false)"}},
			Tests: []string{"./raft", "./internal/cluster/node"}},
		{Bug: 13, Name: "removed-not-ignored", What: "messages from removed members are processed",
			Edits: []Edit{{File: "raft/instance.go", In: "func (c *Core) isRemoved(",
				Old: "return c.membersAt(c.log.commit).HasLeft(id, instance) && !c.members.HasInstance(id, instance)",
				New: "return false"}},
			Tests: []string{"./raft", "./internal/cluster/node"}},
		{Bug: 134, Name: "election-outruns-syncs",
			What: "the candidate's sync and the voter's must fit into one election timeout",
			Edits: []Edit{
				{File: "raft/election.go", In: "func (c *Core) isWritingVote(",
					Old: "c.vote != 0 && !isDurable", New: "c.vote != 0 && !isDurable && c.term == 0"},
				{File: "raft/election.go", In: "func (c *Core) preCampaign(",
					Old: "votes := c.votes",
					New: `if c.role == Candidate && c.durableHard.Term < c.term {
		return nil
	}
	var votes map[uint64]bool`},
				{File: "raft/election.go", In: "func (c *Core) isAwaitingVoteOf(",
					Old: "c.votes == nil ||", New: "c.term > 0 || c.votes == nil ||"}},
			Tests: []string{"./raft"}},
		{Bug: 134, Name: "lost-vote-awaited",
			What: "two candidates whose vote requests were lost ignore each other's pre-votes permanently",
			Edits: []Edit{{File: "raft/election.go", In: "func (c *Core) onPreVote(",
				Old: "return c.requestVote(m.From, MsgVote, false)", New: "return nil"}},
			Tests: []string{"./raft"}},
		{Bug: 134, Name: "slow-voters-never-take-over",
			What: "a frozen leader stays, because the slow voters report a stall too",
			Edits: []Edit{{File: "internal/cluster/node/successor.go",
				Old: "s.isStalled && s.peak >= 2*minStallTime", New: "s.isStalled"}},
			Tests: []string{"./internal/cluster/node"}},
		{Bug: 134, Name: "transfer-outruns-syncs",
			What: "a leadership transfer is aborted while its target waits for a sync",
			Edits: []Edit{{File: "raft/transfer.go", In: "func (c *Core) tickTransfer(",
				Old: "+c.countTransfereeSyncs()*c.slowSyncTicks()", New: ""}},
			Tests: []string{"./raft"}, SkipSim: "an ordinary election follows, so the cluster only recovers later"},
		{Bug: 137, Name: "leader-that-cannot-apply-stays",
			What: "a leader whose apply loop waits keeps leading",
			Edits: []Edit{{File: "internal/cluster/node/impairment.go",
				Old: "hasUnapplied && !isFlushing", New: "false"}},
			Tests: []string{"./internal/cluster/node"}},
		{Bug: 137, Name: "leader-that-cannot-flush-stays",
			What: "a leader whose flushes fail keeps leading",
			Edits: []Edit{{File: "internal/cluster/node/impairment.go",
				Old: "flushErr != nil", New: "flushErr != nil && installed == 1<<63"}},
			Tests: []string{"./internal/cluster/node"}},
		{Bug: 137, Name: "impaired-successor",
			What: "a leader hands over to a voter that cannot apply or flush",
			Edits: []Edit{{File: "internal/cluster/node/successor.go",
				Old: "case r.speed.isImpaired:", New: "case r.speed.isImpaired:\n\t\treturn fitnessSound\n\tcase false:"}},
			Tests: []string{"./internal/cluster/node"}},
	}
}
