package objstore

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/internal/base/timeline"
)

// readAhead prefetches the ranges that scans have announced. It fetches them concurrently in chunks
// and buffers each chunk until it is read. Readers never wait for memory: a range that does not fit
// is not prefetched. If a chunk fails, its reader falls back to an ordinary read with retries.
type readAhead struct {
	r     *Ranges
	slots chan struct{} // limits prefetch requests so that ordinary reads are not starved
	limit int64

	mu         sync.Mutex                  // guards the fields below
	chunks     map[string][]*prefetchChunk // by object name, disjoint and sorted by offset
	bytes      int64
	count      int
	spare      [][]byte // buffers of removed chunks; reuse is cheaper than allocation
	spareBytes int64    // total capacity of spare
}

// prefetchChunk is one prefetched range. data and err are set before done is closed.
type prefetchChunk struct {
	owner    *readAhead
	off, end int64
	done     chan struct{}
	buf      []byte // reusable buffer for data, or nil
	charged  int64  // bytes charged against the limit
	data     []byte
	err      error

	// The remaining fields are guarded by readAhead.mu.
	unread   int64     // bytes not yet read, assuming none is read twice
	lastUsed time.Time // time of the last read, or of the announcement
	readers  int       // number of active readers
	removed  bool      // removed from readAhead.chunks
}

const (
	// For both the client and the store, a request costs about as much as transferring a large
	// fraction of a MiB. Scans that announce large ranges therefore get larger chunks.
	chunkBytes          = 1 << 20
	largeChunkBytes     = 2 << 20
	largeChunkThreshold = 8 << 20
	maxPrefetchChunks   = 512
	// An unread chunk may be evicted after chunkStaleAfter, and a fully read chunk immediately. A
	// chunk that is not evicted remains available to other scans until chunkExpireAfter.
	chunkStaleAfter  = 2 * time.Second
	chunkExpireAfter = 15 * time.Second
)

func newReadAhead(r *Ranges) *readAhead {
	return &readAhead{r: r, slots: make(chan struct{}, r.opts.InFlight/2), limit: r.opts.AheadBytes,
		chunks: make(map[string][]*prefetchChunk)}
}

// announce starts prefetching [off, off+n) of an object. It returns false if the whole range does
// not currently fit. It never blocks. Once client is done, chunks that are still queued are dropped.
func (a *readAhead) announce(client context.Context, o *SealedObject, off, n int64) bool {
	if a.limit <= 0 || a.r.opts.Inline {
		return true // prefetching is disabled, so a retry is pointless
	}
	if a.r.circuit.isOpen(o.Name) {
		return false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.dropExpired()
	chunkSize := int64(chunkBytes)
	if n >= largeChunkThreshold {
		chunkSize = largeChunkBytes
	}
	for end := off + n; off < end; {
		stop := end
		if end-off > chunkSize+chunkSize/slackDivisor {
			stop = off + chunkSize
		}
		at := slices.IndexFunc(a.chunks[o.Name], func(p *prefetchChunk) bool { return p.off < stop && off < p.end })
		switch {
		case at >= 0 && a.chunks[o.Name][at].off > off:
			stop = a.chunks[o.Name][at].off // stop at the start of an existing chunk
			fallthrough
		case at < 0:
			if !a.startChunk(client, o, off, stop) {
				return false
			}
			off = stop
		default:
			off = a.chunks[o.Name][at].end
		}
	}
	return true
}

// slackDivisor limits how much a chunk may be extended. A remainder of at most 1/slackDivisor of a
// chunk is added to the previous chunk.
const slackDivisor = 8

// contains reports whether the byte at off is in a chunk that is complete or in flight. It returns
// true if prefetching is disabled.
func (a *readAhead) contains(o *SealedObject, off int64) bool {
	if a.limit <= 0 || a.r.opts.Inline {
		return true
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.ContainsFunc(a.chunks[o.Name], func(p *prefetchChunk) bool { return p.off <= off && off < p.end })
}

// startChunk starts the request for a chunk. It returns false if the chunk does not fit. The caller
// must hold mu.
func (a *readAhead) startChunk(client context.Context, o *SealedObject, off, end int64) bool {
	buf, ok := a.reserveBuffer(end - off)
	if !ok {
		return false
	}
	p := &prefetchChunk{owner: a, off: off, end: end, done: make(chan struct{}), buf: buf, charged: max(end-off, int64(cap(buf))),
		unread: end - off, lastUsed: a.r.opts.Now()}
	if !a.r.startGoroutine(func() { a.fetchChunk(client, o, p) }) {
		return false
	}
	at, _ := slices.BinarySearchFunc(a.chunks[o.Name], off, func(q *prefetchChunk, off int64) int {
		return cmp.Compare(q.off, off)
	})
	a.chunks[o.Name] = slices.Insert(a.chunks[o.Name], at, p)
	a.bytes += p.charged
	a.count++
	return true
}

// fetchChunk makes a single attempt to read a chunk.
func (a *readAhead) fetchChunk(client context.Context, o *SealedObject, p *prefetchChunk) {
	defer close(p.done)
	ctx, cancel := context.WithTimeout(a.r.ctx, a.r.opts.Deadline)
	defer cancel()
	select {
	case a.slots <- struct{}{}:
		defer func() { <-a.slots }()
	case <-ctx.Done():
		p.err = a.r.canceledError(ctx, o)
		return
	}
	if client.Err() != nil && a.dropUnlessAwaited(o, p) {
		p.err = client.Err()
		return
	}
	p.err = a.r.withSlot(ctx, o, func() (err error) {
		p.data, err = a.r.attemptRead(ctx, o, p.off, p.end-p.off, p.buf)
		return err
	})
	p.err = a.r.recordOutcome(o, p.err)
	a.r.metrics.ahead.Inc()
}

// dropUnlessAwaited removes a chunk for which no reader waits, and reports whether it did.
func (a *readAhead) dropUnlessAwaited(o *SealedObject, p *prefetchChunk) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if p.readers > 0 {
		return false
	}
	a.removeChunk(o.Name, p)
	return true
}

// read fills b from the chunks that cover [off, off+len(b)), waiting for those in flight. It
// returns false if the range is not covered, or if a chunk fails or does not arrive in time. It
// waits at most half the time until deadline, leaving the rest for the reader's own request. The wait
// appears in the trace of the client of gate, which may be nil.
func (a *readAhead) read(o *SealedObject, b []byte, off int64, deadline time.Time, gate quota.Gate) bool {
	end := off + int64(len(b))
	var few [2]*prefetchChunk
	cover := a.pinChunks(o, off, end, few[:0])
	if slices.ContainsFunc(cover, func(p *prefetchChunk) bool { return !p.isDone() }) {
		defer timeline.Begin(quota.ContextOf(gate), timeline.ObjectStore).End()
	}
	ok := len(cover) > 0 && a.waitForChunks(cover, deadline)
	if ok {
		for _, p := range cover {
			from, to := max(off, p.off), min(end, p.end)
			copy(b[from-off:], p.data[from-p.off:to-p.off])
		}
	}
	a.releaseChunks(o, cover, off, end)
	return ok
}

// lendRange returns [off, off+n) without copying. It returns nil unless the range is within a
// single completed chunk.
func (a *readAhead) lendRange(o *SealedObject, off, n int64) ([]byte, *prefetchChunk) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, p := range a.chunks[o.Name] {
		if p.off > off || off+n > p.end {
			continue
		}
		if !p.isDone() || p.err != nil {
			return nil, nil
		}
		p.lastUsed = a.r.opts.Now()
		p.readers++
		p.unread -= n
		return p.data[off-p.off:][:n:n], p
	}
	return nil, nil
}

