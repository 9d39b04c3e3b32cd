package objstore

import "slices"

// reserveBuffer evicts consumed or stale chunks until n more bytes fit. It returns a spare buffer
// if a suitable one is available. The caller must hold mu.
func (a *readAhead) reserveBuffer(n int64) (buf []byte, ok bool) {
	for {
		fits := func(b []byte) bool { return int64(cap(b)) >= n && int64(cap(b)) <= n+n/slackDivisor }
		at := slices.IndexFunc(a.spare, fits)
		switch {
		case a.count == maxPrefetchChunks:
		case at >= 0:
			return a.takeSpare(at), true
		case a.bytes+a.spareBytes+n <= a.limit:
			return nil, true
		case len(a.spare) > 0:
			a.takeSpare(0)
			continue
		}
		if !a.dropOldest() {
			return nil, false
		}
	}
}

// takeSpare removes and returns a spare buffer. The caller must hold mu.
func (a *readAhead) takeSpare(at int) []byte {
	b := a.spare[at]
	a.spare = slices.Delete(a.spare, at, at+1)
	a.spareBytes -= int64(cap(b))
	return b
}

// dropOldest evicts the least recently used chunk that is consumed or stale. It returns false if
// there is no such chunk. The caller must hold mu.
func (a *readAhead) dropOldest() bool {
	object, oldest := "", (*prefetchChunk)(nil)
	for name, pieces := range a.chunks {
		for _, p := range pieces {
			evictable := p.isDone() && (p.unread <= 0 || a.r.opts.Now().Sub(p.lastUsed) >= chunkStaleAfter)
			if evictable && (oldest == nil || p.lastUsed.Before(oldest.lastUsed)) {
				object, oldest = name, p
			}
		}
	}
	if oldest == nil {
		return false
	}
	a.removeChunk(object, oldest)
	return true
}

// dropExpired removes chunks that have been unused for chunkExpireAfter. The caller must hold mu.
func (a *readAhead) dropExpired() {
	before := a.r.opts.Now().Add(-chunkExpireAfter)
	for name, pieces := range a.chunks {
		for _, p := range slices.Clone(pieces) {
			if p.isDone() && p.lastUsed.Before(before) {
				a.removeChunk(name, p)
			}
		}
	}
}

func (p *prefetchChunk) isDone() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// removeChunk removes a chunk. If it is still in flight, its memory is counted as free slightly
// early. The caller must hold mu.
func (a *readAhead) removeChunk(object string, p *prefetchChunk) {
	pieces := a.chunks[object]
	at := slices.Index(pieces, p)
	if at < 0 {
		return
	}
	if pieces = slices.Delete(pieces, at, at+1); len(pieces) == 0 {
		delete(a.chunks, object)
	} else {
		a.chunks[object] = pieces
	}
	a.bytes -= p.charged
	a.count--
	p.removed = true
	a.recycleBuffer(p)
}

// recycleBuffer saves the buffer of a removed chunk once it has no readers. The caller must hold
// mu.
func (a *readAhead) recycleBuffer(p *prefetchChunk) {
	if !p.removed || p.readers > 0 || !p.isDone() {
		return
	}
	n := int64(cap(p.data))
	if n < chunkBytes || a.bytes+a.spareBytes+n > a.limit {
		return
	}
	a.spare, a.spareBytes = append(a.spare, p.data), a.spareBytes+n
	p.data = nil
}
