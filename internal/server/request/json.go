package request

import (
	"bytes"
	"encoding/base64"
	"math/bits"
	"strconv"
	"strings"

	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/tlog"
)

const checkNotAllowed = "a check is allowed only in POST /v1/batch"

// DecodeBatch decodes {"ops":[{"op":"put","key":"a","value":"b",…},…]}. Unlike encoding/json, it
// rejects field names in the wrong case, duplicate fields and invalid UTF-8, because a key or
// precondition must never be ambiguous.
//
// Strings alias body, and escapes are decoded in place, so DecodeBatch modifies body and the
// operations retain it. Only base64 fields need an allocation, which is smaller than their encoded
// size.
// Checks count as operations in limits.
func DecodeBatch(body []byte, limits Limits) (Batch, error) {
	s := &Scanner{b: body}
	most := CountBatch(body)
	b := Batch{Ops: make([]command.Op, 0, most)}
	seen := false
	err := s.scanObject(func(name []byte) error {
		if string(name) != "ops" {
			return s.unknownField(name)
		}
		if seen {
			return s.Errorf(`duplicate field "ops"`)
		}
		seen = true
		return s.Array(func(i int) error {
			var check command.Check
			op, err := decodeOpOrCheck(s, nil, &check)
			switch {
			case err != nil:
			case op.Op != opCheck:
				if err = limits.checkAt(&op, i); err == nil {
					b.Ops = append(b.Ops, op)
				}
			case i >= limits.Ops:
				err = limits.BatchTooLarge()
			default:
				if b.Checks == nil {
					b.Checks, b.checkIndexes = make([]command.Check, 0, most), make([]int, 0, most)
				}
				b.Checks, b.checkIndexes = append(b.Checks, check), append(b.checkIndexes, i)
			}
			if err != nil {
				return atOp(err, i)
			}
			return nil
		})
	})
	switch {
	case err != nil:
		return Batch{}, err
	case !s.atEnd():
		return Batch{}, s.Errorf("unexpected data after the batch")
	case len(b.Ops)+len(b.Checks) == 0:
		return Batch{}, emptyBatch()
	}
	return b, nil
}

// CountBatch returns the number of operations for which DecodeBatch allocates memory. Every operation
// has an opening brace, and braces in values only cause over-allocation.
func CountBatch(body []byte) int { return min(bytes.Count(body, []byte{'{'}), command.MaxBatchOps) }

// The fields of an operation, as bit flags.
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
	fieldJSON
	fieldSubject
	fieldNoSubject
	fieldAmount
	fieldMin
	fieldMax

	addFields = fieldAmount | fieldMin | fieldMax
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
	case "json":
		return fieldJSON
	case "content_type":
		return fieldContentType
	case "subject":
		return fieldSubject
	case "no_subject":
		return fieldNoSubject
	case "amount":
		return fieldAmount
	case "min":
		return fieldMin
	case "max":
		return fieldMax
	case "if_match":
		return fieldIfMatch
	case "if_none_match":
		return fieldIfNoneMatch
	case "if_unchanged_since":
		return fieldIfUnchanged
	case "idempotency_key":
		return fieldIdempotency
	}
	return checkField(name)
}

// decodeOp decodes one operation, treating null fields other than "json" as absent. It stores the
// idempotency key in idem; if idem is nil, that field is not allowed.
func decodeOp(s *Scanner, idem *string) (command.Op, error) {
	op, err := decodeOpOrCheck(s, idem, new(command.Check))
	if op.Op == opCheck {
		return command.Op{}, s.Errorf(checkNotAllowed)
	} else if op.Add != nil {
		return command.Op{}, s.Errorf("an add is allowed only in POST /v1/batch")
	}
	return op, err
}

