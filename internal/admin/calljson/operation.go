package calljson

import (
	"cmp"
	"encoding/json"
	"errors"
	"math"
	"strconv"
	"strings"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/server/opfield"
)

const erasedSuffix = "-erased"

// ParseVersionTag parses SEQ, SEQ-erased or *.
func ParseVersionTag(tag string) (_ client.Condition, ok bool) {
	if tag == "*" {
		return client.IfExists(), true
	}
	digits, isErased := strings.CutSuffix(tag, erasedSuffix)
	seq, err := strconv.ParseUint(digits, 10, 64)
	if isErased {
		return client.IfErased(seq), err == nil
	}
	return client.IfSeq(seq), err == nil
}

// A batchIfMatch is a seq, "*", or a string with the tag of an erased value.
type batchIfMatch struct{ client.Condition }

func (m *batchIfMatch) UnmarshalJSON(data []byte) error {
	var tag string
	if json.Unmarshal(data, &tag) == nil && (tag == "*" || strings.HasSuffix(tag, erasedSuffix)) {
		if condition, ok := ParseVersionTag(tag); ok {
			m.Condition = condition
			return nil
		}
	}
	var seq uint64
	err := json.Unmarshal(data, &seq)
	m.Condition = client.IfSeq(seq)
	return err
}

// DescribeJSON implements Scalar.
func (*batchIfMatch) DescribeJSON() string { return `a seq (an integer), "SEQ-erased" or "*"` }

// opFields are the fields of an operation of any kind.
type opFields struct {
	Op          client.Op        `json:"op"`
	Key         string           `json:"key"`
	KeyB64      []byte           `json:"key_b64"`
	Value       *string          `json:"value"`
	ValueB64    []byte           `json:"value_b64"`
	ContentType string           `json:"content_type"`
	Subject     nullable[string] `json:"subject"`
	NoSubject   bool             `json:"no_subject"`
	JSON        json.RawMessage  `json:"json"`
	IfMatch     *batchIfMatch    `json:"if_match"`
	IfNoneMatch string           `json:"if_none_match"`
	checkFields
	addFields
}

// addFields are the fields of a batch operation that only an add has.
type addFields struct {
	Amount Integer `json:"amount"`
	Min    Integer `json:"min"`
	Max    Integer `json:"max"`
}

// findOmittedNulls returns the fields of an operation in which a null counts as omitted.
func findOmittedNulls(object value) opfield.Set {
	var kind string
	var seen opfield.Set
	for name, v := range object.members() {
		field := opfield.Lookup([]byte(strings.ToLower(name)))
		if field == opfield.Op {
			kind, _ = v.unquote() // The decoder reports the error.
		}
		seen |= field
	}
	return opfield.OmittedNulls(kind, seen, seen)
}

// ParseOperation parses one operation that a program has encoded. An error therefore names no line.
func ParseOperation(text []byte) (client.BatchOp, error) {
	in := input{rest: text, line: 1}
	in.skipSpace()
	object, err := in.readValue()
	if err != nil {
		return client.BatchOp{}, err
	}
	return parseOperation(object)
}

