package walk

import (
	"bytes"

	"github.com/scribe-ledger/scribe/ledger"
)

// Value reads a large value by range. It keeps nothing of a memtable between two reads, and goes on in the segment once there is one.
type Value struct {
	ledger Ledger
	key    []byte // nil once the value is known to be in a segment
	seq    uint64
	stored ledger.Value
}

// ValueOf returns the value of an entry that Peek has found.
func ValueOf(l Ledger, e *ledger.Entry) *Value {
	v := &Value{ledger: l, seq: e.Seq}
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

// Close lets the segment go.
func (v *Value) Close() {
	if v.stored != nil {
		_ = v.stored.Close() // nothing was written
	}
}
