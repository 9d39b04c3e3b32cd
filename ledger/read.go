package ledger

import (
	"bytes"
	"crypto/sha256"
	"sort"
	"time"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// A Selector selects a version of a key. The zero value selects the newest.
type Selector struct {
	Kind SelectorKind
	Seq  uint64 // BySeq, AsOfSeq
	Time int64  // AsOfTime: microseconds since the epoch
}

// SelectorKind is the criterion that a Selector uses.
type SelectorKind uint8

const (
	Newest   SelectorKind = iota // the newest version
	BySeq                        // exactly the version with this seq
	AsOfSeq                      // the newest version at or before this seq
	AsOfTime                     // the newest version at or before this time
)

// NextSeq returns the seq of the next entry, which is the ledger's size. Reads see all entries
// below it.
func (l *Ledger) NextSeq() uint64 { return l.published.Load() }

// Resized returns a channel that is closed when NextSeq next changes.
func (l *Ledger) Resized() <-chan struct{} {
	for {
		if c := l.resized.Load(); c != nil {
			return *c
		}
		if c := make(chan struct{}); l.resized.CompareAndSwap(nil, &c) {
			return c
		}
	}
}

// publishSize makes the first size entries visible to readers.
func (l *Ledger) publishSize(size uint64) {
	l.published.Store(size)
	if c := l.resized.Swap(nil); c != nil {
		close(*c)
	}
}

// Get returns the live version of key that sel selects, with its value. It returns a *NotFoundError
// if the key had no live version at that point, ErrVersionNotFound if BySeq does not name a put of
// the key, or a *vfs.CorruptError.
func (l *Ledger) Get(key []byte, sel Selector) (*Entry, error) { return l.getLive(key, sel, false) }

// Peek is like Get but does not read a large value from a segment. Value is then nil, and ValueSize
// and ValueHash are set, so the caller can reserve memory before calling Get for that seq.
func (l *Ledger) Peek(key []byte, sel Selector) (*Entry, error) { return l.getLive(key, sel, true) }

func (l *Ledger) getLive(key []byte, sel Selector, peek bool) (*Entry, error) {
	e, err := l.findVersion(key, sel, peek)
	switch {
	case err != nil:
		l.corruption.report(err)
		return nil, err
	case e == nil:
		return nil, &NotFoundError{}
	case e.Op != tlog.OpPut && sel.Kind == BySeq:
		return nil, ErrVersionNotFound
	case e.Op != tlog.OpPut:
		return nil, &NotFoundError{Tombstone: true, Seq: e.Seq}
	}
	return e, nil
}

// findVersion returns the version of key that sel selects, which may be a tombstone, or nil.
func (l *Ledger) findVersion(key []byte, sel Selector, peek bool) (*Entry, error) {
	// Load the size before the view, so that the view contains every entry below the size.
	next := l.published.Load()
	current, err := l.views.acquire()
	if err != nil {
		return nil, err
	}
	defer current.release()
	v := view{viewState: current.viewState, gate: l.gate} // Unlike that of l.acquire, it stays on the stack.
	if next == 0 {
		if sel.Kind == BySeq {
			return nil, ErrVersionNotFound
		}
		return nil, nil
	}
	maxSeq := next - 1
	switch sel.Kind {
	case BySeq:
		if sel.Seq >= next {
			return nil, ErrVersionNotFound
		}
		e, err := v.entryFrom(sel.Seq, peek, func(t *table) *sstable.Table { return t.keyReader(key) })
		if err != nil {
			return nil, err
		}
		if e == nil || e.Op == tlog.OpSegment || !bytes.Equal(e.Key, key) {
			return nil, ErrVersionNotFound
		}
		return e, nil
	case AsOfSeq:
		maxSeq = min(maxSeq, sel.Seq)
	case AsOfTime:
		n, err := v.countUntil(sel.Time, next)
		if err != nil || n == 0 {
			return nil, err
		}
		maxSeq = n - 1
	}
	return v.get(key, maxSeq, peek)
}

// Exists reports whether key was ever written.
func (l *Ledger) Exists(key []byte) (bool, error) {
	e, err := l.findVersion(key, Selector{}, true)
	l.corruption.report(err)
	return e != nil, err
}

// Time returns the timestamp of the newest entry, which is the lower bound for the next one.
func (l *Ledger) Time() time.Time { return time.UnixMicro(l.lastTime.Load()) }

// SeqAtTime returns the number of entries with a timestamp at or before t, in microseconds since
// the epoch. Timestamps never decrease, so these are the entries with a seq below the result.
func (l *Ledger) SeqAtTime(t int64) (uint64, error) {
	next := l.published.Load()
	v, err := l.acquire()
	if err != nil {
		return 0, err
	}
	defer v.release()
	n, err := v.countUntil(t, next)
	l.corruption.report(err)
	return n, err
}

func (v *view) countUntil(t int64, next uint64) (uint64, error) {
	if n := v.active.CountUntil(t); n > 0 {
		return min(v.active.First()+n, next), nil
	}
	for _, s := range v.sealed {
		if n := s.mem.CountUntil(t); n > 0 {
			return s.mem.First() + n, nil
		}
	}
	// The boundary is in the last segment that starts at or before t.
	i := sort.Search(len(v.tables), func(i int) bool { return v.tables[i].Info().FirstTime > t })
	if i == 0 {
		return 0, nil
	}
	table := v.gated(v.tables[i-1])
	if table.Info().LastTime <= t {
		return table.last + 1, nil
	}
	var failed error
	n := sort.Search(int(table.last-table.first+1), func(i int) bool {
		e, err := table.GetBySeq(table.first+uint64(i), true)
		if err != nil && failed == nil {
			failed = err
		}
		return err != nil || e.Time > t
	})
	return table.first + uint64(n), failed
}

// WithLeaf returns e, which came from Get or Peek, or a copy of it that has its leaf hash.
func WithLeaf(e *Entry) *Entry {
	if e.Leaf != (merkle.Hash{}) {
		return e
	}
	hashed := *e
	if e.ValueHash == (merkle.Hash{}) {
		hashed.ValueHash = sha256.Sum256(e.Value)
	}
	hashed.Leaf = hashed.Record.LeafHash()
	return &hashed
}
