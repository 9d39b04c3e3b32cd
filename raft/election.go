package raft

// An election takes two syncs in a row, the candidate's and a voter's, which together can last far
// longer than the election timeout. A timeout that allowed for them would delay every failover on
// fast disks, and a backoff would waste several slow rounds. Instead, the time that a vote spends
// on its way to a disk does not count:
//
//   - A node's election timer starts when its vote is durable (tickElection).
//   - If that was slow, the node also waits for the other voters' disks (slowVoteAllowance).
//   - Meanwhile, the node ignores pre-votes (isAwaitingElection).
//   - A candidate whose timer expires counts late votes until it wins a pre-vote (preCampaign).
//
// A new term therefore needs a majority that is not writing a vote. A frozen minority cannot prevent
// a new term, and a voter that a bare majority depends on gets all the time that its disk needs.

const (
	// slowSyncHeartbeats is the longest sync that the timers allow for, in heartbeat intervals. That
	// is 2 s with a heartbeat every 100 ms.
	slowSyncHeartbeats = 20
	// slowVoteRatio is how many times as long as its own vote a node expects another's to take.
	slowVoteRatio = 8
)

func (c *Core) slowSyncTicks() int { return slowSyncHeartbeats * c.cfg.HeartbeatTicks }

// tickElection advances the election timer, unless the node waits for its own vote to be durable.
func (c *Core) tickElection() {
	if c.isWritingVote() {
		c.elapsed = 0
		c.voteTicks++
		return
	}
	c.elapsed++
}

// isWritingVote reports whether this node knows no leader and has cast a vote that is not durable.
func (c *Core) isWritingVote() bool {
	isDurable := c.durableHard.Term == c.term && c.durableHard.Vote == c.vote
	return c.leader == 0 && c.vote != 0 && !isDurable
}

// slowVoteAllowance returns the ticks that a slow vote adds to this node's election timeout. A slow
// node that started the next term early would reveal that term only after another sync, and depose
// a leader that the remaining votes have elected meanwhile. Those votes need at most two syncs.
func (c *Core) slowVoteAllowance() int {
	wholeTicks := max(c.voteTicks-1, 0) // even the quickest sync can span one tick
	return min(slowVoteRatio*wholeTicks, 2*c.slowSyncTicks())
}

// isAwaitingElection reports whether this node's vote is still being written, or was slow and the
// election may yet have a winner.
func (c *Core) isAwaitingElection() bool {
	allowance := c.slowVoteAllowance()
	return c.isWritingVote() || (allowance > 0 && c.elapsed < c.timeout+allowance)
}

// Campaign starts an election immediately, without a pre-vote. It is intended for sole voters and
// tests. It does nothing on a leader and returns ErrNotVoter if this node cannot vote.
func (c *Core) Campaign() error {
	switch {
	case c.fault != nil:
		return c.fault
	case !c.canCampaign():
		return ErrNotVoter
	case c.role == Leader:
		return nil
	}
	c.fault = c.campaign(false)
	return c.fault
}

// canCampaign reports whether this node may start an election. The node must be a voter, either in
// the current configuration or in an earlier one that could still be the latest committed
// configuration. In the second case, the node may have the only log that can win an election,
// although its own vote counts only in configurations that include it (thesis §4.2.2). The node
// never campaigns once a configuration assigns its ID to another instance, because its replacement
// or removal was committed before the ID could be reused.
func (c *Core) canCampaign() bool {
	for i := len(c.configs) - 1; i >= 0; i-- {
		members := c.configs[i].members
		if mb, ok := members.Get(c.cfg.ID); ok && !members.HasInstance(c.cfg.ID, c.cfg.Instance) {
			return false
		} else if ok && !mb.Role.IsNonVoting() {
			return true
		}
		if c.configs[i].index <= c.log.commit {
			break // earlier configurations are superseded
		}
	}
	return false
}

// preCampaign starts a pre-vote (thesis §9.6). The term advances only if a majority would grant its
// vote, so a partitioned node rejoins with its old term and does not disrupt the cluster. A
// candidate keeps its votes meanwhile, because the missing ones may be waiting for a slow disk.
func (c *Core) preCampaign() error {
	votes := c.votes
	c.becomeFollower(c.term, 0)
	c.role, c.elapsed, c.voteTicks = PreCandidate, 0, 0
	c.randomizeTimeout()
	c.votes, c.preVotes = votes, map[uint64]bool{c.cfg.ID: true}
	return c.requestVotes(MsgPreVote, false)
}

