package ledger

import (
	"cmp"

	"github.com/scribe-ledger/scribe/sstable"
)

// Entries walks the ledger in seq order from a seq up to its end at the time of the call, the ledger's own records of
// segments included.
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
	next     uint64 // seq of the entry to come
	end      uint64
	keysOnly bool

	own    Entry             // of a memtable
	from   *sstable.ScanIter // of the segment being walked
	inside *table
}

// Next moves one entry on.
func (it *entriesIterator) Next() bool {
	for it.err == nil && it.view != nil && it.next < it.end {
		if it.from != nil && it.next <= it.inside.last {
			if it.from.Next() {
				it.next++
				return it.show(it.from.Entry(), it.from)
			}
			if it.err = it.from.Err(); it.err == nil {
				it.err = ErrVersionNotFound // cannot happen: sstable.Open checks that a segment has all of its seqs
			}
			break
		}
		if t := it.view.tableOf(it.next); t != nil {
			it.inside = t
			// The walk jumps from block to block. Those of a large file would fill the cache, and be gone before they are met again.
			large := !t.cold() && int64(t.Info().Bytes) > cmp.Or(it.ledger.opts.BlockCacheBytes, sstable.DefaultCacheBytes)/8
			it.from = t.BySeq(sstable.ScanOptions{From: it.next, KeysOnly: it.keysOnly, LeaveLarge: true, Leaves: true, Reuse: large})
			continue
		}
		it.from = nil
		m := it.view.memtableOf(it.next)
		if r := m.At(it.next); r != 0 {
			load(m, r, &it.own)
			it.entry = &it.own
			it.next++
			return true
		}
		it.err = ErrVersionNotFound
	}
	it.ledger.damage.report(it.err)
	it.entry = nil
	return false
}
