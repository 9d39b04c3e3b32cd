package index

import (
	"bytes"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/storage/jsonfilter"
	"github.com/scribe-ledger/scribe/tlog"
)

// maxSupplementBytes limits the keys of the rows of one version in one supplement.
const maxSupplementBytes = 256 << 10

// SupplementTuples returns the tuples of a document in s, in ascending order. outcome is the one
// that Tuples has returned for v. A document has at least one tuple in the index or in s, and an
// encrypted document has exactly one.
func (d *Definition) SupplementTuples(s Supplement, key []byte, v *Value, outcome Outcome) []Tuple {
	heads, fields, maxRows := []Tuple{nil}, d.Fields, MaxRowsPerDocument
	end := func(symbol string) []Tuple { return product(heads, []Tuple{Tuple(symbol)}) }
	switch {
	case outcome == Indexed && !v.hasIgnoredValues && !d.hasAmbiguousField(v.document):
		return nil
	case outcome == Indexed: // Its ordinary rows omit a value, or a spelling of one.
		return end(marker)
	case v.IsEncrypted:
		fields, maxRows = fields[:s.Clear], 1
	}
	if len(fields) == 0 || !v.parse() {
		return end(marker)
	}
	overhead := (&Row{Supplement: s, Tuple: Tuple(marker)}).KeyBytes() + textBytes(key) - len(textEnd)
	for i := range fields {
		values, ok := fields[i].allValuesIn(v.document, maxRows/len(heads))
		rowBytes := overhead + longest(heads) + longest(values)
		switch {
		case !ok || rowBytes > tlog.MaxKeyBytes || len(heads)*len(values)*rowBytes > maxSupplementBytes:
			return end(marker)
		case len(values) == 0:
			return end(absent)
		}
		heads = product(heads, values)
	}
	if len(fields) < len(d.Fields) {
		return end(marker)
	}
	return heads
}

func (d *Definition) hasAmbiguousField(document jsonfilter.Document) bool {
	return slices.ContainsFunc(d.Fields, func(f Field) bool { return document.IsAmbiguous(f.steps) })
}

// lacksPlainSpelling reports whether v is a number that a field of type t does not index by its
// shortest spelling without an exponent, such as 1.50 or 15e-1 in a text field.
func (t Type) lacksPlainSpelling(v jsonfilter.Value) bool {
	if t != Text || v.Kind != jsonfilter.Number {
		return false
	}
	if !strings.ContainsAny(v.Text, "eE") && !(strings.Contains(v.Text, ".") && strings.HasSuffix(v.Text, "0")) {
		return false
	}
	_, isInteger := IntegerText(v.Number)
	return !isInteger
}

func longest(tuples []Tuple) (n int) {
	for _, t := range tuples {
		n = max(n, len(t))
	}
	return n
}

// allValuesIn returns the field's distinct encoded values in ascending order. ok is false if there
// are more than limit, if one cannot be fully indexed, or if the field is ambiguous.
func (f *Field) allValuesIn(document jsonfilter.Document, limit int) (values []Tuple, ok bool) {
	if document.IsAmbiguous(f.steps) {
		return nil, false
	}
	ok = true
	var encodings []Tuple
	document.Visit(f.steps, func(v jsonfilter.Value) bool {
		encodings, ok = f.Type.appendValues(encodings[:0], v)
		for _, e := range encodings {
			if i, found := slices.BinarySearchFunc(values, e, func(a, b Tuple) int { return bytes.Compare(a, b) }); !found {
				values = slices.Insert(values, i, e)
			}
		}
		ok = ok && len(encodings) > 0 && len(values) <= limit && !f.Type.lacksPlainSpelling(v)
		return ok
	})
	return values, ok
}
