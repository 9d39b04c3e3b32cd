package ledger

import (
	"bytes"
	"cmp"
	"slices"
	"sync"

	"github.com/scribe-ledger/scribe/internal/storage/memtable"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// noSource is the index that refers to no source.
const noSource = -1

// A keyMerger merges the sources of a scan, and stops at each key that one of them yields, live or
// not. It tracks the best source and the runner-up, so consecutive keys from one source cost one
// comparison each. The zero value has no keys.
type keyMerger struct {
	reverse  bool
	sources  []keySource // newest first
	heads    []*Entry    // current entry of each source; nil if exhausted
	best     int         // source with the first head; the newest on a tie
	runnerUp int         // source with the first head among the others
	tied     bool        // runnerUp is at the same key as best
	started  bool
	err      error

	cold     []int     // the sources that read from the object store, ascending
	segments *segments // set if cold is not empty
}

// open adds the memtables and segments of v that can have a key for the scan.
func (m *keyMerger) open(v *view, o *ScanOptions) {
	if o.Since > o.AsOf || (o.End != nil && bytes.Compare(o.Start, o.End) >= 0) {
		return
	}
	// Add sources newest first, so that the first source at a key has its newest version.
	if v.active.First() <= o.AsOf {
		m.sources = append(m.sources, newMemtableSource(v.active, o))
	}
	for _, s := range v.sealed {
		if s.mem.First() <= o.AsOf && s.last >= o.Since {
			m.sources = append(m.sources, newMemtableSource(s.mem, o))
		}
	}
	for i := len(v.tables) - 1; i >= 0 && v.tables[i].last >= o.Since; i-- {
		if t := v.tables[i]; t.first <= o.AsOf && t.mayOverlap(o.Start, o.End) {
			if t.isCold() {
				t = v.gated(t)
				m.cold = append(m.cold, len(m.sources))
				if m.segments == nil {
					m.segments, o = t.owner, o.withSerialYield()
				}
			}
			m.sources = append(m.sources, newTableSource(t, o))
		}
	}
	m.reverse, m.heads = o.Reverse, make([]*Entry, len(m.sources))
}

// withSerialYield returns a copy of o whose Yield is safe for concurrent use.
func (o ScanOptions) withSerialYield() *ScanOptions {
	if yield := o.Yield; yield != nil {
		var mu sync.Mutex
		o.Yield = func() error {
			mu.Lock()
			defer mu.Unlock()
			return yield()
		}
	}
	return &o
}

// head returns the current entry, or nil at the end or after an error.
func (m *keyMerger) head() *Entry {
	if !m.started || m.best == noSource || m.err != nil {
		return nil
	}
	return m.heads[m.best]
}

// source returns the source of the current entry.
func (m *keyMerger) source() keySource { return m.sources[m.best] }

// isOnDeleted reports whether there is a current key and it is deleted.
func (m *keyMerger) isOnDeleted() bool {
	e := m.head()
	if e == nil || e.Op != tlog.OpPut {
		return e != nil
	}
	for _, newer := range m.sources[:m.best] {
		if newer.HasSkippedDelete(e.Key) {
			return true
		}
		m.err = newer.Err()
		if m.err != nil {
			return false
		}
	}
	return false
}

// next moves to the next key.
func (m *keyMerger) next() {
	if m.head() != nil {
		m.advance()
	} else if !m.started {
		m.moveAll(keySource.Next)
	}
}

// seek moves to the first key at or after key, or to the last key before key in reverse.
func (m *keyMerger) seek(key []byte) { m.moveAll(func(s keySource) bool { return s.Seek(key) }) }

// finish moves to the end.
func (m *keyMerger) finish() { m.best = noSource }

// moveAll moves every source. The moves of evicted segments overlap.
func (m *keyMerger) moveAll(move func(keySource) bool) {
	m.started = true
	for i, s := range m.sources {
		if _, isCold := slices.BinarySearch(m.cold, i); !isCold {
			m.setHead(i, move(s))
		}
	}
	if len(m.cold) > 0 && m.err == nil {
		m.err = m.moveCold(move)
	}
	m.rankSources()
}

func (m *keyMerger) moveCold(move func(keySource) bool) error {
	cold, sources, heads := m.cold, m.sources, m.heads
	return m.segments.unlessClosed(m.segments.forEach(len(cold), len(cold) > 1, func(i int) error {
		s := sources[cold[i]]
		heads[cold[i]] = nil
		if !move(s) {
			return s.Err()
		}
		heads[cold[i]] = s.Entry()
		return nil
	}))
}

// compare returns a negative value if a precedes b in scan order.
func (m *keyMerger) compare(a, b *Entry) int {
	if m.reverse {
		return bytes.Compare(b.Key, a.Key)
	}
	return bytes.Compare(a.Key, b.Key)
}

// rankSources recomputes best and runnerUp.
func (m *keyMerger) rankSources() {
	m.best, m.runnerUp, m.tied = noSource, noSource, false
	for i, e := range m.heads {
		if e == nil {
			continue
		}
		if m.best == noSource {
			m.best = i
			continue
		}
		switch c := m.compare(e, m.heads[m.best]); {
		case c < 0:
			m.best, m.runnerUp, m.tied = i, m.best, false
		case c == 0:
			m.runnerUp, m.tied = i, true
		case m.tied:
		case m.runnerUp == noSource || m.compare(e, m.heads[m.runnerUp]) < 0:
			m.runnerUp = i
		}
	}
}

// advance moves all sources past the current key. The best source moves last, because it owns the
// key's memory.
func (m *keyMerger) advance() {
	at := m.heads[m.best]
	if m.tied {
		for i, e := range m.heads {
			if e != nil && i != m.best && bytes.Equal(e.Key, at.Key) {
				m.setHead(i, m.sources[i].Next())
			}
		}
	}
	m.setHead(m.best, m.sources[m.best].Next())
	at = m.heads[m.best]
	if m.tied || at == nil || (m.runnerUp != noSource && m.compare(at, m.heads[m.runnerUp]) >= 0) {
		m.rankSources()
	}
}

// setHead updates the head of source i after it has moved.
func (m *keyMerger) setHead(i int, ok bool) {
	if ok {
		m.heads[i] = m.sources[i].Entry()
	} else {
		m.heads[i], m.err = nil, cmp.Or(m.err, m.sources[i].Err())
	}
}

// A keySource iterates over the keys of one memtable or segment in scan order. It yields each key's
// newest version at or before the scan's seq, but may skip tombstones. An entry is valid until the
// next move, and has only its key, seq and op before Load. *sstable.Iter documents the methods.
type keySource interface {
	valueSource
	Next() bool
	Seek(key []byte) bool
	HasSkippedDelete(key []byte) bool
	Entry() *Entry
	Load() bool
	Leaf() (merkle.Hash, error)
	Err() error
}

// memtableSource adapts a memtable to keySource.
type memtableSource struct {
	m      *memtable.Table
	cursor *memtable.Cursor
	entry  Entry
}

func newMemtableSource(m *memtable.Table, o *ScanOptions) *memtableSource {
	return &memtableSource{m: m, cursor: m.Cursor(memtable.Bounds{Start: o.Start, End: o.End, Since: o.Since, AsOf: o.AsOf, Reverse: o.Reverse})}
}

func (s *memtableSource) Next() bool { return s.loadIfValid(s.cursor.Next()) }

func (s *memtableSource) Seek(key []byte) bool { return s.loadIfValid(s.cursor.Seek(key)) }

func (s *memtableSource) loadIfValid(ok bool) bool {
	if ok {
		loadEntry(s.m, s.cursor.Ref(), &s.entry)
	}
	return ok
}

func (s *memtableSource) HasSkippedDelete([]byte) bool { return false }

func (s *memtableSource) Load() bool { return true }

func (s *memtableSource) Leaf() (merkle.Hash, error) { return s.entry.Leaf, nil }

func (s *memtableSource) Entry() *Entry { return &s.entry }

func (s *memtableSource) Value() ([]byte, error) { return s.entry.Value, nil }

func (s *memtableSource) Err() error { return nil }

func newTableSource(t *table, o *ScanOptions) keySource {
	t.countRead()
	return t.Iter(sstable.IterOptions{Lower: o.Start, Upper: o.End, Reverse: o.Reverse, Since: o.Since, Until: o.AsOf + 1,
		AllDeletes: o.AllDeletes, KeysOnly: o.KeysOnly, LeaveLarge: true, Lazy: true, Reuse: true, Yield: o.Yield})
}

// loadEntry fills e with a memtable entry. Its slices alias the memtable.
func loadEntry(m *memtable.Table, r memtable.Ref, e *Entry) {
	e.Value, e.Leaf = m.Load(r, &e.Record)
	e.Batch.FirstSeq, e.Batch.Count = m.Batch(r)
}

// entryOf returns a memtable entry, or nil if r is zero.
func entryOf(m *memtable.Table, r memtable.Ref) *Entry {
	if r == 0 {
		return nil
	}
	e := new(Entry)
	loadEntry(m, r, e)
	return e
}

// newestIn returns the newest version of a key in a memtable with seq <= maxSeq.
func newestIn(m *memtable.Table, key []byte, maxSeq uint64) typedVersion {
	r := m.Find(key, maxSeq)
	if r == 0 {
		return typedVersion{}
	}
	return typedVersion{Lookup{Exists: true, Live: m.Op(r) == tlog.OpPut, Seq: m.Seq(r)}, m.ContentType(r), m.Value(r)}
}
