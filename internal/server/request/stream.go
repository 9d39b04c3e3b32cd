package request

import (
	"bytes"
	"encoding/binary"

	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/tlog"
)

// StreamOp is an operation of a stream, or a placeholder for one that is invalid.
type StreamOp struct {
	command.Op
	IdempotencyKey string
	Rejected       error // if set, why the operation is not attempted
}

// IsUnconditional reports whether op cannot fail on its own, so that it can share a command with
// other operations.
func (op *StreamOp) IsUnconditional() bool {
	return op.Rejected == nil && op.IdempotencyKey == "" && !op.DependsOnKey()
}

// Splitter finds the operations in a body that arrives in chunks.
type Splitter interface {
	// CompletePrefix returns the length of the prefix of b that holds complete operations, and an
	// upper bound on their number. b must begin with the bytes left over from the previous call,
	// and last indicates the end of the body. An error means that nothing after the prefix can be
	// decoded.
	CompletePrefix(b []byte, last bool) (n, ops int, err error)
	// Decode appends the complete operations in b to ops. The operations alias b.
	Decode(ops []StreamOp, b []byte) []StreamOp
}

// LineSplitter splits NDJSON. It skips empty lines, and a malformed line does not affect the
// others.
type LineSplitter struct {
	searched int // length of the previous call's leftover, known to have no newline
}

// CompletePrefix implements Splitter.
func (l *LineSplitter) CompletePrefix(b []byte, last bool) (n, ops int, err error) {
	if last {
		n = len(b)
	} else if i := bytes.LastIndexByte(b[l.searched:], '\n'); i >= 0 {
		n = l.searched + i + 1
	}
	l.searched = len(b) - n
	return n, bytes.Count(b[:n], []byte{'\n'}) + 1, nil
}

// Decode implements Splitter.
func (*LineSplitter) Decode(ops []StreamOp, b []byte) []StreamOp {
	var s Scanner
	for line := range bytes.Lines(b) {
		s = (Scanner{b: bytes.TrimPrefix(line, []byte("\ufeff")), source: "line"})
		if s.atEnd() {
			continue
		}
		ops = append(ops, StreamOp{})
		op := &ops[len(ops)-1]
		op.Op, op.Rejected = decodeOp(&s, &op.IdempotencyKey)
		if op.Rejected == nil && !s.atEnd() {
			op.Rejected = s.Errorf("unexpected data after the operation; a line must have exactly one")
		}
	}
	return ops
}

// BinarySplitter splits operations in the format of DecodeBinary.
type BinarySplitter struct{}

// CompletePrefix implements Splitter.
func (BinarySplitter) CompletePrefix(b []byte, last bool) (n, ops int, err error) {
	for rest := b; len(rest) > 0; n, ops = len(b)-len(rest), ops+1 {
		_, hasSubject, ok := decodeOpByte(rest[0])
		if !ok {
			return n, ops, errMalformed(invalidOp)
		}
		rest = rest[1:]
		for range 2 { // key and value
			_, behind, ok := cutSized(rest)
			if size, width := binary.Uvarint(rest); !ok && !last && (width == 0 || (width > 0 && size > uint64(len(rest)-width))) {
				return n, ops, nil // wait for more data
			}
			rest = behind
			if !ok {
				return n, ops, errMalformed("an operation is truncated or has a malformed length")
			}
		}
		if hasSubject {
			if _, rest, ok = cutSubject(rest); !ok && last {
				return n, ops, errMalformed("the subject is truncated")
			} else if !ok {
				return n, ops, nil
			}
		}
	}
	return n, ops, nil
}

// Decode implements Splitter.
func (BinarySplitter) Decode(ops []StreamOp, b []byte) []StreamOp {
	for len(b) > 0 {
		kind, hasSubject, _ := decodeOpByte(b[0])
		op := StreamOp{Op: command.Op{Op: kind}}
		op.Key, b, _ = cutSized(b[1:])
		op.Value, b, _ = cutSized(b)
		if op.Op.Op == tlog.OpDelete && len(op.Value) > 0 {
			op.Rejected = errMalformed("a delete must not have a value")
		}
		if hasSubject {
			var name []byte
			name, b, _ = cutSubject(b)
			op.Subject = string(name)
			op.Rejected = CheckSubject(op.Subject)
		}
		ops = append(ops, op)
	}
	return ops
}
