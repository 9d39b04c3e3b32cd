package transport

import "time"

// copyPrefix precedes the original's address in the reason of a rejectedCopy verdict. It is part of
// the wire format.
const copyPrefix = "a node with this data directory is already connected from "

// checkDuplicate handles a sender whose ID and instance are already connected from another address.
// Either the member has moved and its old connection is dead, or one of the two nodes runs on a
// copy of the other's directory. The address in the membership wins. Any other address is rejected
// while the connected node is alive, so that this node never follows a copy.
func (in *inbound) checkDuplicate() error {
	t := in.t
	t.mu.Lock()
	old := t.current[source{in.from.from, Messages}]
	t.mu.Unlock()
	if old == nil || in.instance == 0 || old.instance != in.instance || old.addr == in.addr {
		return nil
	}
	if !t.isListedAt(in.from.from, in.addr) && old.isAlive() {
		return newRejection(rejectedCopy, "%s%s", copyPrefix, old.addr)
	}
	t.disconnect(in.from.from, old.addr)
	return nil
}

// isAlive waits to see whether data still arrives on the connection. It ignores the first Keepalive
// interval, during which data from a process that has exited may arrive. It returns false after two
// more intervals without data.
func (in *inbound) isAlive() bool {
	const checks = 10 // per Keepalive
	tick := time.NewTicker(in.t.o.Keepalive / checks)
	defer tick.Stop()
	var seen uint64
	for i := range 3 * checks {
		select {
		case <-in.done:
			return false
		case <-tick.C:
		}
		now := in.received.Load()
		if i >= checks && now != seen {
			return true
		}
		seen = now
	}
	return false
}

// isListedAt reports whether SetPeers listed a member at addr.
func (t *Transport) isListedAt(id uint64, addr string) bool {
	p := t.peerTable()[id]
	if p == nil {
		return false
	}
	s := p.stream(Messages)
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.addr == addr
}

// disconnect closes the connections to and from the node with this ID at addr.
func (t *Transport) disconnect(id uint64, addr string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for from, in := range t.current {
		if from.from == id && in.addr == addr {
			in.closeWith(errReplaced)
		}
	}
	p := t.peerTable()[id]
	if p == nil {
		return
	}
	for _, s := range p.streams {
		s.mu.Lock()
		l := s.link
		if s.advertised == addr {
			s.advertised = ""
		}
		s.mu.Unlock()
		if l != nil && l.addr == addr {
			_ = l.raw.Close() // the sender notices and redials
		}
	}
}