// Return implements segfile.Loan.
func (p *prefetchChunk) Return() {
	p.owner.mu.Lock()
	defer p.owner.mu.Unlock()
	p.readers--
	p.owner.recycleBuffer(p)
}

// waitForChunks waits for the chunks to complete. It returns false on timeout or if one failed.
func (a *readAhead) waitForChunks(cover []*prefetchChunk, deadline time.Time) bool {
	var late <-chan time.Time // created lazily, since most blocks of a scan are already buffered
	for _, p := range cover {
		if !p.isDone() {
			if late == nil {
				wait := time.NewTimer(time.Until(deadline) / 2)
				defer wait.Stop()
				late = wait.C
			}
			select {
			case <-p.done:
			case <-late:
				return false
			case <-a.r.ctx.Done():
				return false
			}
		}
		if p.err != nil {
			return false
		}
	}
	return true
}

// releaseChunks unpins the chunks and counts [off, end) as read.
func (a *readAhead) releaseChunks(o *SealedObject, cover []*prefetchChunk, off, end int64) {
	if len(cover) == 0 {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, p := range cover {
		p.readers--
		p.unread -= min(end, p.end) - max(off, p.off)
		if p.isDone() && p.err != nil {
			a.removeChunk(o.Name, p)
		}
		a.recycleBuffer(p)
	}
}

// pinChunks appends the chunks that cover [off, end) to cover, in order, and pins them until
// releaseChunks. It returns nil if the range is not fully covered.
func (a *readAhead) pinChunks(o *SealedObject, off, end int64, cover []*prefetchChunk) []*prefetchChunk {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := a.r.opts.Now()
	for off < end {
		at := slices.IndexFunc(a.chunks[o.Name], func(p *prefetchChunk) bool { return p.off <= off && off < p.end })
		if at < 0 {
			return nil
		}
		p := a.chunks[o.Name][at]
		cover = append(cover, p)
		off = p.end
	}
	for _, p := range cover {
		p.lastUsed = now
		p.readers++
	}
	return cover
}

// dropRange removes all chunks that overlap [off, off+n).
func (a *readAhead) dropRange(o *SealedObject, off, n int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, p := range slices.Clone(a.chunks[o.Name]) {
		if p.off < off+n && off < p.end {
			a.removeChunk(o.Name, p)
		}
	}
}
