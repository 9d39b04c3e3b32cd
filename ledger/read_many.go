package ledger

import (
	"slices"

	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// maxLocalPeeks is the number of keys after which PeekMany returns if none needs the object store.
const maxLocalPeeks = 64

// PeekMany is like Peek for the leading keys among the first size entries, and overlaps its reads.
// It returns a result for at least the first key, which is nil if the key is
// not live. The caller repeats the call for the remaining keys. PeekMany returns ErrRebuilding if
// the ledger has fewer than size entries.
//
// It starts no further lookup in the store once isLate, which is called concurrently, returns true.
func (l *Ledger) PeekMany(keys [][]byte, size uint64, isLate func() bool) ([]*Entry, error) {
	if size > l.published.Load() {
		return nil, ErrRebuilding
	}
	if size == 0 {
		return make([]*Entry, len(keys)), nil
	}
	v, err := l.acquire()
	if err != nil {
		return nil, err
	}
	defer v.release()
	found, cold, err := l.segments.peekLocally(v, keys, size-1)
	if err == nil && len(cold) > 0 {
		found, err = l.segments.peekCold(v, keys, size-1, found, cold, isLate)
	}
	if err != nil {
		l.corruption.report(err)
		return nil, err
	}
	for i, e := range found {
		if e != nil && e.Op != tlog.OpPut {
			found[i] = nil
		}
	}
	return found, nil
}

// peekLocally looks up the leading keys without reading from the object store. cold lists the
// positions in found that need such a read.
func (s *segments) peekLocally(v *view, keys [][]byte, maxSeq uint64) (found []*Entry, cold []int, _ error) {
	for run := range slices.Chunk(keys, maxLocalPeeks) {
		first := len(found)
		found = append(found, make([]*Entry, len(run))...)
		var isCold [maxLocalPeeks]bool
		peek := func(from, to int) (err error) {
			for i := from; i < to; i++ {
				found[first+i], err = v.getWith(run[i], maxSeq, sstable.GetOptions{LeaveLarge: true, CachedOnly: true})
				isCold[i] = err == sstable.ErrNotCached
				if err != nil && !isCold[i] {
					return err
				}
			}
			return nil
		}
		if err := s.forShares(len(run), false, peek); err != nil {
			return nil, nil, s.unlessClosed(err)
		}
		for i := range run {
			if isCold[i] {
				cold = append(cold, first+i)
			}
		}
		if len(cold) == 0 {
			break
		}
	}
	return found, cold, nil
}

// peekCold completes the result of peekLocally, and truncates it at the first lookup that isLate
// prevented.
func (s *segments) peekCold(v *view, keys [][]byte, maxSeq uint64, found []*Entry, cold []int, isLate func() bool) ([]*Entry, error) {
	isDone := make([]bool, len(cold))
	err := s.forEach(len(cold), true, func(i int) (err error) {
		isDone[i] = i == 0 || !isLate()
		if isDone[i] {
			found[cold[i]], err = v.get(keys[cold[i]], maxSeq, true)
		}
		return err
	})
	if i := slices.Index(isDone, false); i >= 0 {
		found = found[:cold[i]]
	}
	return found, s.unlessClosed(err)
}

// IsStoreBusy reports whether a further read from the object store would have to wait for others.
func (l *Ledger) IsStoreBusy() bool {
	cold, ok := l.opts.Cold.(interface{ IsBusy() bool })
	return ok && cold.IsBusy()
}

// NeedsStore reports whether finding the newest version of key takes a read from the object store.
func (l *Ledger) NeedsStore(key []byte) bool {
	v, err := l.acquire()
	if err != nil {
		return false
	}
	defer v.release()
	_, err = v.getWith(key, l.published.Load()-1, sstable.GetOptions{LeaveLarge: true, CachedOnly: true})
	return err == sstable.ErrNotCached
}
