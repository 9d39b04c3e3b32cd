package raft

import "slices"

// A readRequest is a ReadIndex request waiting on the leader.
type readRequest struct {
	context uint64
	from    uint64 // sender of the MsgReadIndex, or 0 for a local read
	index   uint64 // commit index on arrival; 0 before the term's first commit
	round   uint64 // heartbeat round, dispatched after arrival, that must be confirmed
}

// A readBatch is a group of reads that a follower forwarded in one MsgReadIndex.
type readBatch struct {
	token    uint64 // identifies the batch in messages
	contexts []uint64
	age      int  // in ticks
	closed   bool // the message has been dispatched and may already be answered, so later reads must not join
}

// ReadIndex requests an index at which a linearizable read can be served (Raft §8, thesis §6.4). It
// can be called on the leader or on any node that knows the leader. Each successful call produces
// exactly one ReadState with the given context. The state is marked Lost if the leader changes or
// does not respond within an election timeout.
//
// ReadIndex returns a *NotLeaderError if no leader is known, and ErrOverloaded if too many reads
// are pending.
func (c *Core) ReadIndex(context uint64) error {
	switch {
	case c.fault != nil:
		return c.fault
	case c.leader == 0:
		return &NotLeaderError{}
	case len(c.reads)+c.forwardedCount+len(c.readStates) >= c.cfg.MaxPendingReads:
		return ErrOverloaded
	case c.role == Leader:
		c.addRead(0, context)
	default:
		c.forwardRead(context)
	}
	return nil
}

// addRead queues a read on the leader. All reads that arrive before a heartbeat round is dispatched
// share that round. An earlier round is insufficient, because a new leader may have committed entries
// between that round and the read's arrival (thesis §6.4).
func (c *Core) addRead(from, context uint64) {
	isIdle := c.confirmed == c.round
	r := readRequest{context: context, from: from, round: c.round + 1}
	if !isIdle && !c.isRoundDispatched {
		r.round = c.round
	}
	if c.log.commit >= c.termStartIndex {
		r.index = c.log.commit
	}

	c.reads = append(c.reads, r)
	if isIdle {
		c.beginReadRound()
	}
}

// beginReadRound is like beginRound, but asks only the peer that was first to confirm the last round,
// if that peer and the leader are a quorum. If that peer has failed, the reads wait for the next
// periodic round, which goes to all peers and finds another one.
func (c *Core) beginReadRound() {
	p := c.quorumPeer(c.confirmer)
	if p == nil || !c.isQuorumWith(p.id) {
		c.beginRound()
		return
	}

	// Unlike beginRound, this leaves c.elapsed running, so that reads cannot postpone the periodic round.
	c.advanceRound()
	c.sendHeartbeat(p, c.round)
	c.confirmRounds() // a sole voter is its own quorum
}

// isQuorumWith reports whether this node and another one are a quorum. In a joint configuration, they
// must be a majority of both voter sets.
func (c *Core) isQuorumWith(other uint64) bool {
	return c.members.QuorumIndex(func(id uint64) uint64 {
		if id == c.cfg.ID || id == other {
			return 1
		}
		return 0
	}) == 1
}

// releaseReads completes the reads whose round is confirmed. It waits until an entry of the current
// term is committed, because until then the commit index may be lower than the index of a write
// that a previous leader acknowledged (Raft §8).
func (c *Core) releaseReads() {
	if c.log.commit < c.termStartIndex {
		return
	}
	n := 0
	for i := range c.reads {
		r := &c.reads[i]
		if r.index == 0 {
			r.index = c.log.commit
		}
		if r.round > c.confirmed {
			continue // rounds are ascending; keep iterating only to set the index
		}
		n++
		if r.from == 0 {
			c.readStates = append(c.readStates, ReadState{Context: r.context, Index: r.index})
		} else {
			c.sendReadIndexReply(r.from, r.context, r.index)
		}
	}
	c.reads = slices.Delete(c.reads, 0, n)
}

func (c *Core) sendReadIndexReply(to, token, index uint64) {
	m := c.newMessage(MsgReadIndexReply, to)
	m.Context, m.Index = token, index
	c.messages = append(c.messages, m)
}

