package ledger

import (
	"github.com/scribe-ledger/scribe/internal/storage/memtable"
	"github.com/scribe-ledger/scribe/sstable"
)

// History iterates over the versions of key with seq < before, newest first, including tombstones.
// If values is false, it does not read the blocks of large values.
func (l *Ledger) History(key []byte, before uint64, values bool) (Iterator, error) {
	it, err := l.openHistory(key, before, values)
	if err != nil {
		return nil, err
	}
	return it, nil
}

func (l *Ledger) openHistory(key []byte, before uint64, values bool) (*historyIterator, error) {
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

	skipsLeaves bool   // the caller does not need Entry.Leaf
	wanted      uint64 // further versions that the caller expects to read; 0 if unknown
	sinceBatch  uint64 // versions returned since the last batch

	mems      []*memtable.Table // remaining memtables, newest first
	ref       memtable.Ref      // next version in mems[0]; valid if found is set
	found     bool
	memEntry  Entry          // buffer for a memtable entry
	tables    []*table       // remaining segments, newest last
	tableIter *tableVersions // iterator over the current segment

	ahead     []*tableVersions // started iterators over some of the remaining segments, newest first
	aheadSize int              // number of segments in the last batch
}

// A tableVersions iterates over a key's versions in one segment. Its first move can be made early.
type tableVersions struct {
	*sstable.VersionIter
	table            *table
	isAhead, hasNext bool // the next move has been made, and its result
}

// Next moves to the next older version.
func (v *tableVersions) Next() bool {
	if v.isAhead {
		v.isAhead = false
		return v.hasNext
	}
	return v.VersionIter.Next()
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
				it.countVersion()
				return true
			}
		case it.tableIter != nil:
			if it.tableIter.Next() {
				it.entry = it.tableIter.Entry()
				it.before = it.entry.Seq
				it.countVersion()
				if !it.skipsLeaves {
					it.entry.Leaf, it.err = it.tableIter.Leaf()
				}
				if it.err != nil {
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
				it.tableIter = it.openTable(t)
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

func (it *historyIterator) countVersion() {
	it.sinceBatch++
	if it.wanted > 0 {
		it.wanted--
	}
}

// openTable returns the iterator over t, the segment that follows it.tables.
func (it *historyIterator) openTable(t *table) *tableVersions {
	if len(it.ahead) == 0 && it.needsStore(t) {
		it.readAhead(t)
	}
	if len(it.ahead) == 0 || it.ahead[0].table != t {
		return it.newVersions(t)
	}
	v := it.ahead[0]
	it.ahead[0], it.ahead = nil, it.ahead[1:]
	return v
}

func (it *historyIterator) newVersions(t *table) *tableVersions {
	v := &tableVersions{VersionIter: it.view.gated(t).keyReader(it.key).Versions(it.key, it.before-1, !it.values), table: t}
	v.LeaveLarge = true
	return v
}

// needsStore reports whether finding the key in t takes a read from the object store.
func (it *historyIterator) needsStore(t *table) bool {
	if !t.isCold() {
		return false
	}
	reader := it.view.borrow(t) // The index may be in the store too.
	defer reader.giveBack()
	_, _, err := reader.Get(it.key, it.before-1, sstable.GetOptions{LeaveLarge: true, CachedOnly: true})
	return err == sstable.ErrNotCached
}

// readAhead concurrently finds the key in t and in the next segments that need the object store.
// Each batch doubles in size, so a caller that stops early causes at most twice the reads it needs.
// Batches grow faster if the caller is known to want more.
func (it *historyIterator) readAhead(t *table) {
	it.aheadSize = min(NextSearchWidth(it.aheadSize, it.sinceBatch, it.wanted), MaxOverlap)
	it.sinceBatch = 0
	batch := []*tableVersions{it.newVersions(t)}
	for i := len(it.tables) - 1; i >= 0 && len(batch) < it.aheadSize; i-- {
		if it.needsStore(it.tables[i]) {
			batch = append(batch, it.newVersions(it.tables[i]))
		}
	}
	// An iterator keeps its error until Next reaches it. One that was not started here starts then.
	_ = t.owner.forEach(len(batch), true, func(i int) error {
		v := batch[i]
		v.isAhead, v.hasNext = true, v.VersionIter.Next()
		if !v.hasNext || it.skipsLeaves {
			return v.Err()
		}
		_, err := v.Leaf() // The iterator keeps the leaf's tile, which can also be in the store.
		return err
	})
	it.ahead = batch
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
