package feed

import (
	"bytes"
	"unicode/utf8"

	"github.com/scribe-ledger/scribe/ledger"
)

// Value reads ranges of a large value. It does not pin a memtable between reads, and switches to
// the segment once the value has been flushed.
type Value struct {
	ledger Source
	key    []byte // nil once the value is known to be in a segment
	seq    uint64
	size   int64
	stored ledger.Value
}

// ValueOf returns a reader for the value of an entry obtained from Peek or a Walk.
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

// ForEachChunk calls visit for each chunk of up to n bytes of the value. A chunk is valid until
// visit returns.
func (v *Value) ForEachChunk(n int, visit func([]byte) error) error {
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

// IsUTF8 reports whether the value is valid UTF-8. It always reads the whole value, so it also
// detects corruption.
func (v *Value) IsUTF8() (bool, error) {
	valid := true
	var rest []byte // the last rune, which may continue in the next chunk
	err := v.ForEachChunk(32<<10, func(p []byte) error {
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

// Close releases the segment.
func (v *Value) Close() {
	if v.stored != nil {
		_ = v.stored.Close() // read-only
	}
}
