package request

import (
	"bytes"
	"encoding/base64"
	"strings"

	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/tlog"
)

// DecodeJSON reads {"ops":[{"op":"put","key":"a","value":"b",…},…]}. It is stricter than encoding/json, which
// would take names in any case, let a repeated name win silently and turn bytes that are no UTF-8 into U+FFFD: here
// each of these is refused, because a key or a precondition must not be guessed.
//
// Strings without escapes are slices of body, and those with escapes are decoded in place, so body is used up and the
// operations keep it. Only base64 takes new space, less than it fills in the body.
func DecodeJSON(body []byte, limits Limits) ([]command.Op, error) {
	s := &Scanner{b: body}
	// An operation has a brace, and a brace in a string only makes the list larger than it need be.
	ops := make([]command.Op, 0, min(bytes.Count(body, []byte{'{'}), command.MaxBatchOps))
	seen := false
	err := s.object(func(name []byte) error {
		if string(name) != "ops" {
			return s.unknown(name)
		}
		if seen {
			return s.Errorf(`the name "ops" stands twice`)
		}
		seen = true
		return s.Array(func(i int) error {
			op, err := decodeOp(s, nil)
			if err == nil {
				err = limits.checkAt(&op, i)
			}
			if err != nil {
				return atOp(err, i)
			}
			ops = append(ops, op)
			return nil
		})
	})
	switch {
	case err != nil:
		return nil, err
	case !s.atEnd():
		return nil, s.Errorf("there is something behind the batch")
	case len(ops) == 0:
		return nil, emptyBatch()
	}
	return ops, nil
}

// The fields of an operation, as bits of what was seen.
const (
	fieldOp = 1 << iota
	fieldKey
	fieldKeyB64
	fieldValue
	fieldValueB64
	fieldContentType
	fieldIfMatch
	fieldIfNoneMatch
	fieldIdempotency
	fieldIfUnchanged
)

func opField(name []byte) int {
	switch string(name) {
	case "op":
		return fieldOp
	case "key":
		return fieldKey
	case "key_b64":
		return fieldKeyB64
	case "value":
		return fieldValue
	case "value_b64":
		return fieldValueB64
	case "content_type":
		return fieldContentType
	case "if_match":
		return fieldIfMatch
	case "if_none_match":
		return fieldIfNoneMatch
	case "if_unchanged_since":
		return fieldIfUnchanged
	case "idempotency_key":
		return fieldIdempotency
	}
	return 0
}

// decodeOp reads one operation. A field that is null is as if it were left out. Its idempotency key goes to idem; where that is nil it may
// have none.
func decodeOp(s *Scanner, idem *string) (command.Op, error) {
	var op command.Op
	var seq uint64
	seen, set := 0, 0
	err := s.object(func(name []byte) error {
		field := opField(name)
		if field == 0 || field == fieldIdempotency && idem == nil || field == fieldIfUnchanged && idem != nil {
			return s.unknown(name)
		}
		if seen&field != 0 {
			return s.Errorf("the name %q stands twice", name)
		}
		seen |= field
		if s.Null() {
			return nil
		}
		set |= field
		var err error
		switch field {
		case fieldIfMatch, fieldIfUnchanged:
			seq, err = s.Number("a seq")
		case fieldIdempotency:
			if *idem, err = s.Text(); err == nil && (*idem == "" || len(*idem) > command.MaxIdempotencyBytes || strings.ContainsRune(*idem, 0)) {
				err = s.Errorf("an idempotency key has 1 to %d bytes, and no zero byte", command.MaxIdempotencyBytes)
			}
		default:
			err = decodeText(s, &op, field)
		}
		return err
	})
	if err != nil {
		return op, err
	}
	const values = fieldValue | fieldValueB64
	switch {
	case op.Op == 0:
		err = s.Errorf(`an operation has an "op"`)
	case set&(fieldKey|fieldKeyB64) == 0 || set&(fieldKey|fieldKeyB64) == fieldKey|fieldKeyB64:
		err = s.Errorf(`an operation has either "key" or "key_b64"`)
	case op.Op == tlog.OpPut && (set&values == 0 || set&values == values):
		err = s.Errorf(`a put has either "value" or "value_b64"`)
	case set&fieldIfUnchanged != 0 && set&(fieldIfMatch|fieldIfNoneMatch) != 0:
		err = s.Errorf(`"if_unchanged_since" goes with no other condition`)
	case op.Op == tlog.OpDelete && set&(values|fieldContentType) != 0:
		err = s.Errorf("a delete has no value and no content type")
	}
	op.Conditions = opConditions(set, seq)
	return op, err
}

// opConditions makes the list of an operation's conditions in the space it needs.
func opConditions(set int, seq uint64) []command.Condition {
	match := command.Condition{Kind: command.IfMatch}
	if set&fieldIfMatch != 0 {
		match.Seqs = []uint64{seq}
	}
	absent := command.Condition{Kind: command.IfNoneMatch, Any: true}
	switch set & (fieldIfMatch | fieldIfNoneMatch | fieldIfUnchanged) {
	case fieldIfUnchanged:
		return []command.Condition{{Kind: command.IfUnchanged, Seqs: []uint64{seq}}}
	case fieldIfMatch:
		return []command.Condition{match}
	case fieldIfNoneMatch:
		return []command.Condition{absent}
	case fieldIfMatch | fieldIfNoneMatch:
		return []command.Condition{match, absent}
	}
	return nil
}

// decodeText reads a field that is a string.
func decodeText(s *Scanner, op *command.Op, field int) error {
	text, err := s.str()
	if err != nil {
		return err
	}
	switch field {
	case fieldOp:
		switch string(text) {
		case "put":
			op.Op = tlog.OpPut
		case "delete":
			op.Op = tlog.OpDelete
		default:
			return s.Errorf(`"op" is "put" or "delete"`)
		}
	case fieldKey:
		op.Key = text
	case fieldValue:
		op.Value = text
	case fieldKeyB64:
		op.Key, err = s.base64(text)
	case fieldValueB64:
		op.Value, err = s.base64(text)
	case fieldContentType:
		op.ContentType = string(text)
		return CheckContentType(op.ContentType)
	case fieldIfNoneMatch:
		if string(text) != "*" {
			return s.Errorf(`"if_none_match" is "*"`)
		}
	}
	return err
}

// base64 decodes standard base64 with padding, in its one canonical form.
func (s *Scanner) base64(text []byte) ([]byte, error) {
	out := make([]byte, base64.StdEncoding.DecodedLen(len(text)))
	n, err := base64.StdEncoding.Strict().Decode(out, text)
	// The decoder skips line breaks; they show in the length.
	if err != nil || base64.StdEncoding.EncodedLen(n) != len(text) {
		return nil, s.Errorf("a base64 string is malformed; it is the standard alphabet with padding")
	}
	return out[:n], nil
}
