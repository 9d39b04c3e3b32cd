package ledger

import (
	"crypto/sha256"
	"io"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// A Value provides ranged reads of one value without loading all of a large one. It is safe for
// concurrent use, but Close must not be called during a read.
type Value interface {
	// ReadAt verifies checksums, and reports corruption as a *vfs.CorruptError.
	io.ReaderAt
	io.Closer
	Size() uint64
	Hash() merkle.Hash // SHA-256 of the whole value
}

// OpenValue opens the value of the put with this seq, as found by Peek. It retains the segment
// until Close, but not the view or its memtables. It returns ErrVersionNotFound if the entry is not
// a put, or a *vfs.CorruptError.
func (l *Ledger) OpenValue(seq uint64) (Value, error) {
	v, err := l.acquire()
	if err != nil {
		return nil, err
	}
	defer v.release()
	if t := v.tableOf(seq); t != nil {
		value, err := t.OpenValue(seq)
		if err != nil {
			l.corruption.report(err)
			return nil, err
		}
		t.refs.Add(1) // the view has a reference, so the table is open
		return &storedValue{Value: value, l: l, t: t}, nil
	}
	e, err := v.entryAt(seq, false)
	if err != nil {
		return nil, err
	}
	if e == nil || e.Op != tlog.OpPut {
		return nil, ErrVersionNotFound
	}
	return memoryValue{e.Value}, nil
}

// storedValue is a value in a segment.
type storedValue struct {
	*sstable.Value
	l      *Ledger
	t      *table
	closed atomic.Bool
}

func (s *storedValue) ReadAt(p []byte, off int64) (int, error) {
	n, err := s.Value.ReadAt(p, off)
	if err != nil && err != io.EOF {
		s.l.corruption.report(err)
	}
	return n, err
}

// Close releases the segment.
func (s *storedValue) Close() error {
	if !s.closed.Swap(true) {
		s.t.release()
	}
	return nil
}

// memoryValue is a value in memory.
type memoryValue struct{ b []byte }

func (h memoryValue) Size() uint64 { return uint64(len(h.b)) }

func (h memoryValue) Hash() merkle.Hash { return sha256.Sum256(h.b) }

func (h memoryValue) Close() error { return nil }

func (h memoryValue) ReadAt(p []byte, off int64) (int, error) {
	if off < 0 || off >= int64(len(h.b)) {
		return 0, io.EOF
	}
	n := copy(p, h.b[off:])
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}
