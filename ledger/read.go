package ledger

import (
	"bytes"
	"sort"
	"time"

	"github.com/scribe-ledger/scribe/tlog"
)

// Selector picks a version of a key. The zero value picks the newest.
type Selector struct {
	Kind SelectorKind
	Seq  uint64 // BySeq, AsOfSeq
	Time int64  // AsOfTime: microseconds since the epoch
}

// SelectorKind says how a Selector picks.
type SelectorKind uint8

const (
	Newest   SelectorKind = iota // the newest version
	BySeq                        // exactly the version with this seq
	AsOfSeq                      // the newest version at or before this seq
	AsOfTime                     // the newest version at or before this time
)

// NextSeq is the seq the next entry will get, which is the ledger's size. Reads see the entries below it.
func (l *Ledger) NextSeq() uint64 { return l.published.Load() }

// Get returns a live version of key with its value, as sel picks. *NotFoundError when the key had no live version then,
// ErrVersionNotFound when BySeq names no put of the key, *vfs.CorruptError.
func (l *Ledger) Get(key []byte, sel Selector) (*Entry, error) { return l.live(key, sel, false) }

// Peek is Get without the value of a large entry in a segment: Value is nil then, and ValueSize and ValueHash are set. The
// caller knows how much memory the value takes before it calls Get for that seq.
func (l *Ledger) Peek(key []byte, sel Selector) (*Entry, error) { return l.live(key, sel, true) }

func (l *Ledger) live(key []byte, sel Selector, peek bool) (*Entry, error) {
	e, err := l.version(key, sel, peek)
	switch {
	case err != nil:
		l.damage.report(err)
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

// version returns the version of key that sel picks, a tombstone too; nil when there is none.
func (l *Ledger) version(key []byte, sel Selector, peek bool) (*Entry, error) {
	// The size is read before the view: every entry below it is in this view or in a later one's older part.
	next := l.published.Load()
	v, err := l.acquire()
	if err != nil {
		return nil, err
	}
	defer v.release()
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
		e, err := v.at(sel.Seq, peek)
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

// Exists says whether key was ever written.
func (l *Ledger) Exists(key []byte) (bool, error) {
	e, err := l.version(key, Selector{}, true)
	l.damage.report(err)
	return e != nil, err
}

// Time is the time of the newest entry, and the least that the next one gets.
func (l *Ledger) Time() time.Time { return time.UnixMicro(l.lastTime.Load()) }

// SeqAtTime returns how many entries have a time at or before t, in microseconds since the epoch. Times never decrease
// along seq, so these are the entries with a seq below the answer.
func (l *Ledger) SeqAtTime(t int64) (uint64, error) {
	next := l.published.Load()
	v, err := l.acquire()
	if err != nil {
		return 0, err
	}
	defer v.release()
	n, err := v.countUntil(t, next)
	l.damage.report(err)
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
	// The last segment that begins at or before t holds the answer.
	i := sort.Search(len(v.tables), func(i int) bool { return v.tables[i].Info().FirstTime > t })
	if i == 0 {
		return 0, nil
	}
	table := v.tables[i-1]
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
