package request

import (
	"encoding/binary"

	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/tlog"
)

// opPutForSubject is the op of a put that is followed by its subject. No entry has this op.
const opPutForSubject = 4

const invalidOp = "the op must be 1 for a put or 2 for a delete, or 4 for a put with a subject"

// decodeOpByte returns the operation that the first byte of its encoding selects.
func decodeOpByte(b byte) (op tlog.Op, hasSubject, ok bool) {
	if b == opPutForSubject {
		return tlog.OpPut, true, true
	}
	return tlog.Op(b), false, tlog.Op(b) == tlog.OpPut || tlog.Op(b) == tlog.OpDelete
}

// DecodeBinary decodes application/x-scribe-batch, a sequence of operations that fills the body:
//
//	op u8 (1 put, 2 delete) · uvarint key length · key · uvarint value length · value
//	op u8 (4) · the key and value of a put · subject length u8 · subject
//
// The value of a delete has length 0. Lengths must be minimally encoded, so a list of operations
// has exactly one encoding. Keys and values alias body.
func DecodeBinary(body []byte, limits Limits) ([]command.Op, error) {
	ops := make([]command.Op, 0, CountBinary(body, limits.Ops))
	for i := 0; len(body) > 0; i++ {
		kind, hasSubject, ok := decodeOpByte(body[0])
		if !ok {
			return nil, atOp(errMalformed(invalidOp), i)
		}
		op := command.Op{Op: kind}
		body = body[1:]
		if op.Key, body, ok = cutSized(body); !ok {
			return nil, atOp(errMalformed("the key is truncated or its length is malformed"), i)
		}
		if op.Value, body, ok = cutSized(body); !ok {
			return nil, atOp(errMalformed("the value is truncated or its length is malformed"), i)
		}
		if op.Op == tlog.OpDelete && len(op.Value) > 0 {
			return nil, atOp(errMalformed("a delete must not have a value"), i)
		}
		if hasSubject {
			var name []byte
			if name, body, ok = cutSubject(body); !ok {
				return nil, atOp(errMalformed("the subject is truncated"), i)
			}
			op.Subject = string(name)
			if err := CheckSubject(op.Subject); err != nil {
				return nil, atOp(err, i)
			}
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

// CountBinary estimates the number of operations in body, so that the slice is allocated once. It
// stops at malformed input or at the given limit.
func CountBinary(body []byte, limit int) int {
	n := 0
	for ok := true; ok && len(body) > 1 && n < limit; n++ {
		hasSubject := body[0] == opPutForSubject
		if _, body, ok = cutSized(body[1:]); ok {
			_, body, ok = cutSized(body)
		}
		if ok && hasSubject {
			_, body, ok = cutSubject(body)
		}
	}
	return n
}

// cutSubject splits the name of a subject off the front of b.
func cutSubject(b []byte) (name, rest []byte, ok bool) {
	if len(b) == 0 || int(b[0]) >= len(b) {
		return nil, nil, false
	}
	return b[1 : 1+int(b[0])], b[1+int(b[0]):], true
}

// cutSized splits a length-prefixed byte string off the front of b.
func cutSized(b []byte) (piece, rest []byte, ok bool) {
	n, w := binary.Uvarint(b)
	if w <= 0 || (w > 1 && b[w-1] == 0) || n > uint64(len(b)-w) {
		return nil, nil, false
	}
	end := w + int(n)
	return b[w:end:end], b[end:], true
}
