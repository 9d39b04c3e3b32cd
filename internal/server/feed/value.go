package feed

import (
	"bytes"
	"unicode/utf8"

	"github.com/scribe-ledger/scribe/ledger"
)

// Value reads a large value by range. It keeps nothing of a memtable between two reads, and goes on in the segment once there is one.
type Value struct {
	ledger Source
	key    []byte // nil once the value is known to be in a segment
	seq    uint64
	size   int64
	stored ledger.Value
}

// ValueOf returns the value of an entry that Peek or a walk has found.
func ValueOf(l Source, e *ledger.Entry) *Value {
	v := &Value{ledger: l, seq: e.Seq, size: int64(e.ValueSize)}
	if e.Value != nil {
		v.key = bytes.Clone(e.Key)
	}
	return v
}

// ReadAt implements io.ReaderAt.
func (v *Value) ReadAt(p []byte, off int64) (int, error) {
	if v.key != nil {
		e, err := v.ledger.Peek(v.key, ledger.Selector{Kind: ledger.BySeq, Seq: v.seq})
		if err != nil {
			return 0, err
		}
		if e.Value != nil {
			return bytes.NewReader(e.Value).ReadAt(p, off)
		}
		v.key = nil
	}
	if v.stored == nil {
		stored, err := v.ledger.OpenValue(v.seq)
		if err != nil {
			return 0, err
		}
		v.stored = stored
	}
	return v.stored.ReadAt(p, off)
}

// Pieces gives visit all of the value, n bytes at a time. A piece is valid until visit returns.
func (v *Value) Pieces(n int, visit func([]byte) error) error {
	buf := make([]byte, n)
	for at := int64(0); at < v.size; at += int64(n) {
		piece := buf[:min(int64(n), v.size-at)]
		if got, err := v.ReadAt(piece, at); got < len(piece) {
			return err
		}
		if err := visit(piece); err != nil {
			return err
		}
	}
	return nil
}

// IsUTF8 says whether the value is text. It reads all of it in any case, and so finds damage.
func (v *Value) IsUTF8() (bool, error) {
	valid := true
	var rest []byte // from the beginning of the last character on, which may go on in the next piece
	err := v.Pieces(32<<10, func(p []byte) error {
		rest = append(rest, p...)
		last := len(rest) - 1
		for last > max(0, len(rest)-utf8.UTFMax) && !utf8.RuneStart(rest[last]) {
			last--
		}
		valid = valid && utf8.Valid(rest[:last])
		rest = append(rest[:0], rest[last:]...)
		return nil
	})
	return valid && utf8.Valid(rest), err
}

// Close lets the segment go.
func (v *Value) Close() {
	if v.stored != nil {
		_ = v.stored.Close() // nothing was written
	}
}
