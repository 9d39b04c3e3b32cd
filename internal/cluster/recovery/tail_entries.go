package recovery

import (
	"bufio"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"io"

	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tlog"
)

// TailEntry is one entry of the lost history.
type TailEntry struct {
	tlog.Record
	Value []byte
}

// WriteTailEntry adds the next entry to a tail.
func WriteTailEntry(w io.Writer, e *TailEntry) error {
	b, err := tlog.AppendRecord(make([]byte, 2, 256), &e.Record)
	if err != nil {
		return err
	}
	binary.BigEndian.PutUint16(b, uint16(len(b)-2))
	if _, err = w.Write(b); err == nil {
		_, err = w.Write(e.Value)
	}
	return err
}

// TailReader reads the entries of a tail in order.
type TailReader struct {
	*TailHeader
	KeyedWrites []*manifest.KeyedWrite // the list that TailHeader.Keyed describes

	in   *bufio.Reader
	tree *tlog.Frontier // covers all entries before the next; nil for an empty tail
}

// NewTailReader reads the header.
func NewTailReader(in io.Reader) (_ *TailReader, err error) {
	r := &TailReader{in: bufio.NewReaderSize(in, 64<<10)}
	if r.TailHeader, err = ReadTailHeader(r.in); err != nil {
		return nil, err
	}
	if r.KeyedWrites, err = r.Keyed.read(r.in); err != nil {
		return nil, err
	}
	if r.From == r.Size {
		return r, nil
	}
	if r.tree, err = tlog.UnmarshalFrontier(r.Frontier); err != nil || r.tree.Size() != r.From || r.tree.Root().String() != r.FromRoot {
		return nil, corruptError("the frontier does not match the starting root")
	}
	return r, nil
}

// Next returns the next entry, which the caller may keep, or io.EOF at the end of a valid tail.
func (r *TailReader) Next() (*TailEntry, error) {
	if r.tree == nil || r.tree.Size() == r.Size {
		return nil, r.verifyEnd()
	}
	b, err := readExactly(r.in, 2)
	if err != nil {
		return nil, err
	}
	b, err = readExactly(r.in, uint64(binary.BigEndian.Uint16(b)))
	if err != nil {
		return nil, err
	}
	e, seq := new(TailEntry), r.tree.Size()
	if e.Record, err = tlog.ParseRecord(b); err != nil || e.Seq != seq || e.ValueSize > command.MaxValueBytesLimit {
		return nil, corruptError("entry %d has no valid record", seq)
	}
	if e.Value, err = readExactly(r.in, e.ValueSize); err != nil {
		return nil, err
	}
	if sha256.Sum256(e.Value) != e.ValueHash {
		return nil, corruptError("the value of entry %d does not match its hash", seq)
	}
	r.tree.Append(e.LeafHash())
	return e, nil
}

func (r *TailReader) verifyEnd() error {
	if r.tree != nil && r.tree.Root().String() != r.Root {
		return corruptError("the tail's entries do not produce the root in its header")
	}
	if _, err := r.in.ReadByte(); err != nil {
		return err
	}
	return corruptError("trailing bytes after the last entry")
}

// CheckTail reads and verifies a whole tail.
func CheckTail(in io.Reader) (*TailHeader, error) {
	r, err := NewTailReader(in)
	for err == nil {
		if _, err = r.Next(); errors.Is(err, io.EOF) {
			return r.TailHeader, nil
		}
	}
	return nil, err
}
