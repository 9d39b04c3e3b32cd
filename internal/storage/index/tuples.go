package index

import (
	"bytes"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/storage/jsonfilter"
	"github.com/scribe-ledger/scribe/tlog"
)

// MaxRowsPerDocument limits the rows of one version in one index, and the values of one field.
const MaxRowsPerDocument = 256

// An Outcome is the result of indexing one version of a document.
type Outcome uint8

// The outcomes. All but Indexed are reasons why the version has no ordinary row.
const (
	Indexed      Outcome = iota
	NotJSON              // the value is not valid JSON
	MissingField         // a field is absent, null or an empty array
	WrongType            // a field has no value of its type
	TooLong              // a value, a row's key or the number of rows exceeds its limit
	Encrypted            // the value has a subject
	NumOutcomes
)

// A Value is the value of a put. It is parsed at most once, however many indexes read it.
type Value struct {
	Bytes       []byte
	IsEncrypted bool // the ledger stores the value encrypted; Bytes is nil if the plaintext is unknown

	document         jsonfilter.Document
	isParsed, isJSON bool
	hasIgnoredValues bool // the last call of Tuples has ignored a value, or a spelling of one
}

// NewValue returns the Value of a put that stores value. plaintext is used only if that value is
// encrypted, and may be nil.
func NewValue(isEncrypted bool, value, plaintext []byte) Value {
	if isEncrypted {
		return Value{Bytes: plaintext, IsEncrypted: true}
	}
	return Value{Bytes: value}
}

// parse reports whether the value is JSON.
func (v *Value) parse() bool {
	if !v.isParsed {
		v.document, v.isJSON = jsonfilter.ParseDocument(v.Bytes)
		v.isParsed = true
	}
	return v.isJSON
}

// Tuples returns the distinct tuples of a document in ascending order: one for each combination of
// its fields' values. There is at least one if the outcome is Indexed, and otherwise none.
func (d *Definition) Tuples(key []byte, v *Value) ([]Tuple, Outcome) {
	if v.IsEncrypted {
		return nil, Encrypted
	}
	v.hasIgnoredValues = false
	if !v.parse() {
		return nil, NotJSON
	}
	var tuples []Tuple
	for i := range d.Fields {
		values, outcome := d.Fields[i].valuesIn(v)
		switch {
		case outcome != Indexed:
			return nil, outcome
		case i == 0:
			tuples = values
		case len(tuples)*len(values) > MaxRowsPerDocument:
			return nil, TooLong
		default:
			tuples = product(tuples, values)
		}
	}
	if slices.ContainsFunc(tuples, func(t Tuple) bool { return RowKeyBytes(t, key) > tlog.MaxKeyBytes }) {
		return nil, TooLong
	}
	return tuples, Indexed
}

func product(heads, tails []Tuple) []Tuple {
	tuples := make([]Tuple, 0, len(heads)*len(tails))
	for _, head := range heads {
		for _, tail := range tails {
			tuples = append(tuples, slices.Concat(head, tail))
		}
	}
	return tuples
}

// valuesIn returns the field's distinct encoded values in ascending order. It ignores array
// elements of other types.
func (f *Field) valuesIn(value *Value) (values []Tuple, outcome Outcome) {
	outcome = MissingField
	value.document.Visit(f.steps, func(v jsonfilter.Value) bool {
		var fits bool
		before := len(values)
		if values, fits = f.Type.appendValues(values, v); fits && len(values) <= MaxRowsPerDocument {
			outcome = WrongType
		} else {
			outcome = TooLong
		}
		value.hasIgnoredValues = value.hasIgnoredValues || len(values) == before || f.Type.lacksPlainSpelling(v)
		return outcome != TooLong
	})
	if outcome == TooLong || len(values) == 0 {
		return nil, outcome
	}
	slices.SortFunc(values, func(a, b Tuple) int { return bytes.Compare(a, b) })
	return slices.CompactFunc(values, func(a, b Tuple) bool { return bytes.Equal(a, b) }), Indexed
}

// appendValues appends the encodings under which v is indexed, and reports whether they are within
// the limits. There are none if v has another type.
func (t Type) appendValues(values []Tuple, v jsonfilter.Value) (_ []Tuple, fits bool) {
	switch {
	case t == Number && v.Kind == jsonfilter.Number:
		encoded, fits := appendNumber(make([]byte, 0, len(v.Number.Digits)+4), v.Number)
		return append(values, encoded), fits
	case t == Time && v.Kind == jsonfilter.String:
		if at, ok := parseTime(v.Text); ok {
			values = append(values, appendTime(nil, at))
		}
	case t == Text && v.Kind != jsonfilter.Other:
		if len(v.Text) > MaxValueBytes {
			return values, false
		}
		values = append(values, appendText(make([]byte, 0, len(v.Text)+len(textEnd)), v.Text))
		if v.Kind == jsonfilter.Number { // 42.0 is also found as 42, as it is by a filter
			if digits, ok := IntegerText(v.Number); ok && digits != v.Text {
				values = append(values, appendText(nil, digits))
			}
		}
	}
	return values, true
}

// IntegerText returns n in plain digits, if it is an integer that a text field can hold.
func IntegerText(n jsonfilter.Decimal) (string, bool) {
	zeros := n.Exponent - int64(len(n.Digits))
	switch {
	case n.Sign == 0:
		return "0", true
	case zeros < 0 || n.Exponent >= MaxValueBytes:
		return "", false
	case n.Sign < 0:
		return "-" + n.Digits + strings.Repeat("0", int(zeros)), true
	}
	return n.Digits + strings.Repeat("0", int(zeros)), true
}