// decodeOpOrCheck is like decodeOp. If the result's op is opCheck, the decoded check is stored in
// the check argument.
func decodeOpOrCheck(s *Scanner, idem *string, check *command.Check) (command.Op, error) {
	var op command.Op
	var add command.Add
	var seq uint64
	var match command.Condition
	seen, set := 0, 0
	err := s.scanObject(func(name []byte) error {
		field := opField(name)
		if field == 0 || (field == fieldIdempotency && idem == nil) || (field == fieldIfUnchanged && idem != nil) {
			return s.unknownField(name)
		}
		if seen&field != 0 {
			return s.Errorf("duplicate field %q", name)
		}
		seen |= field
		if field != fieldJSON && s.Null() {
			return nil
		}
		set |= field
		var err error
		switch field {
		case fieldIfMatch:
			match, err = decodeIfMatch(s)
		case fieldIfUnchanged, fieldUnchangedSince:
			seq, err = s.Number("a seq")
		case fieldStart, fieldStartB64, fieldEnd, fieldEndB64, fieldPrefix, fieldPrefixB64:
			err = decodeBound(s, check, field)
		case fieldAmount, fieldMin, fieldMax:
			err = decodeAddField(s, &add, field, name)
		case fieldNoSubject:
			op.NoSubject, err = s.Boolean()
		case fieldJSON:
			op.Value, err = s.scanRawValue()
		case fieldIdempotency:
			if *idem, err = s.Text(); err == nil && (*idem == "" || len(*idem) > command.MaxIdempotencyBytes || strings.ContainsRune(*idem, 0)) {
				err = s.Errorf("an idempotency key must have 1 to %d bytes and no zero byte", command.MaxIdempotencyBytes)
			}
		default:
			err = decodeText(s, &op, field)
		}
		return err
	})
	if err == nil && (op.Op == opAdd || set&addFields != 0) {
		err = finishAdd(s, &op, add, seen, set)
	}
	if err != nil {
		return op, err
	}
	if op.Op == opCheck {
		return op, finishCheck(s, check, &op, set, match, seq)
	}
	if set&(fieldJSON|fieldContentType) == fieldJSON {
		op.ContentType = "application/json"
	}
	const values = fieldValue | fieldValueB64 | fieldJSON
	const conditions = fieldIfMatch | fieldIfNoneMatch | fieldIfUnchanged
	switch {
	case op.Op == 0:
		err = s.Errorf(`an operation must have an "op"`)
	case seen&checkOnlyFields != 0:
		err = s.Errorf(`only a check can have "start", "end", "prefix" or "unchanged_since"`)
	case set&(fieldKey|fieldKeyB64) == 0 || set&(fieldKey|fieldKeyB64) == fieldKey|fieldKeyB64:
		err = s.Errorf(`an operation must have either "key" or "key_b64"`)
	case op.Op == tlog.OpPut && op.Add == nil && bits.OnesCount(uint(set&values)) != 1:
		err = s.Errorf(`a put must have exactly one of "value", "value_b64" and "json"`)
	case seen&conditions == fieldIfUnchanged && set&conditions == 0: // several come from an encoder that omits nothing
		err = s.Errorf(`"if_unchanged_since" is null; omit it to write unconditionally`)
	case set&fieldIfUnchanged != 0 && set&(fieldIfMatch|fieldIfNoneMatch) != 0:
		err = s.Errorf(`"if_unchanged_since" cannot be combined with another condition`)
	case op.Op == tlog.OpDelete && set&(values|fieldContentType) != 0:
		err = s.Errorf("a delete must not have a value or a content type")
	case op.Op == tlog.OpDelete && set&fieldSubject != 0:
		err = s.Errorf("a delete must not have a subject")
	case op.NoSubject && (op.Op != tlog.OpPut || op.Subject != ""):
		err = s.Errorf(`only a put without a subject can have "no_subject"`)
	case op.Op == tlog.OpPut && (seen&^set)&fieldSubject != 0:
		err = s.Errorf(`the subject is null; omit it, or set "no_subject" to store a value that cannot be erased`)
	}
	op.Conditions = opConditions(set, match, seq)
	return op, err
}

// ErasedTagSuffix follows the seq in the entity tag of an erased value.
const ErasedTagSuffix = "-erased"

// decodeIfMatch decodes a seq, "*", or the tag of an erased value.
func decodeIfMatch(s *Scanner) (command.Condition, error) {
	s.skipSpace()
	if s.pos == len(s.b) || s.b[s.pos] != '"' {
		seq, err := s.Number("a seq")
		return command.Condition{Kind: command.IfMatch, Seqs: []uint64{seq}}, err
	}
	tag, err := s.Text()
	if tag == "*" {
		return command.Condition{Kind: command.IfMatch, Any: true}, err
	}
	seq, _ := strconv.ParseUint(strings.TrimSuffix(tag, ErasedTagSuffix), 10, 64)
	if err == nil && tag != strconv.FormatUint(seq, 10)+ErasedTagSuffix {
		err = s.Errorf(`a seq must be a whole number below 2^64, "*", or the tag of an erased value, such as "12-erased"`)
	}
	return command.Condition{Kind: command.IfMatch, Seqs: []uint64{seq}, KnowsErasure: true}, err
}

// opConditions returns an operation's conditions in a slice with no spare capacity. match is its
// if_match, and seq is its if_unchanged_since.
func opConditions(set int, match command.Condition, seq uint64) []command.Condition {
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

// decodeText decodes a string field into op.
func decodeText(s *Scanner, op *command.Op, field int) error {
	text, err := s.scanString()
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
		case "add":
			op.Op = opAdd
		case "check":
			op.Op = opCheck
		default:
			return s.Errorf(`"op" must be "put" or "delete", or "check" or "add" in a batch`)
		}
	case fieldKey:
		op.Key = text
	case fieldValue:
		op.Value = text
	case fieldKeyB64:
		op.Key, err = s.decodeBase64(text)
	case fieldValueB64:
		op.Value, err = s.decodeBase64(text)
	case fieldContentType:
		op.ContentType = string(text)
		return CheckContentType(op.ContentType)
	case fieldSubject:
		op.Subject = string(text)
		return CheckSubject(op.Subject)
	case fieldIfNoneMatch:
		if string(text) != "*" {
			return s.Errorf(`"if_none_match" must be "*"`)
		}
	}
	return err
}

// decodeBase64 decodes canonical, padded standard base64.
func (s *Scanner) decodeBase64(text []byte) ([]byte, error) {
	out := make([]byte, base64.StdEncoding.DecodedLen(len(text)))
	n, err := base64.StdEncoding.Strict().Decode(out, text)
	// The decoder skips line breaks, so detect them by the length.
	if err != nil || base64.StdEncoding.EncodedLen(n) != len(text) {
		return nil, s.Errorf("malformed base64 string; use the standard alphabet with padding")
	}
	return out[:n], nil
}