// campaign starts a new term and votes for this node (Raft §5.2). The node counts its own vote (see
// onDurable) and sends vote requests only after that vote is durable. Otherwise a candidate that
// crashed could vote twice in one term.
func (c *Core) campaign(transfer bool) error {
	if c.role == Candidate && c.durableHard.Term < c.term {
		return nil // the previous attempt's vote is still being written; another would not help
	}
	if c.term >= MaxTerm || c.log.last() >= MaxIndex {
		return invalidStateError("term or index limit reached: term %d, index %d", c.term, c.log.last())
	}
	c.becomeFollower(c.term+1, 0)
	c.role, c.vote = Candidate, c.cfg.ID
	c.elapsed = 0
	c.randomizeTimeout()
	c.votes = make(map[uint64]bool)
	c.responders = make(map[uint64]bool)
	return c.requestVotes(MsgVote, transfer)
}

func (c *Core) requestVotes(kind MessageKind, transfer bool) error {
	for _, mb := range c.members.Members {
		if mb.Role.IsNonVoting() || mb.ID == c.cfg.ID {
			continue
		}
		if err := c.requestVote(mb.ID, kind, transfer); err != nil {
			return err
		}
	}
	return nil
}

func (c *Core) requestVote(voter uint64, kind MessageKind, transfer bool) error {
	last, err := c.log.lastPosition()
	if err != nil {
		return err
	}
	m := c.newMessage(kind, voter)
	m.Index, m.LogTerm, m.Transfer = last.Index, last.Term, transfer
	if kind == MsgVote {
		c.afterSync = append(c.afterSync, m)
	} else {
		c.messages = append(c.messages, m)
	}
	return nil
}

// hasLeader reports whether this node is the leader or has had contact with a leader within the
// election timeout. Such a node grants no votes, except in a leadership transfer.
func (c *Core) hasLeader() bool {
	return c.role == Leader || (c.leader != 0 && c.elapsed < c.cfg.ElectionTicks)
}

// isUpToDate reports whether the candidate's log is at least as up to date as this node's (Raft
// §5.4.1). A candidate with an empty log qualifies only if the configuration identifies it as a
// member. A node that is waiting to join therefore never votes for such a candidate. A member that
// is added later receives the log before it can campaign, so an unrecognized candidate with an
// empty log must be an initial member that has lost its data.
func (c *Core) isUpToDate(m Message) (bool, error) {
	if m.Index == 0 && !c.members.HasInstance(m.From, m.Instance) {
		return false, nil
	}
	last, err := c.log.lastPosition()
	return m.LogTerm > last.Term || (m.LogTerm == last.Term && m.Index >= last.Index), err
}

// A ballot records the ID and instance that received this node's vote. HardState stores only the
// ID, so after a restart the instance is unknown and the vote is not granted again in that term.
type ballot struct{ term, id, instance uint64 }

// onVote handles a vote request. A node grants one vote per term and keeps it if it steps down
// within the term. It does not check whether either node is a voter; the candidate counts votes
// against its own configuration (thesis §4.2.2).
func (c *Core) onVote(m Message) error {
	reply := c.newMessage(MsgVoteReply, m.From)
	reply.Context = m.Instance
	upToDate, err := c.isUpToDate(m)
	if err != nil {
		return err
	}
	request := ballot{term: c.term, id: m.From, instance: m.Instance}
	free := c.votedFor == request || (c.vote == 0 && c.leader == 0)
	reply.Reject = !free || !upToDate
	if !reply.Reject {
		c.vote, c.votedFor = m.From, request
		c.elapsed = 0
	}
	c.afterSync = append(c.afterSync, reply)
	return nil
}

// onPreVote handles a pre-vote request. It changes no state.
func (c *Core) onPreVote(m Message) error {
	reply := c.newMessage(MsgPreVoteReply, m.From)
	reply.Context = m.Instance
	upToDate, err := c.isUpToDate(m)
	if err != nil {
		return err
	}
	isAwaited, err := c.isAwaitingVoteOf(m)
	if err != nil {
		return err
	}
	if isAwaited {
		// The request or its reply may have been lost. Two candidates of one term would then ignore each
		// other's pre-votes permanently. Any reply to the repeated request ends the wait.
		return c.requestVote(m.From, MsgVote, false)
	}
	reply.Reject = !upToDate
	c.sendWhenDurable(reply, 0)
	return nil
}

