package request

import (
	"bytes"
	"encoding/binary"

	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/tlog"
)

// StreamOp is an operation of a stream, or what stands in the place of one.
type StreamOp struct {
	command.Op
	IdempotencyKey string
	Refused        error // why it is not tried
}

// Plain says that an operation cannot fail by itself, so that it may share a command with others.
func (op *StreamOp) Plain() bool {
	return op.Refused == nil && op.IdempotencyKey == "" && !op.DependsOnKey()
}

// Cutter finds the operations in a body that comes piece by piece.
type Cutter interface {
	// Whole returns how many bytes at the front of b are whole operations, and at most how many of these there are. b goes on from what
	// the call before has left, and last says that it is the end of the body. An error says that nothing can be read behind those bytes.
	Whole(b []byte, last bool) (n, ops int, err error)
	// Decode appends the whole operations of b, which they keep.
	Decode(ops []StreamOp, b []byte) []StreamOp
}

// LineCutter reads NDJSON. Empty lines are no operations, and a line that is malformed harms no other.
type LineCutter struct {
	searched int // bytes that are left from the call before, and have no line break
}

// Whole implements Cutter.
func (l *LineCutter) Whole(b []byte, last bool) (n, ops int, err error) {
	if last {
		n = len(b)
	} else if i := bytes.LastIndexByte(b[l.searched:], '\n'); i >= 0 {
		n = l.searched + i + 1
	}
	l.searched = len(b) - n
	return n, bytes.Count(b[:n], []byte{'\n'}) + 1, nil
}

// Decode implements Cutter.
func (*LineCutter) Decode(ops []StreamOp, b []byte) []StreamOp {
	var s Scanner
	for line := range bytes.Lines(b) {
		if s = (Scanner{b: bytes.TrimPrefix(line, []byte("\ufeff")), of: "line"}); s.atEnd() {
			continue
		}
		ops = append(ops, StreamOp{})
		op := &ops[len(ops)-1]
		if op.Op, op.Refused = decodeOp(&s, &op.IdempotencyKey); op.Refused == nil && !s.atEnd() {
			op.Refused = s.Errorf("a line has one operation, and nothing behind it")
		}
	}
	return ops
}

// BinaryCutter reads operations as DecodeBinary does.
type BinaryCutter struct{}

// Whole implements Cutter.
func (BinaryCutter) Whole(b []byte, last bool) (n, ops int, err error) {
	for rest := b; len(rest) > 0; n, ops = len(b)-len(rest), ops+1 {
		if op := tlog.Op(rest[0]); op != tlog.OpPut && op != tlog.OpDelete {
			return n, ops, malformed("the op is 1 for a put or 2 for a delete")
		}
		rest = rest[1:]
		for range 2 { // key and value
			_, behind, ok := cutSized(rest)
			if size, width := binary.Uvarint(rest); !ok && !last && (width == 0 || width > 0 && size > uint64(len(rest)-width)) {
				return n, ops, nil // the rest is yet to come
			}
			if rest = behind; !ok {
				return n, ops, malformed("an operation is cut short, or a length in it is malformed")
			}
		}
	}
	return n, ops, nil
}

// Decode implements Cutter.
func (BinaryCutter) Decode(ops []StreamOp, b []byte) []StreamOp {
	for len(b) > 0 {
		op := StreamOp{Op: command.Op{Op: tlog.Op(b[0])}}
		op.Key, b, _ = cutSized(b[1:])
		op.Value, b, _ = cutSized(b)
		if op.Op.Op == tlog.OpDelete && len(op.Value) > 0 {
			op.Refused = malformed("a delete has no value")
		}
		ops = append(ops, op)
	}
	return ops
}
