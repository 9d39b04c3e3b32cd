package ledger

import (
	"cmp"

	"github.com/scribe-ledger/scribe/sstable"
)

// Entries iterates in seq order over the entries from seq from to the current end of the ledger,
// including segment records.
func (l *Ledger) Entries(from uint64, keysOnly bool) (Iterator, error) {
	end := l.published.Load()
	v, err := l.acquire()
	if err != nil {
		return nil, err
	}
	return &entriesIterator{iterator: iterator{ledger: l, view: v, lazy: keysOnly}, next: from, end: end, keysOnly: keysOnly}, nil
}

type entriesIterator struct {
	iterator
	next     uint64 // seq of the next entry
	end      uint64
	keysOnly bool

	memEntry  Entry             // buffer for a memtable entry
	tableIter *sstable.ScanIter // iterator over the current segment
	table     *table
}

// Next advances to the next entry.
func (it *entriesIterator) Next() bool {
	for it.err == nil && it.view != nil && it.next < it.end {
		if it.tableIter != nil && it.next <= it.table.last {
			if it.tableIter.Next() {
				it.next++
				return it.setCurrent(it.tableIter.Entry(), it.tableIter)
			}
			if it.err = it.tableIter.Err(); it.err == nil {
				// unreachable: sstable.Open checks that a segment has all of its seqs
				it.err = ErrVersionNotFound
			}
			break
		}
		if t := it.view.tableOf(it.next); t != nil {
			it.table = t
			// Iterating by seq jumps between blocks. The blocks of a large file would fill the
			// cache and be evicted before they are reused.
			large := !t.isCold() && int64(t.Info().Bytes) > cmp.Or(it.ledger.opts.BlockCacheBytes, sstable.DefaultCacheBytes)/8
			it.tableIter = t.BySeq(sstable.ScanOptions{From: it.next, KeysOnly: it.keysOnly, LeaveLarge: true, Leaves: true, Reuse: large})
			continue
		}
		it.tableIter = nil
		m := it.view.memtableOf(it.next)
		if r := m.At(it.next); r != 0 {
			loadEntry(m, r, &it.memEntry)
			it.entry = &it.memEntry
			it.next++
			return true
		}
		it.err = ErrVersionNotFound
	}
	it.ledger.corruption.report(it.err)
	it.entry = nil
	return false
}