// isAwaitingVoteOf reports whether the sender of a pre-vote request may be writing a vote for this
// node. Older versions start a pre-vote during that write, and would void their own vote by winning
// it.
func (c *Core) isAwaitingVoteOf(m Message) (bool, error) {
	if c.votes == nil || c.responders[m.From] || !c.members.IsVoter(m.From) {
		return false, nil
	}
	last, err := c.log.lastPosition()
	return last == Position{Index: m.Index, Term: m.LogTerm}, err
}

// onVoteReply records a vote, ignoring duplicates. It also ignores a vote granted to an earlier
// instance of this node, because the voter evaluated a different log.
func (c *Core) onVoteReply(m Message) error {
	if c.votes == nil || m.Context != c.cfg.Instance {
		return nil
	}
	c.responders[m.From] = true
	if _, counted := c.votes[m.From]; !counted {
		c.votes[m.From] = !m.Reject
	}
	return c.countVotes()
}

// onPreVoteReply is onVoteReply for a pre-vote.
func (c *Core) onPreVoteReply(m Message) error {
	if c.role != PreCandidate || m.Context != c.cfg.Instance {
		return nil
	}
	if c.votes != nil {
		c.responders[m.From] = true
	}
	if _, counted := c.preVotes[m.From]; !counted {
		c.preVotes[m.From] = !m.Reject
	}
	switch c.members.Tally(c.preVotes) {
	case VoteWon:
		return c.campaign(false)
	case VoteLost:
		c.becomeFollower(c.term, 0)
	}
	return nil
}

func (c *Core) countVotes() error {
	switch c.members.Tally(c.votes) {
	case VoteWon:
		return c.becomeLeader()
	case VoteLost:
		c.becomeFollower(c.term, 0)
	}
	return nil
}

// onDurable counts this node's own vote or log entries after they become durable.
func (c *Core) onDurable() error {
	switch {
	case c.role == Candidate && c.durableHard.Term == c.term && c.durableHard.Vote == c.cfg.ID:
		c.votes[c.cfg.ID] = true
		return c.countVotes()
	case c.role == Leader:
		return c.advanceCommit()
	}
	return nil
}

// becomeLeader starts the term with a no-op entry, which commits the entries of earlier terms (Raft
// §5.4.2, §8). If the log has no configuration entry yet, the leader appends a configuration entry
// instead of the no-op, because joining nodes have no other way to learn the initial members.
func (c *Core) becomeLeader() error {
	c.role, c.leader = Leader, c.cfg.ID
	c.votes, c.preVotes = nil, nil
	c.elapsed, c.voteTicks = 0, 0
	c.termStartIndex = c.log.last() + 1
	c.round, c.confirmed, c.transferee = 0, 0, 0
	e := Entry{Index: c.termStartIndex, Term: c.term, Kind: EntryNoop}
	if c.configs[len(c.configs)-1].index == 0 {
		e.Kind, e.Data = EntryMembers, AppendMembership(nil, c.members)
	}
	c.log.append(e)
	if err := c.applyConfigEntries([]Entry{e}); err != nil {
		return err
	}
	c.peers = nil
	c.setPeers()
	return nil
}

// becomeFollower steps down, or records a new term or leader. The vote is cleared only when the
// term changes.
func (c *Core) becomeFollower(term, leader uint64) {
	if leader != 0 {
		c.elapsed, c.voteTicks = 0, 0
		c.hasLeaderResigned = false
	}
	if term == c.term && leader == c.leader && c.role == Follower {
		return
	}
	if term != c.term {
		c.upstream, c.relay.targets = upstream{}, nil
	}
	if term > c.term {
		c.term, c.vote, c.voteTicks = term, 0, 0
	}
	if c.role != Follower {
		c.elapsed = 0
	}
	c.randomizeTimeout()
	c.role, c.leader = Follower, leader
	c.votes, c.preVotes = nil, nil
	c.peers, c.transferee = nil, 0
	c.regions = nil
	c.failReads()
}

// randomizeTimeout picks an election timeout in [ElectionTicks, ElectionMaxTicks) to make split
// votes unlikely (Raft §5.2).
func (c *Core) randomizeTimeout() {
	c.timeout = c.cfg.ElectionTicks + c.rng.IntN(c.cfg.ElectionMaxTicks-c.cfg.ElectionTicks)
}
