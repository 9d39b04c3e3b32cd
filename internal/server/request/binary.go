package request

import (
	"encoding/binary"

	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/tlog"
)

// DecodeBinary decodes application/x-scribe-batch, a sequence of operations that fills the body:
//
//	op u8 (1 put, 2 delete) · uvarint key length · key · uvarint value length · value
//
// The value of a delete has length 0. Lengths must be minimally encoded, so a list of operations
// has exactly one encoding. Keys and values alias body.
func DecodeBinary(body []byte, limits Limits) ([]command.Op, error) {
	ops := make([]command.Op, 0, countBinary(body, limits.Ops))
	for i := 0; len(body) > 0; i++ {
		op := command.Op{Op: tlog.Op(body[0])}
		if op.Op != tlog.OpPut && op.Op != tlog.OpDelete {
			return nil, atOp(errMalformed("the op must be 1 for a put or 2 for a delete"), i)
		}
		body = body[1:]
		var ok bool
		if op.Key, body, ok = cutSized(body); !ok {
			return nil, atOp(errMalformed("the key is truncated or its length is malformed"), i)
		}
		if op.Value, body, ok = cutSized(body); !ok {
			return nil, atOp(errMalformed("the value is truncated or its length is malformed"), i)
		}
		if op.Op == tlog.OpDelete && len(op.Value) > 0 {
			return nil, atOp(errMalformed("a delete must not have a value"), i)
		}
		if err := limits.checkAt(&op, i); err != nil {
			return nil, atOp(err, i)
		}
		ops = append(ops, op)
	}
	if len(ops) == 0 {
		return nil, emptyBatch()
	}
	return ops, nil
}

// countBinary estimates the number of operations in body, so that the slice is allocated once. It
// stops at malformed input or at the given limit.
func countBinary(body []byte, limit int) int {
	n := 0
	for ok := true; ok && len(body) > 1 && n < limit; n++ {
		if _, body, ok = cutSized(body[1:]); ok {
			_, body, ok = cutSized(body)
		}
	}
	return n
}

// cutSized splits a length-prefixed byte string off the front of b.
func cutSized(b []byte) (piece, rest []byte, ok bool) {
	n, w := binary.Uvarint(b)
	if w <= 0 || w > 1 && b[w-1] == 0 || n > uint64(len(b)-w) {
		return nil, nil, false
	}
	end := w + int(n)
	return b[w:end:end], b[end:], true
}