func parseOperation(object value) (op client.BatchOp, err error) {
	var omitted opfield.Set
	if object.isObject() {
		omitted = findOmittedNulls(object)
	}
	d := decoder{omitsNull: func(name string) bool { return omitted&opfield.Lookup([]byte(name)) != 0 }}
	var w opFields
	if err := d.decode(object, "an operation", &w); err != nil {
		return op, err
	}
	switch {
	case w.Op != client.OpPut && w.Op != client.OpDelete && w.Op != client.OpAdd && w.Op != client.OpCheck:
		return op, errors.New(`op must be "put", "delete" or "add", or "check" to write nothing`)
	case w.Op != client.OpAdd && w.addFields != (addFields{}):
		return op, errors.New("only an add can have amount, min or max")
	case w.Op == client.OpAdd && (w.Amount.Int == nil || w.Value != nil || w.ValueB64 != nil || w.JSON != nil || w.ContentType != ""):
		return op, errors.New("an add requires an amount, and must not have a value or a content type")
	case w.Op != client.OpCheck && w.checkFields.isSet():
		return op, errors.New("only a check can have start, end, prefix, unchanged_since or if_unchanged_since")
	case w.Op == client.OpCheck && (w.Value != nil || w.ValueB64 != nil || w.JSON != nil || w.ContentType != ""):
		return op, errors.New("a check must not have a value or a content type")
	case w.Key != "" && w.KeyB64 != nil, w.Key == "" && w.KeyB64 == nil && w.Op != client.OpCheck:
		return op, errors.New("exactly one of key and key_b64 is required")
	case w.JSON != nil && (w.Value != nil || w.ValueB64 != nil),
		w.JSON == nil && w.Op == client.OpPut && (w.Value == nil) == (w.ValueB64 == nil):
		return op, errors.New("a put requires exactly one of value, value_b64 and json")
	case w.Op == client.OpDelete && (w.Value != nil || w.ValueB64 != nil || w.JSON != nil):
		return op, errors.New("a delete must not have a value")
	case w.Subject.present && w.Op != client.OpPut:
		return op, errors.New("only a put can have a subject")
	case w.Subject.present && (w.Subject.value == nil || *w.Subject.value == ""):
		return op, errors.New("the subject is empty or null; omit it, or set no_subject to store a value that cannot be erased")
	case w.NoSubject && (w.Subject.present || w.Op != client.OpPut):
		return op, errors.New("only a put without a subject can have no_subject")
	case w.IfNoneMatch != "" && (w.IfNoneMatch != "*" || w.IfMatch != nil):
		return op, errors.New(`if_none_match must be "*" and cannot be combined with if_match`)
	}
	op = client.BatchOp{Op: w.Op, Key: w.Key + string(w.KeyB64), Value: w.ValueB64, ContentType: w.ContentType, NoSubject: w.NoSubject,
		Amount: w.Amount.Int, Min: w.Min.Int, Max: w.Max.Int}
	if w.Subject.present {
		op.Subject = *w.Subject.value
	}
	if w.Value != nil {
		op.Value = []byte(*w.Value)
	} else if w.JSON != nil {
		op.Value, op.ContentType = w.JSON, cmp.Or(w.ContentType, "application/json")
	}
	if w.IfMatch != nil {
		op.If = w.IfMatch.Condition
	} else if w.IfNoneMatch != "" {
		op.If = client.IfAbsent()
	}
	if op.Op == client.OpCheck {
		return w.toCheck(op)
	}
	return op, nil
}

// checkFields are the fields of a batch operation that only a check has.
type checkFields struct {
	Start            *string          `json:"start"`
	StartB64         []byte           `json:"start_b64"`
	End              *string          `json:"end"`
	EndB64           []byte           `json:"end_b64"`
	Prefix           *string          `json:"prefix"`
	PrefixB64        []byte           `json:"prefix_b64"`
	UnchangedSince   nullable[uint64] `json:"unchanged_since"`
	IfUnchangedSince nullable[uint64] `json:"if_unchanged_since"`
}

// eitherForm returns a field that is given as text or as base64, and the number of forms given.
func eitherForm(text *string, decoded []byte) (value string, forms int) {
	if text != nil {
		value, forms = *text, 1
	}
	if decoded != nil {
		value, forms = string(decoded), forms+1
	}
	return value, forms
}

func (f *checkFields) isSet() bool {
	return f.Start != nil || f.StartB64 != nil || f.End != nil || f.EndB64 != nil || f.Prefix != nil ||
		f.PrefixB64 != nil || f.UnchangedSince.present || f.IfUnchangedSince.present
}

// toCheck returns the check that consists of f and the key and condition of op, if it has them.
func (f *checkFields) toCheck(op client.BatchOp) (client.BatchOp, error) {
	start, starts := eitherForm(f.Start, f.StartB64)
	end, ends := eitherForm(f.End, f.EndB64)
	prefix, prefixes := eitherForm(f.Prefix, f.PrefixB64)
	size := f.IfUnchangedSince.value
	if f.UnchangedSince.value != nil {
		size = new(min(*f.UnchangedSince.value, math.MaxUint64-1) + 1)
	}
	switch hasVersion := op.If != (client.Condition{}); {
	case min(len(op.Key), 1)+prefixes+max(starts, ends) != 1:
		return op, errors.New("a check requires exactly one of key, prefix, or a range of start and end")
	case hasVersion == (size != nil), f.UnchangedSince.value != nil && f.IfUnchangedSince.value != nil:
		return op, errors.New("a check requires exactly one of if_match, if_none_match, unchanged_since and if_unchanged_since")
	case hasVersion && op.Key == "":
		return op, errors.New("a check of a range or prefix requires unchanged_since or if_unchanged_since")
	case hasVersion:
		return client.CheckKey(op.Key, op.If), nil
	case op.Key != "":
		return client.CheckKey(op.Key, client.IfUnchangedSince(*size)), nil
	case prefixes > 0:
		return client.CheckPrefix(prefix, *size), nil
	}
	return client.CheckRange(start, end, *size), nil
}
