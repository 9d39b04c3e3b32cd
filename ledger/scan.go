package ledger

import (
	"bytes"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/tlog"
)

// ScanOptions configures a scan, which returns the newest live version of each key as of AsOf.
type ScanOptions struct {
	Start, End []byte // [Start, End); an empty Start or a nil End is unbounded
	Prefix     []byte // restricts the scan to keys with this prefix
	Reverse    bool   // scan in descending key order
	KeysOnly   bool   // omit values
	Leaves     bool   // fill Entry.Leaf, which needs extra reads and may otherwise be zero
	// AsOf is the last seq visible to the scan. Use Ledger.NextSeq()-1 for the current state. A
	// scan of an empty ledger is empty.
	AsOf uint64
}

// Scan iterates over the newest live version of each key within the bounds, as of opts.AsOf. Later
// writes are not visible. The iterator keeps its segments open until it is closed, and uses bounded
// memory.
func (l *Ledger) Scan(opts ScanOptions) (Iterator, error) {
	it, err := l.Keys(opts)
	if err != nil {
		return nil, err
	}
	return it, nil
}

// Keys is like Scan but returns an iterator that can seek.
func (l *Ledger) Keys(opts ScanOptions) (*KeyIterator, error) {
	next := l.published.Load()
	v, err := l.acquire()
	if err != nil {
		return nil, err
	}
	it := &KeyIterator{iterator: iterator{ledger: l, view: v, lazy: opts.KeysOnly}, reverse: opts.Reverse, best: noSource, runnerUp: noSource}
	opts = opts.withPrefixBounds()
	if next == 0 || opts.End != nil && bytes.Compare(opts.Start, opts.End) >= 0 {
		return it, nil
	}
	opts.AsOf = min(opts.AsOf, next-1)
	// Add sources newest first, so that the first source at a key has its newest version.
	if v.active.First() <= opts.AsOf {
		it.addSource(newMemtableSource(v.active, opts))
	}
	for _, s := range v.sealed {
		if s.mem.First() <= opts.AsOf {
			it.addSource(newMemtableSource(s.mem, opts))
		}
	}
	for i := len(v.tables) - 1; i >= 0; i-- {
		if t := v.tables[i]; t.first <= opts.AsOf && t.mayOverlap(opts.Start, opts.End) {
			it.addSource(newTableSource(t, opts))
		}
	}
	return it, nil
}

// withPrefixBounds returns o with Start and End narrowed to the prefix.
func (o ScanOptions) withPrefixBounds() ScanOptions {
	if bytes.Compare(o.Start, o.Prefix) < 0 {
		o.Start = o.Prefix
	}
	if end := access.After(string(o.Prefix)); end != nil && (o.End == nil || bytes.Compare(end, o.End) < 0) {
		o.End = end
	}
	return o
}

// noSource is the index that refers to no source.
const noSource = -1

// A KeyIterator merges the sources of a scan. It tracks the best source and the runner-up, so
// consecutive keys from one source cost one comparison each.
type KeyIterator struct {
	iterator
	reverse  bool
	sources  []keySource // newest first
	heads    []*Entry    // current entry of each source; nil if exhausted
	best     int         // source with the first head; the newest on a tie
	runnerUp int         // source with the first head among the others
	tied     bool        // runnerUp is at the same key as best
	started  bool
}

func (it *KeyIterator) addSource(s keySource) {
	it.sources = append(it.sources, s)
	it.heads = append(it.heads, nil)
}

// Next moves to the next live key.
func (it *KeyIterator) Next() bool {
	switch {
	case it.view == nil || it.err != nil:
	case !it.started:
		it.started = true
		for i := range it.sources {
			it.setHead(i, it.sources[i].Next())
		}
		it.rankSources()
	case it.best != noSource:
		it.advance()
	}
	return it.skipTombstones()
}

// Seek moves to the first live key at or after key, within the bounds. In a reverse scan, it moves
// to the last live key before key.
func (it *KeyIterator) Seek(key []byte) bool {
	if it.view != nil && it.err == nil {
		it.started = true
		key = bytes.Clone(key) // key may alias the current entry
		for i := range it.sources {
			it.setHead(i, it.sources[i].Seek(key))
		}
		it.rankSources()
	}
	return it.skipTombstones()
}

// skipTombstones advances to the first live key at or after the best head.
func (it *KeyIterator) skipTombstones() bool {
	for it.err == nil && it.best != noSource {
		if e := it.heads[it.best]; e.Op == tlog.OpPut {
			return it.setCurrent(e, it.sources[it.best])
		}
		it.advance()
	}
	it.entry = nil
	return false
}

// compare returns a negative value if a precedes b in scan order.
func (it *KeyIterator) compare(a, b *Entry) int {
	if it.reverse {
		return bytes.Compare(b.Key, a.Key)
	}
	return bytes.Compare(a.Key, b.Key)
}

// rankSources recomputes best and runnerUp.
func (it *KeyIterator) rankSources() {
	it.best, it.runnerUp, it.tied = noSource, noSource, false
	for i, e := range it.heads {
		if e == nil {
			continue
		}
		if it.best == noSource {
			it.best = i
			continue
		}
		switch c := it.compare(e, it.heads[it.best]); {
		case c < 0:
			it.best, it.runnerUp, it.tied = i, it.best, false
		case c == 0:
			it.runnerUp, it.tied = i, true
		case it.tied:
		case it.runnerUp == noSource || it.compare(e, it.heads[it.runnerUp]) < 0:
			it.runnerUp = i
		}
	}
}

// advance moves all sources past the current key. The best source moves last, because it owns the
// key's memory.
func (it *KeyIterator) advance() {
	at := it.heads[it.best]
	if it.tied {
		for i, e := range it.heads {
			if e != nil && i != it.best && bytes.Equal(e.Key, at.Key) {
				it.setHead(i, it.sources[i].Next())
			}
		}
	}
	it.setHead(it.best, it.sources[it.best].Next())
	at = it.heads[it.best]
	if it.tied || at == nil || it.runnerUp != noSource && it.compare(at, it.heads[it.runnerUp]) >= 0 {
		it.rankSources()
	}
}

// setHead updates the head of source i after it has moved.
func (it *KeyIterator) setHead(i int, ok bool) {
	if ok {
		it.heads[i] = it.sources[i].Entry()
		return
	}
	it.heads[i] = nil
	if err := it.sources[i].Err(); err != nil && it.err == nil {
		it.err = err
		it.ledger.corruption.report(err)
	}
}

// Close releases the segments. It may be called more than once.
func (it *KeyIterator) Close() error {
	if it.view == nil {
		return nil
	}
	for _, s := range it.sources {
		if err := s.Close(); err != nil && it.err == nil {
			it.err = err
		}
	}
	it.heads, it.sources = nil, nil
	return it.iterator.Close()
}
