package raft

import (
	"cmp"
	"slices"
)

// A peer is the leader's replication state for another member (Raft figure 2, volatile state on
// leaders). match < next always holds. In PeerReplicate, all entries between match and next are in
// flight.
type peer struct {
	id uint64
	// instance is the member instance that this state describes. If the configuration records no
	// instance, the field is 0 until the first response supplies it.
	instance     uint64
	createdRound uint64 // last heartbeat round started before this state was created
	lost         bool   // the peer has lost acknowledged entries
	state        PeerState
	match        uint64 // last index known to be durable on the peer and to match the leader's log
	next         uint64 // next index to send
	sentCommit   uint64 // highest commit index sent

	paused        bool             // PeerProbe: an append is in flight, and the next must wait for its reply
	inflight      []inflightAppend // PeerReplicate: non-empty appends in flight, oldest first
	inflightBytes uint64           // total Data in flight
	waited        int              // ticks spent waiting for an append reply

	silent   int    // ticks since the last contact
	round    uint64 // latest heartbeat round acknowledged
	offerIn  int    // PeerSnapshot: ticks until the offer is resent
	offerDue bool   // PeerSnapshot: send the offer in the next Ready

	removedIndex uint64 // index of the configuration that removed the peer, or 0 for a member
	removedTicks int    // ticks since that configuration was appended
	lastRound    uint64 // round that notifies the peer that its removal is committed, or 0

	route
}

// An inflightAppend is an append that has not been acknowledged.
type inflightAppend struct {
	last          uint64
	inflightBytes uint64
}

// findPeer returns the state for a peer, or nil if this node is not the leader or does not
// replicate to it.
func (c *Core) findPeer(id uint64) *peer {
	i, ok := slices.BinarySearchFunc(c.peers, id, func(p *peer, id uint64) int { return cmp.Compare(p.id, id) })
	if !ok {
		return nil
	}
	return c.peers[i]
}

// matchesInstance reports whether a response from the given instance applies to this peer.
func (p *peer) matchesInstance(instance uint64) bool {
	return p.instance == 0 || p.instance == instance
}

// respondingPeer returns the sender of a current-term message, or nil if it is not a peer. If a
// different instance responds, the peer's state is reset. That is possible only while the
// configuration records no instance for the peer.
func (c *Core) respondingPeer(m Message) *peer {
	p := c.findPeer(m.From)
	if p == nil {
		return nil
	}
	if !p.matchesInstance(m.Instance) {
		*p = peer{id: p.id, createdRound: c.round, next: c.log.last()}
		c.setRegions()
	}
	p.instance = m.Instance
	return p
}

// becomeProbe switches to searching for the match point, starting at index next.
func (p *peer) becomeProbe(next uint64) {
	p.state, p.next, p.paused = PeerProbe, next, false
	p.clearInflight()
}

// becomeReplicate switches to pipelining entries after the match index.
func (p *peer) becomeReplicate() {
	p.state, p.next, p.paused = PeerReplicate, p.match+1, false
	p.clearInflight()
}

// addInflight records that entries, which start at p.next, have been sent.
func (p *peer) addInflight(entries []Entry) {
	f := inflightAppend{last: entries[len(entries)-1].Index, inflightBytes: dataBytes(entries)}
	p.inflight, p.inflightBytes, p.next = append(p.inflight, f), p.inflightBytes+f.inflightBytes, f.last+1
}

// remoteInflightFactor multiplies the in-flight append limit for a peer in another region, where
// round trips are much longer.
const remoteInflightFactor = 16

// hasInflightCapacity reports whether another append may be sent to the peer.
func (p *peer) hasInflightCapacity(cfg *Config) bool {
	most := cfg.MaxInflightAppends
	if p.region != nil {
		most *= remoteInflightFactor
	}
	return len(p.inflight) < most && p.inflightBytes < cfg.MaxInflightBytes
}

// lastSendable returns the last index that may be sent to the peer. A remote learner receives only
// committed entries, so that it can apply and relay them without waiting for a second message.
func (p *peer) lastSendable(log *raftLog) uint64 {
	if p.remoteLearner {
		return log.commit
	}
	return log.last()
}

// pipelinesCommit reports whether the commit index is sent directly after in-flight entries,
// without waiting for their acknowledgement.
func (p *peer) pipelinesCommit() bool { return p.region != nil && p.state == PeerReplicate }

// clearInflight forgets all in-flight appends.
func (p *peer) clearInflight() { p.inflight, p.inflightBytes, p.waited = p.inflight[:0], 0, 0 }

// ackInflight removes the in-flight appends covered by an acknowledgement of index.
func (p *peer) ackInflight(index uint64) {
	n := 0
	for n < len(p.inflight) && p.inflight[n].last <= index {
		p.inflightBytes -= p.inflight[n].inflightBytes
		n++
	}
	p.inflight = slices.Delete(p.inflight, 0, n)
}

// hasInflight reports whether an append is awaiting a reply.
func (p *peer) hasInflight() bool { return len(p.inflight) > 0 || p.paused }

// status returns the peer's entry for Status.
func (p *peer) status(electionTicks int) PeerStatus {
	n := len(p.inflight)
	if p.paused {
		n = 1
	}
	return PeerStatus{
		ID: p.id, Instance: p.instance, Match: p.match, Next: p.next, Inflight: n, State: p.state,
		Active: p.silent < electionTicks, SilentTicks: min(p.silent, electionTicks),
		NeedsSnapshot: p.state == PeerSnapshot, Lost: p.lost,
	}
}
