package raft

import "slices"

// A leader sends entries to one member of each other region, the relay, which passes them on to the learners there
// (relay.go, feed.go). Voters always get theirs from the leader. This file has the leader's choice; only speed depends on it.

// Times of the choice, in election timeouts.
const (
	// relayPatience is how long a relay may fail before it is replaced, or be out of a learner's reach before it is bypassed.
	relayPatience = 2
	// relayMemory is how long a replacement is remembered.
	relayMemory = 60
	// maxDoublings bounds how often replacements that follow each other double the patience.
	maxDoublings = 4
)

// region is what a leader knows of a region other than its own.
type region struct {
	name    string
	peers   []*peer
	relay   *peer  // nil until a member has answered
	match   uint64 // of the relay, at the last tick
	failing int    // ticks for which the relay was silent or did not get on, while another member answered
	// doublings counts recent replacements. Where one relay after another seems stuck, the line is slow, and each replacement
	// would send the same entries again.
	doublings int
	settled   int // ticks since the last replacement
}

// route is the part of a peer that says how entries reach it. It is zero in the leader's region.
type route struct {
	region     *region
	replica    bool   // it has no vote
	answered   bool   // it has answered a heartbeat, and so has told how far it is
	unreached  uint64 // the relay that it does not hear; 0 for none
	receiving  bool   // a large message to it got on since the last tick
	beaten     bool   // it was sent a round of heartbeats since the last tick
	shunned    int    // ticks for which it takes over only from a relay that fails
	announceIn int    // ticks until it is told the members again
}

// setRegions sorts the peers into the regions of the configuration in force. Relays stay what they are.
func (c *Core) setRegions() {
	self, _ := c.members.Get(c.cfg.ID)
	for _, r := range c.regions {
		r.peers = nil
	}
	for _, p := range c.peers {
		mb, _ := c.members.Get(p.id)
		if mb.Region == "" || mb.Region == self.Region {
			p.route = route{}
			c.reroute(p)
			continue
		}
		at := slices.IndexFunc(c.regions, func(r *region) bool { return r.name == mb.Region })
		if at < 0 {
			at, c.regions = len(c.regions), append(c.regions, &region{name: mb.Region})
		}
		p.region, p.replica, p.announceIn = c.regions[at], mb.Role.Learns(), 0
		p.region.peers = append(p.region.peers, p)
	}
	c.regions = slices.DeleteFunc(c.regions, func(r *region) bool { return len(r.peers) == 0 })
	for _, r := range c.regions {
		if len(r.peers) == 1 {
			r.appoint(r.peers[0])
		} else if !slices.Contains(r.peers, r.relay) {
			r.relay = nil
		}
		for _, p := range r.peers {
			c.reroute(p)
		}
	}
}

// tickRegions reviews the relay of each region.
func (c *Core) tickRegions() {
	for _, r := range c.regions {
		c.chooseRelay(r)
		for _, p := range r.peers {
			c.reroute(p)
			p.receiving, p.beaten = false, false
			p.shunned, p.announceIn = max(p.shunned-1, 0), max(p.announceIn-1, 0)
			if p.announceIn == 0 && p.match < c.configs[len(c.configs)-1].index {
				c.announce(p)
			}
		}
	}
}

// chooseRelay keeps a region's relay unless it fails, or another member saves the line a copy.
func (c *Core) chooseRelay(r *region) {
	if r.settled++; r.settled >= relayMemory*c.cfg.ElectionTicks {
		r.doublings = 0
	}
	next, relay := c.candidate(r), r.relay
	if next == nil {
		r.failing = 0 // the line may be down, which is not the relay's fault
		return
	}
	if relay == nil || !relay.answered || next.shunned == 0 && c.outdoes(next, relay) {
		r.appoint(next)
		return
	}
	patience := relayPatience * c.cfg.ElectionTicks
	switch {
	case relay.silent >= c.cfg.ElectionTicks && slices.ContainsFunc(r.peers, func(p *peer) bool { return p.unreached == relay.id }):
		r.failing = patience // else each learner that misses it would get a copy of its own meanwhile
	case relay.silent >= c.cfg.ElectionTicks:
		r.failing++
	case relay.match == r.match && relay.match < c.log.commit && relay.state != PeerSnapshot && !relay.receiving:
		r.failing++
		patience <<= r.doublings
	default:
		r.match, r.failing = relay.match, 0
	}
	if r.failing >= patience {
		relay.shunned = relayMemory * c.cfg.ElectionTicks
		if relay.silent < c.cfg.ElectionTicks {
			r.doublings, r.settled = min(r.doublings+1, maxDoublings), 0
		}
		r.appoint(next)
	}
}

func (r *region) appoint(p *peer) { r.relay, r.match, r.failing = p, p.match, 0 }

// candidate returns the member that would follow the relay; nil when no other is heard.
func (c *Core) candidate(r *region) (best *peer) {
	for _, p := range r.peers {
		if p != r.relay && p.answered && p.silent < c.cfg.ElectionTicks && (best == nil || p.ranksBefore(best)) {
			best = p
		}
	}
	return best
}

// ranksBefore prefers the peer whose last failure is longer ago, then the more advanced one, then a voter.
func (p *peer) ranksBefore(o *peer) bool {
	switch {
	case p.shunned != o.shunned:
		return p.shunned < o.shunned
	case p.match != o.match:
		return p.match > o.match
	}
	return !p.replica && o.replica
}

// outdoes says whether a peer has, or gets anyway, what the relay is still to be sent.
func (c *Core) outdoes(p, relay *peer) bool {
	switch {
	case !p.replica && relay.replica:
		return p.match >= relay.match
	case relay.state == PeerSnapshot:
		return p.match > relay.match && p.match+1 >= c.log.first()
	}
	return p.match >= relay.next
}

// reroute stops sending entries to a peer that a relay feeds, or begins again.
func (c *Core) reroute(p *peer) {
	relayed := p.replica && (p.region.relay == nil || p.region.relay != p && p.region.relay.id != p.unreached)
	switch {
	case relayed == (p.state == PeerRelayed):
	case relayed:
		p.state, p.paused, p.offerDue = PeerRelayed, false, false
		p.land()
	case p.match == 0:
		p.probe(c.log.last())
	default:
		p.probe(p.match + 1)
	}
}

// feeder is what a heartbeat tells a peer: the relay that it is to ask, its own id for none, 0 in the leader's region. A learner
// that is bypassed goes on asking, and so finds out when the relay is back.
func (p *peer) feeder() uint64 {
	switch {
	case p.region == nil:
		return 0
	case p.replica && p.region.relay != nil:
		return p.region.relay.id
	}
	return p.id
}

// onFeedReport takes what a member of another region adds to its answer to a heartbeat.
func (c *Core) onFeedReport(p *peer, m Message) {
	if p.region == nil || m.Reject || m.Context <= max(p.born, p.round) {
		return
	}
	p.answered, p.unreached, p.receiving = true, m.Hint, p.receiving || m.Transfer
	if p.state == PeerRelayed && m.Index <= c.log.last() {
		p.match = max(p.match, m.Index)
		p.next = p.match + 1
	}
}

// announce tells a peer who the members are, ahead of its log: it may not know its relay yet, nor who is near.
func (c *Core) announce(p *peer) {
	p.announceIn = c.cfg.ElectionTicks
	m := c.message(MsgMembers, p.id)
	m.Snapshot = &Snapshot{Index: c.configs[len(c.configs)-1].index, Term: c.term, Members: c.members}
	c.messages = append(c.messages, m)
}
