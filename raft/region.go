package raft

import "slices"

// The leader sends entries to one member of each remote region, the relay, which forwards them to
// the region's learners (see relay.go and upstream.go). Voters always receive entries directly from
// the leader. This file implements relay selection, which affects only performance.

// Relay selection parameters. Durations are in election timeouts.
const (
	// relayTimeout is how long a relay may fail before it is replaced. It is also how long a
	// learner may be unable to reach the relay before the leader replicates to that learner
	// directly.
	relayTimeout = 2
	// relayPenalty is how long the leader remembers that it replaced a failing relay.
	relayPenalty = 60
	// maxDoublings limits the exponential backoff of relayTimeout after consecutive replacements.
	maxDoublings = 4
)

// A region is the leader's state for a remote region.
type region struct {
	name    string
	peers   []*peer
	relay   *peer  // nil until a member has responded
	match   uint64 // the relay's match index at the last tick
	failing int    // ticks for which the relay has been silent or stalled while another member responded
	// doublings counts recent replacements. If several relays in a row appear stalled, the link is
	// slow, and each replacement would only resend the same entries.
	doublings     int
	sinceReplaced int // ticks since the last replacement
}

// A route describes how entries reach a peer. It is zero for peers in the leader's region.
type route struct {
	region           *region
	remoteLearner    bool   // the peer is a non-voter in a remote region
	responded        bool   // the peer has reported its progress in a heartbeat reply
	unreachableRelay uint64 // relay that the peer cannot reach, or 0
	receiving        bool   // a large message to the peer made progress since the last tick
	heartbeatSent    bool   // a heartbeat round was sent to the peer since the last tick
	penalty          int    // remaining ticks during which the peer may replace only a failing relay
	announceIn       int    // ticks until the configuration is announced again
}

// setRegions groups the peers by region according to the current configuration. Existing relays are
// kept.
func (c *Core) setRegions() {
	self, _ := c.members.Get(c.cfg.ID)
	for _, r := range c.regions {
		r.peers = nil
	}
	for _, p := range c.peers {
		mb, _ := c.members.Get(p.id)
		if mb.Region == "" || mb.Region == self.Region {
			p.route = route{}
			p.updateRoute(c.log)
			continue
		}
		at := slices.IndexFunc(c.regions, func(r *region) bool { return r.name == mb.Region })
		if at < 0 {
			at, c.regions = len(c.regions), append(c.regions, &region{name: mb.Region})
		}
		p.region, p.remoteLearner, p.announceIn = c.regions[at], mb.Role.IsNonVoting(), 0
		p.region.peers = append(p.region.peers, p)
	}
	c.regions = slices.DeleteFunc(c.regions, func(r *region) bool { return len(r.peers) == 0 })
	for _, r := range c.regions {
		if len(r.peers) == 1 {
			r.setRelay(r.peers[0])
		} else if !slices.Contains(r.peers, r.relay) {
			r.relay = nil
		}
		for _, p := range r.peers {
			p.updateRoute(c.log)
		}
	}
}

// tickRegions reevaluates the relay of each region.
func (c *Core) tickRegions() {
	for _, r := range c.regions {
		r.chooseRelay(c.log, c.cfg.ElectionTicks)
		for _, p := range r.peers {
			p.updateRoute(c.log)
			p.receiving, p.heartbeatSent = false, false
			p.penalty, p.announceIn = max(p.penalty-1, 0), max(p.announceIn-1, 0)
			if p.announceIn == 0 && p.match < c.configs[len(c.configs)-1].index {
				c.announceMembers(p)
			}
		}
	}
}

