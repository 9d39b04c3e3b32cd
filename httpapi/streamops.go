package httpapi

import (
	"bytes"
	"encoding/binary"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tlog"
)

// streamOp is an operation of a stream, or what stands in the place of one.
type streamOp struct {
	ledger.WriteOp
	idempotencyKey string
	refused        error // why it is not tried
}

// plain says that an operation cannot fail by itself, so that it may share a command with others.
func (op *streamOp) plain() bool {
	return op.refused == nil && op.idempotencyKey == "" && !op.DependsOnKey()
}

// opCutter finds the operations in a body that comes piece by piece.
type opCutter interface {
	// whole returns how many bytes at the front of b are whole operations, and at most how many of these there are. b goes on from what
	// the call before has left, and last says that it is the end of the body. An error says that nothing can be read behind those bytes.
	whole(b []byte, last bool) (n, ops int, err error)
	// decode appends the whole operations of b, which they keep.
	decode(ops []streamOp, b []byte) []streamOp
}

// lineCutter reads NDJSON. Empty lines are no operations, and a line that is malformed harms no other.
type lineCutter struct {
	searched int // bytes that are left from the call before, and have no line break
}

func (l *lineCutter) whole(b []byte, last bool) (n, ops int, err error) {
	if last {
		n = len(b)
	} else if i := bytes.LastIndexByte(b[l.searched:], '\n'); i >= 0 {
		n = l.searched + i + 1
	}
	l.searched = len(b) - n
	return n, bytes.Count(b[:n], []byte{'\n'}) + 1, nil
}

func (*lineCutter) decode(ops []streamOp, b []byte) []streamOp {
	var s jsonScanner
	for line := range bytes.Lines(b) {
		if s = (jsonScanner{b: bytes.TrimPrefix(line, []byte("\ufeff")), of: "line"}); s.atEnd() {
			continue
		}
		ops = append(ops, streamOp{})
		op := &ops[len(ops)-1]
		if op.WriteOp, op.refused = decodeOp(&s, &op.idempotencyKey); op.refused == nil && !s.atEnd() {
			op.refused = s.errorf("a line has one operation, and nothing behind it")
		}
	}
	return ops
}

// binaryCutter reads operations as decodeBatchBinary does.
type binaryCutter struct{}

func (binaryCutter) whole(b []byte, last bool) (n, ops int, err error) {
	for rest := b; len(rest) > 0; n, ops = len(b)-len(rest), ops+1 {
		if op := tlog.Op(rest[0]); op != tlog.OpPut && op != tlog.OpDelete {
			return n, ops, badRequest("the op is 1 for a put or 2 for a delete")
		}
		rest = rest[1:]
		for range 2 { // key and value
			_, behind, ok := cutSized(rest)
			if size, width := binary.Uvarint(rest); !ok && !last && (width == 0 || width > 0 && size > uint64(len(rest)-width)) {
				return n, ops, nil // the rest is yet to come
			}
			if rest = behind; !ok {
				return n, ops, badRequest("an operation is cut short, or a length in it is malformed")
			}
		}
	}
	return n, ops, nil
}

func (binaryCutter) decode(ops []streamOp, b []byte) []streamOp {
	for len(b) > 0 {
		var op streamOp
		op.Op = tlog.Op(b[0])
		op.Key, b, _ = cutSized(b[1:])
		op.Value, b, _ = cutSized(b)
		if op.Op == tlog.OpDelete && len(op.Value) > 0 {
			op.refused = badRequest("a delete has no value")
		}
		ops = append(ops, op)
	}
	return ops
}
