package objstore

import "slices"

// makeRoom drops pieces that were read, or that nobody came for, until n bytes more fit, and returns memory for them if
// some lies ready. The caller holds mu.
func (a *ahead) makeRoom(n int64) (room []byte, ok bool) {
	for {
		fits := func(b []byte) bool { return int64(cap(b)) >= n && int64(cap(b)) <= n+n/crumb }
		at := slices.IndexFunc(a.spare, fits)
		switch {
		case a.count == maxAheadPieces:
		case at >= 0:
			return a.take(at), true
		case a.bytes+a.spared+n <= a.limit:
			return nil, true
		case len(a.spare) > 0:
			a.take(0)
			continue
		}
		if !a.dropOldest() {
			return nil, false
		}
	}
}

// take returns a piece of spare memory. The caller holds mu.
func (a *ahead) take(at int) []byte {
	b := a.spare[at]
	a.spare = slices.Delete(a.spare, at, at+1)
	a.spared -= int64(cap(b))
	return b
}

// dropOldest removes the piece that was left alone the longest; false when all are still wanted. The caller holds mu.
func (a *ahead) dropOldest() bool {
	object, oldest := "", (*aheadPiece)(nil)
	for name, pieces := range a.pieces {
		for _, p := range pieces {
			may := p.ended() && (p.unread <= 0 || a.r.opts.Now().Sub(p.used) >= aheadStale)
			if may && (oldest == nil || p.used.Before(oldest.used)) {
				object, oldest = name, p
			}
		}
	}
	if oldest == nil {
		return false
	}
	a.remove(object, oldest)
	return true
}

// forget drops what was not used for long. The caller holds mu.
func (a *ahead) forget() {
	before := a.r.opts.Now().Add(-aheadGone)
	for name, pieces := range a.pieces {
		for _, p := range slices.Clone(pieces) {
			if p.ended() && p.used.Before(before) {
				a.remove(name, p)
			}
		}
	}
}

func (p *aheadPiece) ended() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// remove forgets a piece. The memory of one under way is counted as free a little early. The caller holds mu.
func (a *ahead) remove(object string, p *aheadPiece) {
	pieces := a.pieces[object]
	at := slices.Index(pieces, p)
	if at < 0 {
		return
	}
	if pieces = slices.Delete(pieces, at, at+1); len(pieces) == 0 {
		delete(a.pieces, object)
	} else {
		a.pieces[object] = pieces
	}
	a.bytes -= p.held
	a.count--
	p.gone = true
	a.keepMemory(p)
}

// keepMemory keeps the memory of a piece that is gone and that nobody looks at any more. The caller holds mu.
func (a *ahead) keepMemory(p *aheadPiece) {
	if !p.gone || p.readers > 0 || !p.ended() {
		return
	}
	n := int64(cap(p.data))
	if n < aheadPieceBytes || a.bytes+a.spared+n > a.limit {
		return
	}
	a.spare, a.spared = append(a.spare, p.data), a.spared+n
	p.data = nil
}
