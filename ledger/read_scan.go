package ledger

import (
	"bytes"

	"github.com/scribe-ledger/scribe/internal/security/access"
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
	// Since restricts the scan to the keys whose newest version has at least this seq.
	Since uint64
	// Yield, if set, is called at short intervals while the scan steps over entries that it does
	// not return. An error ends the scan.
	Yield func() error

	AllDeletes bool // also return the newest version of each deleted key
}

// yieldKeys is the number of deleted keys between calls of ScanOptions.Yield.
const yieldKeys = 1024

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
	it := &KeyIterator{iterator: iterator{ledger: l, view: v, lazy: opts.KeysOnly}, opts: opts.withPrefixBounds()}
	if next > 0 {
		it.opts.AsOf = min(opts.AsOf, next-1)
		it.merger.open(v, &it.opts)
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

// A KeyIterator iterates over the live keys of a scan.
type KeyIterator struct {
	iterator
	opts    ScanOptions
	merger  keyMerger
	deleted int // keys stepped over so far
}

// Next moves to the next live key.
func (it *KeyIterator) Next() bool {
	if it.view != nil && it.err == nil {
		it.merger.next()
	}
	return it.settle()
}

// Seek moves to the first live key at or after key, within the bounds. In a reverse scan, it moves
// to the last live key before key.
func (it *KeyIterator) Seek(key []byte) bool {
	if it.view != nil && it.err == nil {
		it.merger.seek(bytes.Clone(key)) // key may alias the current entry
	}
	return it.settle()
}

// settle moves to the first live key at or after the merger's position.
func (it *KeyIterator) settle() bool {
	m := &it.merger
	it.entry = nil
	if it.view == nil || it.err != nil {
		return false
	}
	if !it.opts.AllDeletes && m.isOnDeleted() {
		it.skipDeleted()
	}
	e := m.head()
	switch {
	case e == nil || it.err != nil:
	case !m.source().Load():
		m.err = m.source().Err()
	case it.opts.Leaves:
		e.Leaf, m.err = m.source().Leaf()
	}
	if m.err != nil {
		it.err = m.err
		it.ledger.corruption.report(m.err)
	}
	return e != nil && it.err == nil && it.setCurrent(e, m.source())
}

// skipDeleted moves the merger from a deleted key to the next live one, using and recording gaps.
func (it *KeyIterator) skipDeleted() {
	m, before := &it.merger, it.deleted
	var first []byte // the key at which the first gap was sought
	var isStale bool // a gap was used that is due to be recorded again
	for n := 1; it.err == nil && m.isOnDeleted(); n++ {
		var g *gap
		if isPowerOfTwo := n&(n-1) == 0; isPowerOfTwo && n >= gapLookupKeys {
			if first == nil {
				first = bytes.Clone(m.head().Key)
			}
			g = it.view.gaps.find(m.head().Key, it.opts.AsOf)
		}
		if g == nil {
			it.stepOver(m)
			continue
		}
		it.skipGap(g)
		n, isStale = 0, isStale || it.opts.AsOf-g.asOf >= maxGapAge
	}
	// Record the gap even if Yield has ended the scan, so that a retry can continue from there. A
	// scan with Since records no gap, because it may have passed live keys.
	if first != nil && m.err == nil && it.opts.Since == 0 && (isStale || it.deleted-before >= minGapKeys) {
		it.view.gaps.add(it.gapFrom(first))
	}
}

// stepOver moves m past a deleted key.
func (it *KeyIterator) stepOver(m *keyMerger) {
	it.deleted++
	if it.deleted%yieldKeys == 0 && it.opts.Yield != nil {
		it.err = it.opts.Yield()
	}
	m.next()
}

// skipGap moves the merger, which must be on a deleted key in g. It moves to the next key in g that
// was put after g was recorded, or past g if there is no such key.
func (it *KeyIterator) skipGap(g *gap) {
	m, o := &it.merger, it.opts
	o.Since, o.KeysOnly = max(o.Since, g.asOf+1), true
	resume := g.end
	if key := bytes.Clone(m.head().Key); o.Reverse {
		o.Start, o.End, resume = g.start, key, g.start
	} else {
		o.Start, o.End = key, g.end
	}
	var recent keyMerger
	recent.open(it.view, &o)
	for recent.next(); it.err == nil && recent.isOnDeleted(); {
		it.stepOver(&recent)
	}
	if e := recent.head(); e != nil && o.Reverse {
		resume = keyAfter(e.Key)
	} else if e != nil {
		resume = bytes.Clone(e.Key)
	}
	switch {
	case recent.err != nil:
		m.err = recent.err
	case resume == nil:
		m.finish()
	default:
		m.seek(resume)
	}
}

// gapFrom returns the gap from the deleted key first up to the merger's position.
func (it *KeyIterator) gapFrom(first []byte) *gap {
	o, e := &it.opts, it.merger.head()
	switch {
	case o.Reverse && e != nil:
		return &gap{keyAfter(e.Key), keyAfter(first), o.AsOf}
	case o.Reverse:
		return &gap{bytes.Clone(o.Start), keyAfter(first), o.AsOf}
	case e != nil:
		return &gap{first, bytes.Clone(e.Key), o.AsOf}
	}
	return &gap{first, bytes.Clone(o.End), o.AsOf}
}

// keyAfter returns the smallest key that is greater than key.
func keyAfter(key []byte) []byte { return append(key[:len(key):len(key)], 0) }

// Close releases the segments. It may be called more than once.
func (it *KeyIterator) Close() error {
	it.merger = keyMerger{}
	return it.iterator.Close()
}
