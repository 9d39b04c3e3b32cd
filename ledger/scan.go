package ledger

import (
	"bytes"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/tlog"
)

// ScanOptions bound a scan over keys. The scan sees the newest live version of each key as of AsOf.
type ScanOptions struct {
	Start, End []byte // [Start, End); nil or empty Start is the first key, nil End is no bound
	Prefix     []byte // only keys that begin with it
	Reverse    bool   // from the last key to the first
	KeysOnly   bool   // leave values out
	Leaves     bool   // fill Entry.Leaf, which otherwise may be zero: a segment's leaf hashes take reads of their own
	// AsOf is the seq at which the scan is pinned. Use Ledger.NextSeq()-1 for now; a scan of an empty ledger is empty.
	AsOf uint64
}

// Scan walks the newest live version of each key in the bounds, as of opts.AsOf. What is committed later does not show.
// The iterator keeps its segments open until it is closed, and holds a bounded part of them in memory.
func (l *Ledger) Scan(opts ScanOptions) (Iterator, error) {
	it, err := l.Keys(opts)
	if err != nil {
		return nil, err
	}
	return it, nil
}

// Keys is Scan with an iterator that can seek.
func (l *Ledger) Keys(opts ScanOptions) (*KeyIterator, error) {
	next := l.published.Load()
	v, err := l.acquire()
	if err != nil {
		return nil, err
	}
	it := &KeyIterator{iterator: iterator{ledger: l, view: v, lazy: opts.KeysOnly}, reverse: opts.Reverse, best: none, rival: none}
	opts = opts.within()
	if next == 0 || opts.End != nil && bytes.Compare(opts.Start, opts.End) >= 0 {
		return it, nil
	}
	opts.AsOf = min(opts.AsOf, next-1)
	// Newest part first: among sources at the same key the first one has the newest version.
	if v.active.First() <= opts.AsOf {
		it.add(newMemtableSource(v.active, opts))
	}
	for _, s := range v.sealed {
		if s.mem.First() <= opts.AsOf {
			it.add(newMemtableSource(s.mem, opts))
		}
	}
	for i := len(v.tables) - 1; i >= 0; i-- {
		if t := v.tables[i]; t.first <= opts.AsOf && t.overlaps(opts.Start, opts.End) {
			it.add(newTableSource(t, opts))
		}
	}
	return it, nil
}

// within returns the options with the prefix as a part of the bounds.
func (o ScanOptions) within() ScanOptions {
	if bytes.Compare(o.Start, o.Prefix) < 0 {
		o.Start = o.Prefix
	}
	if end := access.After(string(o.Prefix)); end != nil && (o.End == nil || bytes.Compare(end, o.End) < 0) {
		o.End = end
	}
	return o
}

// none is no source.
const none = -1

// KeyIterator merges the sources of a scan. It knows which source comes first and which one would be next, so that a walk
// through one source takes one comparison a key.
type KeyIterator struct {
	iterator
	reverse bool
	sources []keySource // newest part of the ledger first
	heads   []*Entry    // the entry each stands on; nil when it is at its end
	best    int         // the source whose head comes first; of equal keys the newest
	rival   int         // the source whose head comes first among the others
	tied    bool        // the rival stands on the best one's key
	begun   bool
}

func (it *KeyIterator) add(s keySource) {
	it.sources = append(it.sources, s)
	it.heads = append(it.heads, nil)
}

// Next moves to the next live key.
func (it *KeyIterator) Next() bool {
	switch {
	case it.view == nil || it.err != nil:
	case !it.begun:
		it.begun = true
		for i := range it.sources {
			it.setHead(i, it.sources[i].Next())
		}
		it.rank()
	case it.best != none:
		it.advance()
	}
	return it.live()
}

// Seek moves to the first live key at or after key or, in a reverse scan, to the last one before it, within the bounds.
func (it *KeyIterator) Seek(key []byte) bool {
	if it.view != nil && it.err == nil {
		it.begun = true
		key = bytes.Clone(key) // it may be the present entry's
		for i := range it.sources {
			it.setHead(i, it.sources[i].Seek(key))
		}
		it.rank()
	}
	return it.live()
}

// live stands on the first live key from the best head on.
func (it *KeyIterator) live() bool {
	for it.err == nil && it.best != none {
		if e := it.heads[it.best]; e.Op == tlog.OpPut {
			return it.show(e, it.sources[it.best])
		}
		it.advance()
	}
	it.entry = nil
	return false
}

// compare is less than zero when a comes before b in the scan's direction.
func (it *KeyIterator) compare(a, b *Entry) int {
	if it.reverse {
		return bytes.Compare(b.Key, a.Key)
	}
	return bytes.Compare(a.Key, b.Key)
}

// rank finds the best source and its rival among all.
func (it *KeyIterator) rank() {
	it.best, it.rival, it.tied = none, none, false
	for i, e := range it.heads {
		if e == nil {
			continue
		}
		if it.best == none {
			it.best = i
			continue
		}
		switch c := it.compare(e, it.heads[it.best]); {
		case c < 0:
			it.best, it.rival, it.tied = i, it.best, false
		case c == 0:
			it.rival, it.tied = i, true
		case it.tied:
		case it.rival == none || it.compare(e, it.heads[it.rival]) < 0:
			it.rival = i
		}
	}
}

// advance moves all sources beyond the best one's key. The best one moves last, since the key is its own.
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
	if it.tied || at == nil || it.rival != none && it.compare(at, it.heads[it.rival]) >= 0 {
		it.rank()
	}
}

// setHead notes where a source stands after a move.
func (it *KeyIterator) setHead(i int, ok bool) {
	if ok {
		it.heads[i] = it.sources[i].Entry()
		return
	}
	it.heads[i] = nil
	if err := it.sources[i].Err(); err != nil && it.err == nil {
		it.err = err
		it.ledger.damage.report(err)
	}
}

// Close lets the segments go. It may be called more than once.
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
