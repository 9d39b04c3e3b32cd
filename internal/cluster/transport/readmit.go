package transport

// recheckAdmission closes the connections to and from a member if Admit now rejects the remote end.
// This happens when the member's ID has moved to a new machine. The old machine's connections would
// otherwise lock the new machine out. The caller must hold t.mu.
func (t *Transport) recheckAdmission(id uint64) {
	for in := range t.conns {
		if !in.greeted || in.from.from != id {
			continue
		}
		if err := t.checkAdmitted(id, in.instance); err != nil {
			in.closeWith(err)
		}
	}
	for _, s := range t.peerTable()[id].streams {
		s.mu.Lock()
		l := s.link
		s.mu.Unlock()
		if l != nil && t.checkAdmitted(id, l.instance) != nil {
			_ = l.raw.Close() // the sender notices and redials
		}
	}
}
