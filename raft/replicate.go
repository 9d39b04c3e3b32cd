package raft

import (
	"errors"
	"slices"
)

// setPeers updates the peers to match the current configuration. Removed members are kept for a
// while so that they learn of their removal.
func (c *Core) setPeers() {
	last := len(c.configs) - 1
	var peers []*peer
	old := c.peers
	for _, mb := range c.members.Members { // sorted by ID, like peers
		for len(old) > 0 && old[0].id < mb.ID {
			peers = append(peers, old[0].markRemoved(c.configs[last].index))
			old = old[1:]
		}
		switch {
		case mb.ID == c.cfg.ID:
		case len(old) > 0 && old[0].id == mb.ID:
			p := old[0]
			// the ID belongs to a new instance
			if p.removedIndex != 0 || !c.members.HasInstance(p.id, p.instance) {
				p = &peer{id: mb.ID, instance: mb.Instance, createdRound: c.round, next: c.log.last()}
			}
			peers, old = append(peers, p), old[1:]
		default:
			peers = append(peers, &peer{id: mb.ID, instance: mb.Instance, createdRound: c.round, next: c.log.last()})
		}
	}
	for _, p := range old {
		peers = append(peers, p.markRemoved(c.configs[last].index))
	}
	c.peers = peers
	c.setRegions()
}

func (p *peer) markRemoved(index uint64) *peer {
	if p.removedIndex == 0 {
		p.removedIndex, p.removedTicks = index, 0
	}
	return p
}

// dropRemovedPeers stops replicating to removed members. A member is dropped once it has learned
// that its removal is committed, or after two election timeouts.
func (c *Core) dropRemovedPeers() {
	kept := c.peers[:0]
	for _, p := range c.peers {
		if p.removedIndex == 0 || (p.removedTicks < 2*c.cfg.ElectionTicks && (p.lastRound == 0 || p.round < p.lastRound)) {
			kept = append(kept, p)
		}
	}
	clear(c.peers[len(kept):])
	c.peers = kept
}

// pendingSends reports whether the next Ready should send the peer entries, a new commit index, or
// a snapshot offer.
func (p *peer) pendingSends(cfg *Config, log *raftLog) (entries, commit, offer bool) {
	switch p.state {
	case PeerRelayed:
		return false, false, false
	case PeerSnapshot:
		offer = p.offerDue
	case PeerProbe:
		entries = !p.paused && p.next <= p.lastSendable(log)
	case PeerReplicate:
		entries = p.next <= p.lastSendable(log) && p.hasInflightCapacity(cfg)
	}
	if p.pipelinesCommit() {
		return entries, p.sentCommit < min(p.next-1, log.commit), offer
	}
	return entries, p.sentCommit < min(p.match, log.commit), offer
}

func (c *Core) hasPendingSends() bool {
	for _, p := range c.peers {
		if entries, commit, offer := p.pendingSends(&c.cfg, c.log); entries || commit || offer {
			return true
		}
	}
	return slices.ContainsFunc(c.relay.targets, func(n *relayTarget) bool {
		return n.needsMessage(&c.cfg, c.log)
	})
}

// sendPending builds at most one message for each peer. Entries proposed since the last Ready go in
// one append, along with the commit index. If there are no entries, the commit index is sent in a
// heartbeat that requests no reply.
func (c *Core) sendPending() error {
	var shared entryCache
	for _, p := range c.peers {
		entries, commit, offer := p.pendingSends(&c.cfg, c.log)
		if entries {
			if err := c.sendAppend(p, &shared); err != nil {
				return err
			}
			offer = p.offerDue
		} else if commit && p.pipelinesCommit() {
			if err := c.sendAppend(p, nil); err != nil { // a heartbeat could overtake the entries
				return err
			}
		} else if commit {
			c.sendHeartbeat(p, 0)
		}
		if offer {
			c.sendOffer(p)
		}
	}
	return c.sendRelayMessages()
}

// An entryCache lets peers that need the same range in one Ready share a slice of entries.
type entryCache struct {
	first, last uint64
	entries     []Entry
}

