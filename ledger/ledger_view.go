package ledger

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/internal/storage/keyindex"
	"github.com/scribe-ledger/scribe/internal/storage/memtable"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sstable"
)

// A view is an immutable set of memtables and segments that together store every entry once. A seal
// or flush replaces it. Readers hold a reference, which keeps its segments open.
type view struct {
	*viewState
	gate quota.Gate // see ledger_gate.go; nil for the node's own reads
}

// A viewState is the part of a view that is the same for all readers.
type viewState struct {
	active   *memtable.Table
	sealed   []*sealed // newest first
	tables   []*table  // ascending by seq, contiguous from 0
	hasCold  bool      // one of the tables is evicted; set by makeCurrent
	state    *manifest.State
	retained *retainedSet // the idempotency keys of active
	refs     atomic.Int64 // one while it is the current view, plus one per reader
	trees    atomic.Pointer[cachedTrees]
	coverage [keyindex.Shards]atomic.Pointer[coverage] // cached by keyIndex.coverageOf
	expiries atomic.Pointer[[]int64]                   // cached by firstRetaining

	// shared by the views of one state
	records *recordSeqs
	gaps    *gapCache

	current  context.Context // done once the view has been replaced
	replaced context.CancelFunc
}

// get returns the newest version of key with seq <= maxSeq, including tombstones, or nil. If peek
// is set, it does not read a large value from a segment.
func (v *view) get(key []byte, maxSeq uint64, peek bool) (*Entry, error) {
	return v.getWith(key, maxSeq, sstable.GetOptions{LeaveLarge: peek})
}

// getWith is like get. GetOptions.CachedOnly applies only to evicted segments.
func (v *view) getWith(key []byte, maxSeq uint64, opts sstable.GetOptions) (*Entry, error) {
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
	return v.getFromTables(key, maxSeq, opts)
}

// newestVersion returns the newest version of key with from <= seq <= maxSeq, skipping memtables
// and segments that end before from. With the maximum maxSeq it also finds pending entries, which
// the applier needs.
func (v *view) newestVersion(key []byte, from, maxSeq uint64) (Lookup, error) {
	x, err := v.newestTypedVersion(key, from, maxSeq)
	return x.Lookup, err
}

// A typedVersion is a version of a key with its stored content.
type typedVersion struct {
	Lookup
	contentType string
	value       []byte // nil for a large value in a segment
}

// newestTypedVersion is like newestVersion, but also returns the content.
func (v *view) newestTypedVersion(key []byte, from, maxSeq uint64) (typedVersion, error) {
	if v.active.First() <= maxSeq {
		if x := newestIn(v.active, key, maxSeq); x.Exists {
			return ifAtLeast(x, from), nil
		}
	}
	for _, s := range v.sealed {
		if s.last < from {
			return typedVersion{}, nil
		}
		if s.mem.First() <= maxSeq {
			if x := newestIn(s.mem, key, maxSeq); x.Exists {
				return ifAtLeast(x, from), nil
			}
		}
	}
	if n := len(v.tables); n == 0 || v.tables[n-1].last < from {
		return typedVersion{}, nil
	}
	search := v.searchKey(key, from, maxSeq)
	for t := search.next(); t != nil; t = search.next() {
		reader := v.borrow(t)
		x, err := reader.newestVersion(key, search.hash, from, maxSeq)
		reader.giveBack()
		if err != nil || x.Exists {
			return ifAtLeast(x, from), t.wrapError(err)
		}
	}
	return typedVersion{}, nil
}

// ifAtLeast returns x if its seq is at least from, and otherwise the zero value.
func ifAtLeast(x typedVersion, from uint64) typedVersion {
	if x.Seq < from {
		return typedVersion{}
	}
	return x
}

