package ledger

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/storage/memtable"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sstable"
)

// view is what a read looks at: memtables and segments that together hold every entry once. It never changes; a seal or a
// flush replaces it. A reader holds a reference, so that no segment is closed while it is read.
type view struct {
	active *memtable.Table
	sealed []*sealed // newest first
	tables []*table  // ascending by seq, contiguous from 0
	state  *manifest.State
	refs   atomic.Int64 // one for being current, one per reader

	records *recordSeqs // shared by the views of one state

	current  context.Context // done once another view has taken its place
	replaced context.CancelFunc
}

// get returns the newest version of key with seq <= maxSeq, tombstones included; nil when there is none. With peek it leaves
// out a large value in a segment.
func (v *view) get(key []byte, maxSeq uint64, peek bool) (*Entry, error) {
	if v.active.First() <= maxSeq {
		if e := entryOf(v.active, v.active.Find(key, maxSeq)); e != nil {
			return e, nil
		}
	}
	for _, s := range v.sealed {
		if s.mem.First() <= maxSeq {
			if e := entryOf(s.mem, s.mem.Find(key, maxSeq)); e != nil {
				return e, nil
			}
		}
	}
	return v.inTables(key, maxSeq, peek)
}

// newest returns the newest version of key with from <= seq <= maxSeq, and looks into nothing that ends before from. With the
// greatest maxSeq it also finds pending entries, for the applier.
func (v *view) newest(key []byte, from, maxSeq uint64) (Finding, error) {
	if v.active.First() <= maxSeq {
		if x := newestIn(v.active, key, maxSeq); x.Exists {
			return since(x, from), nil
		}
	}
	for _, s := range v.sealed {
		if s.last < from {
			return Finding{}, nil
		}
		if s.mem.First() <= maxSeq {
			if x := newestIn(s.mem, key, maxSeq); x.Exists {
				return since(x, from), nil
			}
		}
	}
	if n := len(v.tables); n == 0 || v.tables[n-1].last < from {
		return Finding{}, nil
	}
	hash := sstable.HashKey(key)
	for i := len(v.tables) - 1; i >= 0 && v.tables[i].last >= from; i-- {
		if t := v.tables[i]; t.first <= maxSeq {
			if x, err := t.newest(key, hash, from, maxSeq); err != nil || x.Exists {
				return since(x, from), t.failed(err)
			}
		}
	}
	return Finding{}, nil
}

// since returns x if its seq is from or later, else none: when a key's newest version is older, it has no version since.
func since(x Finding, from uint64) Finding {
	if x.Seq < from {
		return Finding{}
	}
	return x
}

func (v *view) inTables(key []byte, maxSeq uint64, peek bool) (*Entry, error) {
	if len(v.tables) == 0 {
		return nil, nil
	}
	hash := sstable.HashKey(key)
	for i := len(v.tables) - 1; i >= 0; i-- {
		if t := v.tables[i]; t.first <= maxSeq {
			if e, err := t.get(key, hash, maxSeq, peek); err != nil || e != nil {
				return e, t.failed(err)
			}
		}
	}
	return nil, nil
}

// at returns the entry with a seq, and treats peek as get does; nil when the view does not hold it.
func (v *view) at(seq uint64, peek bool) (*Entry, error) {
	if t := v.tableOf(seq); t != nil {
		t.countRead()
		e, err := t.GetBySeq(seq, peek)
		return &e, err
	}
	if m := v.memtableOf(seq); m != nil {
		return entryOf(m, m.At(seq)), nil
	}
	return nil, nil
}

// tableOf returns the segment that holds seq, or nil.
func (v *view) tableOf(seq uint64) *table {
	lo, hi := 0, len(v.tables)
	for lo < hi {
		mid := (lo + hi) / 2
		if v.tables[mid].last < seq {
			lo = mid + 1
		} else {
			hi = mid
		}
	}
	if lo < len(v.tables) {
		return v.tables[lo]
	}
	return nil
}

// memtableOf returns the memtable whose range holds seq, or nil.
func (v *view) memtableOf(seq uint64) *memtable.Table {
	if seq >= v.active.First() {
		return v.active
	}
	for _, s := range v.sealed {
		if seq >= s.mem.First() && seq <= s.last {
			return s.mem
		}
	}
	return nil
}

func (v *view) readLeaves(first uint64, dst []merkle.Hash) error {
	for len(dst) > 0 {
		n := 0
		if t := v.tableOf(first); t != nil {
			n = int(min(uint64(len(dst)), t.last-first+1))
			if err := t.Leaves(first, dst[:n]); err != nil {
				return t.failed(err)
			}
		} else if m := v.memtableOf(first); m != nil {
			n = m.Leaves(first, dst)
		}
		if n == 0 {
			return ErrVersionNotFound
		}
		first, dst = first+uint64(n), dst[n:]
	}
	return nil
}

func (v *view) release() {
	if v.refs.Add(-1) > 0 {
		return
	}
	for _, t := range v.tables {
		t.release()
	}
}

// views has the view that reads begin with, and replaces it.
type views struct {
	current atomic.Pointer[view]
	swapMu  sync.Mutex  // held while another view becomes the current one, and while closed is set
	closed  atomic.Bool // the current view is the last one, and nobody gets a reference any more
	absent  atomic.Bool // there is no state yet: Options.Rebuild, before Install
}

// acquire returns the current view with a reference, which release gives back. ErrClosed once the ledger is closed, and
// ErrRebuilding while there is no state.
func (s *views) acquire() (*view, error) {
	if s.absent.Load() {
		return nil, ErrRebuilding
	}
	for !s.closed.Load() {
		v := s.current.Load()
		for n := v.refs.Load(); n > 0; n = v.refs.Load() {
			if v.refs.CompareAndSwap(n, n+1) {
				return v, nil
			}
		}
		// The view was replaced and released between the two loads: a newer one is there, or it was the last one.
	}
	return nil, ErrClosed
}

// peek returns the current view without a reference. Its memtables and its state may be read; its tables may be closed already.
func (s *views) peek() *view { return s.current.Load() }

// swap replaces the current view by a copy that edit has changed, unless the ledger is closed. edit must not change slices in
// place.
func (s *views) swap(edit func(*view)) {
	s.swapMu.Lock()
	defer s.swapMu.Unlock()
	if s.closed.Load() {
		return
	}
	old := s.current.Load()
	next := &view{active: old.active, sealed: old.sealed, tables: old.tables, state: old.state, records: old.records}
	edit(next)
	for _, t := range next.tables {
		t.refs.Add(1)
	}
	next.refs.Store(1)
	s.makeCurrent(next)
	old.release()
}

// makeCurrent makes v the current view.
func (s *views) makeCurrent(v *view) {
	v.current, v.replaced = context.WithCancel(context.Background())
	if old := s.current.Swap(v); old != nil {
		old.replaced()
	}
}
