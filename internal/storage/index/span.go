package index

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/storage/jsonfilter"
)

// A Query selects tuples. Eq has the values of the leading fields. From, which is inclusive, and
// To, which is exclusive, bound the next field unless they are empty.
type Query struct {
	Eq       []string
	From, To string
}

// A Span is the range [Start, End) of the keys of rows. It is empty unless Start is less than End.
type Span struct{ Start, End []byte }

// Contains reports whether key is in the span.
func (s Span) Contains(key []byte) bool {
	return bytes.Compare(key, s.Start) >= 0 && bytes.Compare(key, s.End) < 0
}

// Intersect returns the keys that are in both spans.
func (s Span) Intersect(t Span) Span {
	if bytes.Compare(t.Start, s.Start) > 0 {
		s.Start = t.Start
	}
	if bytes.Compare(t.End, s.End) < 0 {
		s.End = t.End
	}
	return s
}

// Rows returns all ordinary rows of the index.
func (d *Definition) Rows() Span {
	prefix := appendRowHeader(nil, d.ID)
	return Span{prefix, access.After(string(prefix))}
}

// Span returns the rows that q selects. An error describes a mistake in q, and is worded for the
// person who wrote the query.
func (d *Definition) Span(q Query) (s Span, err error) {
	switch n := len(d.Fields); {
	case len(q.Eq) > n:
		return s, fmt.Errorf("eq is given %d times, but the fields of index %s are %s", len(q.Eq), d.Name, d.DescribeFields())
	case len(q.Eq) == n && q.From+q.To != "":
		return s, fmt.Errorf("from and to apply to the field after those of eq, but the fields of index %s are %s",
			d.Name, d.DescribeFields())
	}
	prefix := appendRowHeader(nil, d.ID)
	for i, text := range q.Eq {
		if prefix, err = d.Fields[i].appendParsed(prefix, "eq", text); err != nil {
			return s, err
		}
	}
	prefix = slices.Clip(prefix)
	s = Span{prefix, access.After(string(prefix))}
	if q.From != "" {
		s.Start, err = d.Fields[len(q.Eq)].appendParsed(prefix, "from", q.From)
	}
	if q.To != "" && err == nil {
		s.End, err = d.Fields[len(q.Eq)].appendParsed(prefix, "to", q.To)
	}
	return s, err
}

// DescribeFields lists the fields and their types for a message.
func (d *Definition) DescribeFields() (text string) {
	for i, f := range d.Fields {
		if i > 0 {
			text += ", "
		}
		text += f.Path + ":" + string(f.Type)
	}
	return text
}

// appendParsed encodes the value of a query's parameter.
func (f *Field) appendParsed(dst []byte, param, text string) ([]byte, error) {
	want := fmt.Sprintf("text of at most %d bytes", MaxValueBytes)
	switch f.Type {
	case Text:
		if len(text) <= MaxValueBytes {
			return appendText(dst, text), nil
		}
	case Number:
		if v, ok := jsonfilter.ParseNumber(text); ok {
			if dst, ok := appendNumber(dst, v.Number); ok {
				return dst, nil
			}
		}
		want = "a number such as 1234.5"
	case Time:
		if at, ok := parseTime(text); ok {
			return appendTime(dst, at), nil
		}
		want = "a time with seconds and a zone, such as 2026-03-01T09:30:00Z, or a date such as 2026-03-01"
	}
	return nil, fmt.Errorf("%s is %.80q, but field %s needs %s", param, text, f.Path, want)
}