// onReadIndex handles a read forwarded by a follower.
func (c *Core) onReadIndex(m Message) {
	switch {
	case c.role == Leader && c.isConfirmedBySender(m):
		c.sendReadIndexReply(m.From, m.Context, c.log.commit)
	case c.role == Leader && len(c.reads)+len(c.readStates) < c.cfg.MaxPendingReads:
		c.addRead(m.From, m.Context)
	default:
		reply := c.newMessage(MsgReadIndexReply, m.From)
		reply.Context, reply.Reject = m.Context, true
		c.messages = append(c.messages, reply)
	}
}

// isConfirmedBySender reports whether a forwarded read needs no heartbeat round.
//
// A round shows that a quorum was still in this term after the read had arrived, so that no later
// leader can have committed an entry before the read. A MsgReadIndex shows the same for its sender,
// which sent it in this term after the read had arrived. The leader is in this term now, which is
// later still. If the two are a quorum, they are the round. A delayed or repeated message proves no
// less, because it confirms only the reads that it was sent for.
func (c *Core) isConfirmedBySender(m Message) bool {
	p := c.quorumPeer(m.From)
	if p == nil || !c.isQuorumWith(p.id) {
		return false
	}

	// A sender that has lost acknowledged entries may have forgotten a later term too (see dataloss.go).
	// A last entry of this term shows that its log is the leader's up to that entry.
	hasKeptEntries := p.instance == m.Instance && m.LogTerm == c.term && m.Index >= p.match
	// As in releaseReads, the commit index is complete only once it is of this term.
	return hasKeptEntries && c.log.commit >= c.termStartIndex
}

// forwardRead forwards a read to the leader. Reads in the same Ready share one message.
func (c *Core) forwardRead(context uint64) {
	if n := len(c.forwarded); n == 0 || c.forwarded[n-1].closed {
		c.readToken++
		c.forwarded = append(c.forwarded, readBatch{token: c.readToken})
		c.sendReadIndex(c.readToken)
	}
	group := &c.forwarded[len(c.forwarded)-1]
	group.contexts = append(group.contexts, context)
	c.forwardedCount++
}

func (c *Core) sendReadIndex(token uint64) {
	m := c.newMessage(MsgReadIndex, c.leader)
	m.Context = token
	// Without the position, the leader confirms the reads with a round.
	if last, err := c.log.lastPosition(); err == nil {
		m.Index, m.LogTerm = last.Index, last.Term
	}
	c.messages = append(c.messages, m)
}

// onReadIndexReply completes a batch of forwarded reads. Tokens are never reused, so a late reply
// cannot match another batch.
func (c *Core) onReadIndexReply(m Message) {
	for i := range c.forwarded {
		if c.forwarded[i].token == m.Context {
			c.completeReadBatch(i, ReadState{Index: m.Index, Lost: m.Reject})
			return
		}
	}
}

func (c *Core) completeReadBatch(i int, s ReadState) {
	for _, context := range c.forwarded[i].contexts {
		s.Context = context
		c.readStates = append(c.readStates, s)
	}
	c.forwardedCount -= len(c.forwarded[i].contexts)
	c.forwarded = slices.Delete(c.forwarded, i, i+1)
}

// tickReads resends forwarded reads after half an election timeout and fails them after a full
// election timeout.
func (c *Core) tickReads() {
	for i := 0; i < len(c.forwarded); {
		g := &c.forwarded[i]
		g.age++
		if g.age >= c.upstream.scaleTimeout(c.cfg.ElectionTicks) {
			c.completeReadBatch(i, ReadState{Lost: true})
			continue
		}
		if g.age == (c.cfg.ElectionTicks+1)/2 && c.leader != 0 {
			c.sendReadIndex(g.token)
		}
		i++
	}
}

// failReads reports all pending reads as lost after a leadership change. Followers that forwarded
// reads to this node fail them when they observe the change.
func (c *Core) failReads() {
	for _, r := range c.reads {
		if r.from == 0 {
			c.readStates = append(c.readStates, ReadState{Context: r.context, Lost: true})
		}
	}
	c.reads = nil
	for len(c.forwarded) > 0 {
		c.completeReadBatch(0, ReadState{Lost: true})
	}
}
