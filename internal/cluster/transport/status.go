package transport

// PeerStatus describes the connections to one peer.
type PeerStatus struct {
	ID        uint64
	Addr      string // address from SetPeers; empty for a reply-only peer
	Connected bool   // the Messages connection is up
	Bulk      bool   // the Bulk connection is up
	Inbound   int    // number of connections from the peer
	LastError string // why the Messages connection is down; empty while it is up and before the first attempt

	SentBytes     uint64 // this and the following fields cover all classes
	ReceivedBytes uint64
	QueuedFrames  int
	QueuedBytes   int
	DroppedFrames uint64
}

// Peers returns the status of each peer, by ascending ID.
func (t *Transport) Peers() []PeerStatus {
	t.mu.Lock()
	defer t.mu.Unlock()
	var all []PeerStatus
	table := t.peerTable()
	for _, id := range sortedIDs(table) {
		p := table[id]
		st := PeerStatus{ID: id, Inbound: p.inbound, Bulk: p.stream(Bulk).isConnected()}
		for i, s := range p.streams {
			st.SentBytes += s.sent.bytes.Load()
			st.ReceivedBytes += p.received[i].bytes.Load()
			frames, bytes := s.queue.load()
			st.QueuedFrames += frames
			st.QueuedBytes += bytes
			for r := range s.dropped {
				st.DroppedFrames += s.dropped[r].Load()
			}
		}
		s := p.stream(Messages)
		s.mu.Lock()
		st.Addr, st.Connected = s.addr, s.connected
		if s.lastErr != nil {
			st.LastError = s.lastErr.Error()
		}
		s.mu.Unlock()
		all = append(all, st)
	}
	return all
}

// PeerLevel returns the Options.Level that a peer reported in its last reply to a hello. A
// peer reports its level again after every restart. known is false if the peer has not replied
// yet.
func (t *Transport) PeerLevel(id uint64) (level uint16, known bool) {
	p := t.peerTable()[id]
	if p == nil {
		return 0, false
	}
	v := p.level.Load()
	return uint16(max(v, 1) - 1), v > 0
}

// inboundCount returns the number of open inbound connections.
func (t *Transport) inboundCount() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.conns)
}
