package request

import (
	"bytes"
	"encoding/base64"
	"math/bits"
	"strconv"
	"strings"

	"github.com/scribe-ledger/scribe/internal/server/opfield"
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

// decodeOp decodes one operation. It stores the idempotency key in idem; if idem is nil, that
// field is not allowed.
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
	var seen, nulls opfield.Set
	err := s.scanObject(func(name []byte) error {
		field := opfield.Lookup(name)
		if field == 0 || (field == opfield.Idempotency && idem == nil) || (field == opfield.IfUnchanged && idem != nil) {
			return s.unknownField(name)
		}
		if seen&field != 0 {
			return s.Errorf("duplicate field %q", name)
		}
		seen |= field
		if s.Null() {
			nulls |= field
			return nil
		}
		var err error
		switch field {
		case opfield.IfMatch:
			match, err = decodeIfMatch(s)
		case opfield.IfUnchanged, opfield.UnchangedSince:
			seq, err = s.Number("a seq")
		case opfield.Start, opfield.StartB64, opfield.End, opfield.EndB64, opfield.Prefix, opfield.PrefixB64:
			err = decodeBound(s, check, field)
		case opfield.Amount, opfield.Min, opfield.Max:
			err = decodeAddField(s, &add, field, name)
		case opfield.NoSubject:
			op.NoSubject, err = s.Boolean()
		case opfield.JSON:
			op.Value, err = s.scanRawValue()
		case opfield.Idempotency:
			if *idem, err = s.Text(); err == nil && (*idem == "" || len(*idem) > command.MaxIdempotencyBytes || strings.ContainsRune(*idem, 0)) {
				err = s.Errorf("an idempotency key must have 1 to %d bytes and no zero byte", command.MaxIdempotencyBytes)
			}
		default:
			err = decodeText(s, &op, field)
		}
		return err
	})
	if err != nil {
		return op, err
	}
	set := seen &^ nulls
	nulls &^= opfield.OmittedNulls(kindName(op.Op), seen, nulls)
	if nulls&opfield.JSON != 0 {
		// A put can store any JSON value, including null.
		set |= opfield.JSON
		op.Value = []byte("null")
	}
	if op.Op == opAdd || set&opfield.AddOnly != 0 {
		if err := finishAdd(s, &op, add, set, nulls); err != nil {
			return op, err
		}
	}
	if op.Op == opCheck {
		return op, finishCheck(s, check, &op, set, match, seq)
	}
	if set&(opfield.JSON|opfield.ContentType) == opfield.JSON {
		op.ContentType = "application/json"
	}
	const values = opfield.Value | opfield.ValueB64 | opfield.JSON
	switch {
	case op.Op == 0:
		err = s.Errorf(`an operation must have an "op"`)
	case set&opfield.CheckOnly != 0:
		err = s.Errorf(`only a check can have "start", "end", "prefix" or "unchanged_since"`)
	case set&(opfield.Key|opfield.KeyB64) == 0 || set&(opfield.Key|opfield.KeyB64) == opfield.Key|opfield.KeyB64:
		err = s.Errorf(`an operation must have either "key" or "key_b64"`)
	case op.Op == tlog.OpPut && op.Add == nil && bits.OnesCount(uint(set&values)) != 1:
		err = s.Errorf(`a put must have exactly one of "value", "value_b64" and "json"`)
	case nulls&opfield.IfUnchanged != 0:
		err = s.Errorf(`"if_unchanged_since" is null; omit it to write unconditionally`)
	case set&opfield.IfUnchanged != 0 && set&(opfield.IfMatch|opfield.IfNoneMatch) != 0:
		err = s.Errorf(`"if_unchanged_since" cannot be combined with another condition`)
	case op.Op == tlog.OpDelete && set&(values|opfield.ContentType) != 0:
		err = s.Errorf("a delete must not have a value or a content type")
	case op.Op == tlog.OpDelete && set&opfield.Subject != 0:
		err = s.Errorf("a delete must not have a subject")
	case op.NoSubject && (op.Op != tlog.OpPut || op.Subject != ""):
		err = s.Errorf(`only a put without a subject can have "no_subject"`)
	case nulls&opfield.Subject != 0:
		err = s.Errorf(`the subject is null; omit it, or set "no_subject" to store a value that cannot be erased`)
	}
	op.Conditions = opConditions(set, match, seq)
	return op, err
}

// kindName returns the "op" field of an operation that is being decoded.
func kindName(op tlog.Op) string {
	switch op {
	case opAdd:
		return "add"
	case opCheck:
		return "check"
	}
	return op.String()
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
func opConditions(set opfield.Set, match command.Condition, seq uint64) []command.Condition {
	absent := command.Condition{Kind: command.IfNoneMatch, Any: true}
	switch set & (opfield.IfMatch | opfield.IfNoneMatch | opfield.IfUnchanged) {
	case opfield.IfUnchanged:
		return []command.Condition{{Kind: command.IfUnchanged, Seqs: []uint64{seq}}}
	case opfield.IfMatch:
		return []command.Condition{match}
	case opfield.IfNoneMatch:
		return []command.Condition{absent}
	case opfield.IfMatch | opfield.IfNoneMatch:
		return []command.Condition{match, absent}
	}
	return nil
}

// decodeText decodes a string field into op.
func decodeText(s *Scanner, op *command.Op, field opfield.Set) error {
	text, err := s.scanString()
	if err != nil {
		return err
	}
	switch field {
	case opfield.Op:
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
	case opfield.Key:
		op.Key = text
	case opfield.Value:
		op.Value = text
	case opfield.KeyB64:
		op.Key, err = s.decodeBase64(text)
	case opfield.ValueB64:
		op.Value, err = s.decodeBase64(text)
	case opfield.ContentType:
		op.ContentType = string(text)
		return CheckContentType(op.ContentType)
	case opfield.Subject:
		op.Subject = string(text)
		return CheckSubject(op.Subject)
	case opfield.IfNoneMatch:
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