// get returns the entries in [first, last] that fit in one message.
func (b *entryCache) get(c *Core, first, last uint64) ([]Entry, error) {
	if b.first == first && b.last == last {
		return b.entries, nil
	}
	hi := min(last+1, first+MaxMessageEntries)
	entries, err := c.log.slice(first, hi, c.cfg.MaxAppendBytes)
	if err != nil {
		return entries, err
	}
	b.first, b.last, b.entries = first, last, entries
	return entries, nil
}

// sendAppend sends entries starting at p.next. If shared is nil, it sends an empty append, which
// only checks that the preceding entry matches.
func (c *Core) sendAppend(p *peer, shared *entryCache) error {
	m := c.newMessage(MsgAppend, p.id)
	m.Index, m.Commit = p.next-1, c.log.commit
	var err error
	if m.LogTerm, err = c.log.term(m.Index); err == nil && shared != nil {
		m.Entries, err = shared.get(c, p.next, p.lastSendable(c.log))
		if p.state == PeerProbe && dataBytes(m.Entries) >= LargeBytes {
			m.Entries = nil // find the match point before sending a large message
		}
	}
	if errors.Is(err, ErrCompacted) {
		p.state, p.offerDue = PeerSnapshot, true
		p.clearInflight()
		return nil
	}
	if err != nil {
		return err
	}
	c.messages = append(c.messages, m)
	last := m.Index + uint64(len(m.Entries))
	p.sentCommit = max(p.sentCommit, min(m.Commit, last))
	if p.state == PeerProbe {
		p.paused = true
	}
	if len(m.Entries) == 0 || p.paused {
		return nil
	}
	p.addInflight(m.Entries)
	return nil
}

func dataBytes(entries []Entry) (sum uint64) {
	for i := range entries {
		sum += uint64(len(entries[i].Data))
	}
	return sum
}

// onAppendReply updates a peer's match index. Replies may be delayed, duplicated or reordered. The
// match index never decreases, because entries acknowledged in this term stay durable, and
// rejections at or below it are ignored.
func (c *Core) onAppendReply(m Message) error {
	p := c.respondingPeer(m)
	if p == nil || m.Index > c.log.last() {
		return nil
	}
	if m.Reject {
		return c.onAppendRejected(p, m)
	}
	p.waited = 0
	p.match = max(p.match, m.Index)
	p.next = max(p.next, p.match+1)
	p.ackInflight(p.match)
	if p.state == PeerProbe || (p.state == PeerSnapshot && p.match+1 >= c.log.first()) {
		p.becomeReplicate()
	}
	if err := c.advanceCommit(); err != nil {
		return err
	}
	c.continueTransfer(p)
	return nil
}

// onAppendRejected moves next back to the last index at which the logs can match, using the peer's
// hint and the local log.
func (c *Core) onAppendRejected(p *peer, m Message) error {
	stale := m.Index <= p.match || (p.state == PeerProbe && m.Index != p.next-1)
	if stale || p.state == PeerSnapshot || p.state == PeerRelayed {
		return nil
	}
	hint := max(p.match, min(m.Hint, m.Index-1))
	floor := max(p.match, c.log.first()-1)
	at, err := c.log.findMatchHint(min(floor, hint), hint, m.HintTerm)
	if errors.Is(err, ErrCompacted) {
		at, err = hint, nil // compacted concurrently; sendAppend checks whether the entry is still available
	}
	if err != nil {
		return err
	}
	p.becomeProbe(at + 1)
	return nil
}

// advanceCommit commits the entries that a quorum has stored. Only an entry of the current term is
// committed by counting replicas; earlier entries commit with it (Raft §5.4.2, figure 8). The
// leader's own copy counts only once it is durable.
func (c *Core) advanceCommit() error {
	quorum := c.members.QuorumIndex(c.matchOf)
	if quorum <= c.log.commit {
		return nil
	}
	t, err := c.log.term(quorum)
	if err != nil {
		return err
	}
	if t != c.term {
		return nil
	}
	c.log.commitTo(quorum)
	c.releaseReads()
	return c.onMembersCommitted()
}

// matchOf returns the last index known to be durable on a node.
func (c *Core) matchOf(id uint64) uint64 {
	if id == c.cfg.ID {
		return c.log.durable
	}
	if p := c.quorumPeer(id); p != nil {
		return p.match
	}
	return 0
}
