package ledger

import (
	"github.com/scribe-ledger/scribe/internal/storage/memtable"
	"github.com/scribe-ledger/scribe/sstable"
)

// History walks the versions of key with seq < before, newest first, tombstones included. Without values it does not read the
// blocks of large values.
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

// historyIterator goes through the parts of the ledger from the newest to the oldest.
type historyIterator struct {
	iterator
	key    []byte
	before uint64 // versions from it on were shown
	values bool

	mems   []*memtable.Table // that are left, newest first
	ref    memtable.Ref      // the version in the first of mems that comes next; valid when found is set
	found  bool
	own    Entry                // of a memtable
	tables []*table             // that are left, newest last
	from   *sstable.VersionIter // of the segment being walked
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
		case it.from != nil:
			if it.from.Next() {
				it.entry = it.from.Entry()
				it.before = it.entry.Seq
				if it.entry.Leaf, it.err = it.from.Leaf(); it.err != nil {
					break
				}
				return it.show(it.entry, it.from)
			}
			it.err = it.from.Err()
			it.from = nil
		case len(it.tables) > 0:
			last := len(it.tables) - 1
			t := it.tables[last]
			it.tables = it.tables[:last]
			if t.first < it.before {
				it.from = t.Versions(it.key, it.before-1, !it.values)
				it.from.LeaveLarge = true
			}
		default:
			it.entry = nil
			return false
		}
	}
	it.ledger.damage.report(it.err)
	it.entry = nil
	return false
}

// nextInMemory moves to the next version in the newest memtable left, or drops that one when it has none.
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
	load(m, it.ref, &it.own)
	it.ref = m.Older(it.ref)
	it.entry, it.before = &it.own, it.own.Seq
	return true
}
