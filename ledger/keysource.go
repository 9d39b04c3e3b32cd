package ledger

import (
	"github.com/scribe-ledger/scribe/internal/storage/memtable"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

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
		AllDeletes: o.allDeletes, KeysOnly: o.KeysOnly, LeaveLarge: true, Lazy: true, Reuse: true, Yield: o.Yield})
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
	return typedVersion{Lookup{Exists: true, Live: m.Op(r) == tlog.OpPut, Seq: m.Seq(r)}, m.ContentType(r)}
}
