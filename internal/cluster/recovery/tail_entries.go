package recovery

import (
	"bufio"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"io"

	"github.com/scribe-ledger/scribe/ledger/command"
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
	in   *bufio.Reader
	tree *tlog.Frontier // of all entries before the next one; nil in a tail without entries
}

// NewTailReader reads the header.
func NewTailReader(in io.Reader) (_ *TailReader, err error) {
	r := &TailReader{in: bufio.NewReaderSize(in, 64<<10)}
	if r.TailHeader, err = ReadTailHeader(r.in); err != nil {
		return nil, err
	}
	if r.From == r.Size {
		return r, nil
	}
	if r.tree, err = tlog.UnmarshalFrontier(r.Frontier); err != nil || r.tree.Size() != r.From || r.tree.Root().String() != r.FromRoot {
		return nil, damaged("the frontier is not that of its beginning")
	}
	return r, nil
}

// Next returns an entry that is the caller's to keep, and io.EOF at the end of a tail that is whole.
func (r *TailReader) Next() (*TailEntry, error) {
	if r.tree == nil || r.tree.Size() == r.Size {
		return nil, r.end()
	}
	b, err := take(r.in, 2)
	if err == nil {
		b, err = take(r.in, uint64(binary.BigEndian.Uint16(b)))
	}
	if err != nil {
		return nil, err
	}
	e, seq := new(TailEntry), r.tree.Size()
	if e.Record, err = tlog.ParseRecord(b); err != nil || e.Seq != seq || e.ValueSize > command.MaxValueBytesLimit {
		return nil, damaged("entry %d has no valid record", seq)
	}
	if e.Value, err = take(r.in, e.ValueSize); err != nil {
		return nil, err
	}
	if sha256.Sum256(e.Value) != e.ValueHash {
		return nil, damaged("the value of entry %d fails its hash", seq)
	}
	r.tree.Append(e.LeafHash())
	return e, nil
}

func (r *TailReader) end() error {
	if r.tree != nil && r.tree.Root().String() != r.Root {
		return damaged("its entries do not lead to the root that it names")
	}
	if _, err := r.in.ReadByte(); err != nil {
		return err
	}
	return damaged("there are bytes behind its last entry")
}

// CheckTail reads a whole tail.
func CheckTail(in io.Reader) (*TailHeader, error) {
	r, err := NewTailReader(in)
	for err == nil {
		if _, err = r.Next(); errors.Is(err, io.EOF) {
			return r.TailHeader, nil
		}
	}
	return nil, err
}