// chooseRelay replaces the region's relay if the relay is failing. It also switches to another
// member if that avoids sending entries over the link twice.
func (r *region) chooseRelay(log *raftLog, electionTicks int) {
	r.sinceReplaced++
	if r.sinceReplaced >= relayPenalty*electionTicks {
		// No relay has stalled for a long time, so the link no longer counts as slow.
		r.doublings = 0
	}

	next, relay := r.bestCandidate(electionTicks), r.relay
	if next == nil {
		r.failing = 0 // the link may be down, which is not the relay's fault
		return
	}

	// Switch without waiting if there is no relay that has responded, or if next saves traffic. A
	// member with a penalty has recently failed as the relay, so it may replace only a failing
	// relay, below.
	if relay == nil || !relay.responded || (next.penalty == 0 && next.isBetterRelay(relay, log)) {
		r.setRelay(next)
		return
	}

	// Count the ticks for which the relay has been silent or stalled. A relay that is receiving a
	// snapshot or a large message is not stalled, although its match index stands still.
	timeout := relayTimeout * electionTicks
	isSilent := relay.silent >= electionTicks
	isStalled := relay.match == r.match && relay.match < log.commit && relay.state != PeerSnapshot && !relay.receiving
	switch {
	case isSilent && slices.ContainsFunc(r.peers, func(p *peer) bool { return p.unreachableRelay == relay.id }):
		r.failing = timeout // replace it now, or each learner that cannot reach it would get its own copy
	case isSilent:
		r.failing++
	case isStalled:
		// The relay responds, but makes no progress although it lacks committed entries. The cause
		// may be a slow link, so each such replacement doubles the timeout.
		r.failing++
		timeout <<= r.doublings
	default:
		r.match, r.failing = relay.match, 0
	}

	if r.failing >= timeout {
		relay.penalty = relayPenalty * electionTicks
		if !isSilent {
			// The relay was stalled. A silent relay is no evidence of a slow link.
			r.doublings, r.sinceReplaced = min(r.doublings+1, maxDoublings), 0
		}
		r.setRelay(next)
	}
}

func (r *region) setRelay(p *peer) { r.relay, r.match, r.failing = p, p.match, 0 }

// bestCandidate returns the best replacement for the relay, or nil if no other member is active.
func (r *region) bestCandidate(electionTicks int) (best *peer) {
	for _, p := range r.peers {
		if p != r.relay && p.responded && p.silent < electionTicks && (best == nil || p.ranksBefore(best)) {
			best = p
		}
	}
	return best
}

// ranksBefore reports whether p is a better candidate than o. It prefers the peer that has gone
// longer without failing as a relay, then the higher match index, then a voter.
func (p *peer) ranksBefore(o *peer) bool {
	switch {
	case p.penalty != o.penalty:
		return p.penalty < o.penalty
	case p.match != o.match:
		return p.match > o.match
	}
	return !p.remoteLearner && o.remoteLearner
}

// isBetterRelay reports whether p already has, or will receive anyway, the entries that the current
// relay still needs.
func (p *peer) isBetterRelay(relay *peer, log *raftLog) bool {
	switch {
	case !p.remoteLearner && relay.remoteLearner:
		return p.match >= relay.match
	case relay.state == PeerSnapshot:
		return p.match > relay.match && p.match+1 >= log.first()
	}
	return p.match >= relay.next
}

// updateRoute switches the peer between direct and relayed replication as needed.
func (p *peer) updateRoute(log *raftLog) {
	relayed := p.remoteLearner && (p.region.relay == nil || (p.region.relay != p && p.region.relay.id != p.unreachableRelay))
	switch {
	case relayed == (p.state == PeerRelayed):
	case relayed:
		p.state, p.paused, p.offerDue = PeerRelayed, false, false
		p.clearInflight()
	case p.match == 0:
		p.becomeProbe(log.last())
	default:
		p.becomeProbe(p.match + 1)
	}
}

// relayHint returns the Hint for a heartbeat to p. The hint is the ID of the relay that p should
// use, or p's own ID if p should use no relay. It is 0 if p is in the leader's region. A bypassed
// learner keeps polling its relay and so detects when the relay is reachable again.
func (p *peer) relayHint() uint64 {
	switch {
	case p.region == nil:
		return 0
	case p.remoteLearner && p.region.relay != nil:
		return p.region.relay.id
	}
	return p.id
}

// onRelayReport records the relay information in a heartbeat reply from a remote region.
func (c *Core) onRelayReport(p *peer, m Message) {
	if p.region == nil || m.Reject || m.Context <= max(p.createdRound, p.round) {
		return
	}
	p.responded, p.unreachableRelay, p.receiving = true, m.Hint, p.receiving || m.Transfer
	if p.state == PeerRelayed && m.Index <= c.log.last() {
		p.match = max(p.match, m.Index)
		p.next = p.match + 1
	}
}

// announceMembers sends the configuration to a peer ahead of its log, because the peer may not yet
// know its relay or which members share its region.
func (c *Core) announceMembers(p *peer) {
	p.announceIn = c.cfg.ElectionTicks
	m := c.newMessage(MsgMembers, p.id)
	m.Snapshot = &Snapshot{Index: c.configs[len(c.configs)-1].index, Term: c.term, Members: c.members}
	c.messages = append(c.messages, m)
}
