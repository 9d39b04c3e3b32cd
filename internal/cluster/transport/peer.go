package transport

import (
	"context"
	"maps"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/raft"
)

// A peer is a node to which frames are sent. Most peers are listed by SetPeers. An unlisted node is
// a peer if it considers this node a member and expects replies.
type peer struct {
	id      uint64
	streams [len(classes)]*stream
	stop    context.CancelFunc // stops the streams

	received [len(classes)]counts
	level    atomic.Uint32             // its last reported feature level plus 1; 0 if unknown
	location atomic.Pointer[placement] // nil until SetPeers lists it

	// Guarded by Transport.mu.
	listed  bool // listed by SetPeers
	inbound int  // connections on which it considers this node a member
}

// counts holds the frame and byte counters of one class.
type counts struct {
	frames, bytes atomic.Uint64
}

func (p *peer) stream(c Class) *stream { return p.streams[c-Messages] }

// setLevel records the feature level that the peer reported.
func (p *peer) setLevel(level uint16) { p.level.Store(uint32(level) + 1) }

// markListed records that SetPeers listed the peer at addr.
func (p *peer) markListed(addr string) {
	p.listed = true
	for _, s := range p.streams {
		s.setAddr(addr)
		s.setReplyOnly(false)
	}
}

// markUnlisted records that SetPeers omitted the peer.
func (p *peer) markUnlisted() {
	p.listed = false
	for _, s := range p.streams {
		s.setReplyOnly(true)
	}
}

// noteContact tells the streams that the peer has connected and advertised addr.
func (p *peer) noteContact(addr string) {
	for _, s := range p.streams {
		s.setAdvertised(addr)
	}
}

// addPeer starts the streams of a peer. The streams dial the address from SetPeers or the address
// that the peer advertised. The caller must hold t.mu, and t must not be closed.
func (t *Transport) addPeer(id uint64, listed bool, addr, advertised string) *peer {
	ctx, stop := context.WithCancel(context.Background())
	p := &peer{id: id, stop: stop, listed: listed}
	for i, c := range classes {
		s := newStream(t, p, c)
		s.addr, s.advertised = addr, advertised
		s.replyOnly.Store(!listed)
		p.streams[i] = s
	}
	for _, s := range p.streams {
		t.wg.Go(func() { s.run(ctx) })
	}
	t.setTable(func(m map[uint64]*peer) { m[id] = p })
	return p
}

// dropPeer stops a peer's streams and drops their queues. The caller must hold t.mu.
func (t *Transport) dropPeer(p *peer) {
	t.setTable(func(m map[uint64]*peer) { delete(m, p.id) })
	p.stop()
	for _, s := range p.streams {
		s.countDropped(dropClosed, s.queue.rejectAll(dropClosed))
	}
}

// setTable publishes a modified copy of the peer table. The caller must hold t.mu.
func (t *Transport) setTable(change func(map[uint64]*peer)) {
	m := maps.Clone(t.peerTable())
	if m == nil {
		m = make(map[uint64]*peer)
	}
	change(m)
	t.peers.Store(&m)
}

// peerTable returns the current peers. The map must not be modified.
func (t *Transport) peerTable() map[uint64]*peer {
	if m := t.peers.Load(); m != nil {
		return *m
	}
	return nil
}

// retainPeer counts a connection on which a node considers this node a member. An unlisted node
// becomes a peer while it has such a connection, so that it can receive replies: either side may
// have a newer membership. Reply-only connections do not count, or two nodes could keep each other
// as peers forever.
func (t *Transport) retainPeer(id uint64, addr string) (*peer, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return nil, ErrClosed
	}
	p := t.peerTable()[id]
	if p == nil {
		if n := t.countUnlisted(); n >= maxUnlisted {
			return nil, newRejection(rejectedFull, "%d nodes that are not members are connected to node %d", n, t.o.ID)
		}
		p = t.addPeer(id, false, "", addr)
	}
	p.inbound++
	return p, nil
}

// maxUnlisted limits the peers that SetPeers did not list.
const maxUnlisted = raft.MaxMembers

// countUnlisted returns the number of unlisted peers. The caller must hold t.mu.
func (t *Transport) countUnlisted() int {
	n := 0
	for _, p := range t.peerTable() {
		if !p.listed {
			n++
		}
	}
	return n
}

// releasePeer undoes retainPeer.
func (t *Transport) releasePeer(p *peer) {
	t.mu.Lock()
	defer t.mu.Unlock()
	p.inbound--
	if p.inbound == 0 && !p.listed && t.peerTable()[p.id] == p {
		t.dropPeer(p)
	}
}
