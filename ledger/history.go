package ledger

import (
	"github.com/scribe-ledger/scribe/internal/storage/memtable"
	"github.com/scribe-ledger/scribe/sstable"
)

// History iterates over the versions of key with seq < before, newest first, including tombstones.
// If values is false, it does not read the blocks of large values.
func (l *Ledger) History(key []byte, before uint64, values bool) (Iterator, error) {
	next := l.published.Load()
	v, err := l.acquire()
	if err != nil {
		return nil, err
	}
	it := &historyIterator{iterator: iterator{ledger: l, view: v, lazy: !values}, key: key, before: min(before, next), values: values}
	it.mems = append(it.mems, it.view.active)
	for _, s := range it.view.sealed {
		it.mems = append(it.mems, s.mem)
	}
	it.tables = it.view.tables
	return it, nil
}

// A historyIterator visits memtables and segments from newest to oldest.
type historyIterator struct {
	iterator
	key    []byte
	before uint64 // versions at or above this seq have been returned
	values bool

	mems      []*memtable.Table // remaining memtables, newest first
	ref       memtable.Ref      // next version in mems[0]; valid if found is set
	found     bool
	memEntry  Entry                // buffer for a memtable entry
	tables    []*table             // remaining segments, newest last
	tableIter *sstable.VersionIter // iterator over the current segment
}

// Next moves to the next older version.
func (it *historyIterator) Next() bool {
	for it.err == nil && it.view != nil {
		switch {
		case it.before == 0:
			it.entry = nil
			return false
		case len(it.mems) > 0:
			if it.nextInMemory() {
				return true
			}
		case it.tableIter != nil:
			if it.tableIter.Next() {
				it.entry = it.tableIter.Entry()
				it.before = it.entry.Seq
				if it.entry.Leaf, it.err = it.tableIter.Leaf(); it.err != nil {
					break
				}
				return it.setCurrent(it.entry, it.tableIter)
			}
			it.err = it.tableIter.Err()
			it.tableIter = nil
		case len(it.tables) > 0:
			last := len(it.tables) - 1
			t := it.tables[last]
			it.tables = it.tables[:last]
			if t.first < it.before {
				it.tableIter = t.Versions(it.key, it.before-1, !it.values)
				it.tableIter.LeaveLarge = true
			}
		default:
			it.entry = nil
			return false
		}
	}
	it.ledger.corruption.report(it.err)
	it.entry = nil
	return false
}

// nextInMemory moves to the next version in mems[0], or drops that memtable if it has no more.
func (it *historyIterator) nextInMemory() bool {
	m := it.mems[0]
	if !it.found {
		it.found = true
		it.ref = m.Find(it.key, it.before-1)
	}
	if it.ref == 0 {
		it.mems, it.found = it.mems[1:], false
		return false
	}
	loadEntry(m, it.ref, &it.memEntry)
	it.ref = m.Older(it.ref)
	it.entry, it.before = &it.memEntry, it.memEntry.Seq
	return true
}
