package sstable

import (
	"bytes"
	"cmp"

	"github.com/scribe-ledger/scribe/segfile"
)

// readAhead issues prefetch requests for a sequential scan, if the table's source supports them. It
// is not safe for concurrent use.
//
// Prefetching starts at the second block, so point reads cost nothing extra. From then on, between
// three quarters of a window and a full window is outstanding. The window quadruples with each
// request, so a short scan wastes little and a long one soon has many requests in flight. It
// shrinks to a quarter if the source lacks capacity (many concurrent scans) or has dropped
// prefetched data (a slow scan). Cached blocks are skipped.
type readAhead struct {
	upper    []byte // exclusive upper bound of the scan, or nil
	keysOnly bool   // large values will not be read

	begun         bool
	last          blockRef // the scan's current block
	back          bool     // the scan is moving backward
	next          blockRef // first block not yet prefetched
	window        uint64
	outstanding   uint64     // bytes prefetched beyond last
	throttled     bool       // the last request was rejected, so the scan may have passed next
	nextPartition *partition // the last partition that next entered
}

const (
	minReadAhead = 128 << 10
	maxReadAhead = 32 << 20
	// a backward range is consumed from its end, so limit its size to avoid fetching the first
	// needed bytes last
	maxBackwardRange = 2 << 20
	// a scan that skips this many blocks still counts as sequential, because fetching them costs less
	// than another request
	maxSkippedBlocks = 8
)

// beforeRead must be called before the scan reads the block at.
func (a *readAhead) beforeRead(t *Table, at blockRef) {
	if t.prefetcher == nil {
		return
	}
	if a.begun && at.p.number == a.last.p.number && max(at.i-a.last.i, a.last.i-at.i) <= maxSkippedBlocks+1 {
		for step := cmp.Compare(at.i, a.last.i); a.last.i+step != at.i; {
			a.moveTo(t, blockRef{at.p, a.last.i + step})
		}
	}
	a.moveTo(t, at)
}

// moveTo continues the read-ahead if at is adjacent to the last block, and resets it after a jump
// or a reversal.
func (a *readAhead) moveTo(t *Table, at blockRef) {
	forward := a.begun && isNextBlock(a.last, at)
	back := a.begun && isNextBlock(at, a.last)
	same := a.begun && at.p.number == a.last.p.number && at.i == a.last.i
	switch {
	case same:
		return
	case (!forward && !back) || (a.window > 0 && back != a.back):
		// The scan has just begun, jumped or reversed. Prefetch nothing until it is sequential.
		*a = readAhead{upper: a.upper, keysOnly: a.keysOnly, begun: true, last: at}
		return
	}

	if a.window == 0 {
		// This is the second block, which shows the direction.
		a.back, a.next = back, at
	} else {
		a.outstanding -= min(a.outstanding, a.readExtent(at).Length)
	}
	a.last = at

	switch {
	case a.throttled && a.outstanding == 0:
		// The source rejected the last request, and the scan has read all that was prefetched
		// before it. The scan may have passed a.next, so prefetching resumes at the current block.
		a.next = at
	case a.outstanding > 0 && !t.prefetcher.IsPrefetched(int64(at.handle().Offset)) && !t.cache.contains(t.cacheKey(at)):
		// The source dropped this block before the scan reached it, so the window was too large.
		a.next, a.outstanding, a.window = at, 0, shrinkWindow(a.window)
	}

	// Wait until a quarter of the window is consumed, so that one request covers many blocks.
	if a.outstanding <= a.window/4*3 {
		next, due := a.next, a.outstanding
		a.window = min(max(4*a.window, minReadAhead), maxReadAhead)
		a.throttled = !a.fillWindow(t)
		if a.throttled {
			a.next, a.outstanding = next, due // any part that was accepted will still arrive
			a.window = shrinkWindow(a.window)
		}
	}
}

// shrinkWindow returns a sixteenth of w, so that the next request, which quadruples the window,
// uses a quarter of w.
func shrinkWindow(w uint64) uint64 { return max(w/16, minReadAhead/4) }

// isNextBlock reports whether b directly follows a. Across partitions it compares only their
// numbers.
func isNextBlock(a, b blockRef) bool {
	if a.p.number == b.p.number {
		return b.i == a.i+1
	}
	return b.p.number == a.p.number+1 && a.i+1 == a.p.count && b.i == 0
}

// fillWindow prefetches blocks until the window is full, coalescing adjacent ones. It reports
// whether the source accepted all requests.
func (a *readAhead) fillWindow(t *Table) (all bool) {
	var run segfile.Handle
	all = true
	flush := func() {
		if run.Length > 0 {
			all = t.prefetcher.Prefetch(int64(run.Offset), int64(run.Length)) && all
		}
		run = segfile.Handle{}
	}
	for a.outstanding < a.window && a.next.p != nil && a.isInBounds(a.next) {
		h := a.readExtent(a.next)
		switch {
		case t.cache.contains(t.cacheKey(a.next)):
			h.Length = 0
			flush()
		case run.Length > 0 && h.Offset == run.Offset+run.Length:
			run.Length += h.Length
		case run.Length > 0 && h.Offset+h.Length == run.Offset && run.Length < maxBackwardRange:
			run = segfile.Handle{Offset: h.Offset, Length: run.Length + h.Length}
		default:
			flush()
			run = h
		}
		a.outstanding += h.Length
		a.advanceNext(t)
	}
	flush()
	return all
}

// isInBounds reports whether the scan can reach the block, given its upper bound.
func (a *readAhead) isInBounds(at blockRef) bool {
	return a.back || a.upper == nil || !at.p.ref.keyed || bytes.Compare(at.p.separatorOf(at.i).key, a.upper) < 0
}

// readExtent returns the file range that a scan reads for a block: the block and the large values
// before it.
func (a *readAhead) readExtent(at blockRef) segfile.Handle {
	h := at.handle()
	if a.keysOnly {
		return h
	}
	begin := at.p.ref.dataAt
	if at.i > 0 {
		before := at.p.blockHandle(at.i - 1)
		begin = before.Offset + before.Length
	}
	return segfile.Handle{Offset: begin, Length: h.Offset + h.Length - begin}
}

// advanceNext moves a.next by one block. It clears a.next at the end of the table, or if the index
// cannot be read, in which case the scan itself reports the error.
func (a *readAhead) advanceNext(t *Table) {
	number := a.next.p.number
	if a.back {
		a.next.i--
		if a.next.i >= 0 {
			return
		}
		number--
	} else {
		a.next.i++
		if a.next.i < a.next.p.count {
			return
		}
		number++
	}
	a.next = blockRef{}
	if number < 0 || number == len(t.top.parts) {
		return
	}
	if a.nextPartition == nil || a.nextPartition.number != number {
		p, err := t.getPartition(number, false)
		if err != nil {
			return
		}
		a.nextPartition = p
	}
	a.next.p = a.nextPartition
	if a.back {
		a.next.i = a.nextPartition.count - 1
	}
}
