package transport

// readmit ends the connections from and to a member whose other end Admit refuses by now: its id has gone to another
// machine, and while the old one runs, its connections would keep the new one's out. The caller holds t.mu.
func (t *Transport) readmit(id uint64) {
	for in := range t.conns {
		if !in.greeted || in.from.from != id {
			continue
		}
		if err := t.admit(id, in.instance); err != nil {
			in.end(err)
		}
	}
	for _, s := range t.table()[id].streams {
		s.mu.Lock()
		l := s.link
		s.mu.Unlock()
		if l != nil && t.admit(id, l.instance) != nil {
			_ = l.raw.Close() // the sender sees it, and dials anew
		}
	}
}
