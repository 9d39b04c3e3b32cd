package index

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/scribe-ledger/scribe/internal/base/lazy"
)

// The verifier of a proof computes the span from the query's texts, so they are restricted to a
// syntax that every language can parse identically.
var (
	portableNumber = lazy.Regexp(`^[+-]?(\d+\.?\d*|\.\d+)([eE][+-]?\d{1,9})?$`)
	portableTime   = lazy.Regexp(`^\d{4}-\d\d-\d\d([Tt ]\d\d:\d\d:\d\d(\.\d{1,9})?([Zz]|[+-]([01]\d|2[0-3]):[0-5]\d))?$`)
)

// PortableSpan is like Span, but accepts only the syntax of docs/reference/format/index-proof.md.
func (d *Definition) PortableSpan(q Query) (Span, error) {
	s, err := d.Span(q)
	for i := 0; i < len(q.Eq) && err == nil; i++ {
		err = d.Fields[i].checkPortable("eq", q.Eq[i])
	}
	if q.From != "" && err == nil {
		err = d.Fields[len(q.Eq)].checkPortable("from", q.From)
	}
	if q.To != "" && err == nil {
		err = d.Fields[len(q.Eq)].checkPortable("to", q.To)
	}
	return s, err
}

func (f *Field) checkPortable(param, text string) error {
	var want string
	switch {
	case !utf8.ValidString(text):
		want = "valid UTF-8"
	case f.Type == Number && !portableNumber().MatchString(text):
		want = "a number whose exponent has at most 9 digits"
	case f.Type == Time && (!portableTime().MatchString(text) || strings.HasPrefix(text, "0000")):
		want = "a time such as 2026-03-01 or 2026-03-01T09:30:00.5Z, from the year 1 on and with at most 9 decimals"
	default:
		return nil
	}
	return fmt.Errorf("%s is %.80q, but in a proof, field %s needs %s", param, text, f.Path, want)
}