func (v *view) getFromTables(key []byte, maxSeq uint64, opts sstable.GetOptions) (*Entry, error) {
	if len(v.tables) == 0 {
		return nil, nil
	}
	search := v.searchKey(key, 0, maxSeq)
	opts.Hash = search.hash
	avoidsStore := opts.CachedOnly
	for t := search.next(); t != nil; t = search.next() {
		opts.CachedOnly = avoidsStore && t.isCold()
		reader := v.borrow(t)
		e, err := reader.getWith(key, maxSeq, opts)
		reader.giveBack()
		if err == sstable.ErrNotCached {
			return nil, err
		} else if err != nil || e != nil {
			return e, t.wrapError(err)
		}
	}
	return nil, nil
}

// entryAt returns the entry with this seq, or nil if the view does not contain it. peek is as for
// get.
func (v *view) entryAt(seq uint64, peek bool) (*Entry, error) {
	return v.entryFrom(seq, peek, func(t *table) *sstable.Table { return t.Table })
}

// entryFrom is like entryAt, but lets the caller choose the reader of a segment.
func (v *view) entryFrom(seq uint64, peek bool, readerOf func(*table) *sstable.Table) (*Entry, error) {
	if t := v.findTable(seq); t != nil {
		t.countRead()
		reader := v.borrow(t)
		defer reader.giveBack()
		e, err := readerOf(reader).GetBySeq(seq, peek)
		return &e, err
	}
	if m := v.memtableOf(seq); m != nil {
		return entryOf(m, m.At(seq)), nil
	}
	return nil, nil
}

// tableOf returns the segment that contains seq, with the view's gate, or nil.
func (v *view) tableOf(seq uint64) *table { return v.gated(v.findTable(seq)) }

// findTable is like tableOf, but returns the element of v.tables.
func (v *view) findTable(seq uint64) *table {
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

// memtableOf returns the memtable whose range contains seq, or nil.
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

// oldestMemtable returns the memtable that follows the segments.
func (v *view) oldestMemtable() *memtable.Table {
	if n := len(v.sealed); n > 0 {
		return v.sealed[n-1].mem
	}
	return v.active
}

func (v *view) readLeaves(first uint64, dst []merkle.Hash) error {
	for len(dst) > 0 {
		n := 0
		if t := v.findTable(first); t != nil {
			n = int(min(uint64(len(dst)), t.last-first+1))
			reader := v.borrow(t)
			err := reader.readLeaves(first, dst[:n])
			reader.giveBack()
			if err != nil {
				return t.wrapError(err)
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

// views manages the current view.
type views struct {
	onReplace func() // called when a view has replaced another; must not block

	current    atomic.Pointer[view]
	swapMu     sync.Mutex  // held while replacing the current view or setting closed
	closed     atomic.Bool // the current view is final and cannot be acquired
	rebuilding atomic.Bool // no state yet: opened with Options.Rebuild and awaiting Install
}

// acquire returns the current view with a reference, which the caller must release. It returns
// ErrClosed after Close, and ErrRebuilding while there is no state.
func (s *views) acquire() (*view, error) {
	if s.rebuilding.Load() {
		return nil, ErrRebuilding
	}
	for !s.closed.Load() {
		v := s.current.Load()
		for n := v.refs.Load(); n > 0; n = v.refs.Load() {
			if v.refs.CompareAndSwap(n, n+1) {
				return v, nil
			}
		}
		// The view was released between the two loads, so either there is a newer one or the ledger
		// is closed.
	}
	return nil, ErrClosed
}

// peekView returns the current view without a reference. Its memtables and state are safe to read,
// but its tables may be closed.
func (s *views) peekView() *view { return s.current.Load() }

// updateView replaces the current view with a copy modified by edit, unless the ledger is closed.
// edit must not modify slices in place.
func (s *views) updateView(edit func(*view)) {
	s.swapMu.Lock()
	defer s.swapMu.Unlock()
	if s.closed.Load() {
		return
	}
	old := s.current.Load()
	next := &view{viewState: &viewState{active: old.active, retained: old.retained, sealed: old.sealed,
		tables: old.tables, state: old.state, records: old.records, gaps: old.gaps}}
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
	v.hasCold = slices.ContainsFunc(v.tables, (*table).isCold)
	v.current, v.replaced = context.WithCancel(context.Background())
	if old := s.current.Swap(v); old != nil {
		old.replaced()
		s.onReplace()
	}
}
