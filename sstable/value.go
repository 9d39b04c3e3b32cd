package sstable

import (
	"io"
	"sync"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/segfile"
)

// A Value provides random access to one value. It reads from the table's source, which must stay
// open during each call. It is safe for concurrent use.
//
// It buffers one piece of a large value (segfile.PieceBytes) and bypasses the block cache.
type Value struct {
	size  uint64
	hash  merkle.Hash
	small []byte       // set for a small value
	run   *segfile.Run // set for a large value

	mu    sync.Mutex
	piece []byte // last piece read; guarded by mu
	at    int    // index of that piece; guarded by mu
}

// OpenValue returns a handle for the value of the entry with the given seq, which must be in the
// segment. It reads the entry's block and the value's directory, but not the value.
func (t *Table) OpenValue(seq uint64) (*Value, error) {
	b, i, err := t.locateSeq(seq, true)
	if err != nil {
		return nil, err
	}
	return t.openValue(b, i)
}

func (t *Table) openValue(b *dataBlock, i int) (*Value, error) {
	v := &Value{size: b.valueSize(i), hash: b.valueHash(i)}
	if !b.isLarge(i) {
		v.small = b.storedValue(i)
		return v, nil
	}
	large := b.largeRef(i)
	var err error
	v.run, err = t.file.OpenRun(large.at, large.size)
	return v, err
}

// Size returns the value's length in bytes.
func (v *Value) Size() uint64 { return v.size }

// Hash returns the value's SHA-256.
func (v *Value) Hash() merkle.Hash { return v.hash }

// ReadAt implements io.ReaderAt. It reads and verifies the pieces that overlap p, and reports
// corruption as a *vfs.CorruptError.
func (v *Value) ReadAt(p []byte, off int64) (int, error) {
	if off < 0 || uint64(off) >= v.size {
		return 0, io.EOF
	}
	if v.run == nil {
		n := copy(p, v.small[off:])
		return n, eofAt(n, len(p))
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	n := 0
	for n < len(p) && uint64(off)+uint64(n) < v.size {
		at := uint64(off) + uint64(n)
		if i := int(at / segfile.PieceBytes); v.piece == nil || i != v.at {
			piece, err := v.run.Piece(i, v.piece[:0])
			if err != nil {
				v.piece = nil
				return n, err
			}
			v.piece, v.at = piece, i
		}
		n += copy(p[n:], v.piece[at%segfile.PieceBytes:])
	}
	return n, eofAt(n, len(p))
}

func eofAt(n, want int) error {
	if n < want {
		return io.EOF
	}
	return nil
}
