package vectors

import (
	"fmt"
	"strings"

	"github.com/scribe-ledger/scribe/internal/storage/index"
)

// A spanVector is a query and the rows that it selects. sdk/testdata/README.md defines its fields.
type spanVector struct {
	Name       string   `json:"name"`
	Definition string   `json:"definition"`
	Eq         []string `json:"eq"`
	From       string   `json:"from"`
	To         string   `json:"to"`
	Start      []byte   `json:"start_b64,omitempty"`
	End        []byte   `json:"end_b64,omitempty"`
	Reject     bool     `json:"reject,omitempty"`
}

func spanVectors() (out []spanVector) {
	add := func(d *index.Definition, isValid bool, q index.Query) {
		v := spanVector{Name: fmt.Sprintf("%s %.30q %q %q", d.Name, q.Eq, q.From, q.To), Definition: string(d.Encode(true)),
			Eq: append([]string{}, q.Eq...), From: q.From, To: q.To, Reject: !isValid}
		span, err := d.PortableSpan(q)
		if (err == nil) != isValid {
			panic(fmt.Sprint(v.Name, ": ", err))
		} else if isValid {
			v.Start, v.End = span.Start, span.End
		}
		out = append(out, v)
	}
	each := func(t string, isValid bool, values ...string) {
		for _, value := range values {
			add(define(1, t, "f", t), isValid, index.Query{Eq: []string{value}})
		}
	}
	each("text", true, "", "42", "a\x00b", "zoë 😀+", strings.Repeat("é", 256))
	each("text", false, "x"+strings.Repeat("é", 256))
	each("number", true, "0", "-0.0e999999999", "42", "+042.50", "-42.5", "4250E-2", ".001", "5.", "-1e+3", "9007199254740993", "9e32766", "1e-32769",
		"0"+strings.Repeat("7", 512)+"0")
	each("number", false, "", ".", "-", "1e", "e1", "1.2.3", "0x10", "1_000", " 1", "1\n", "١", "NaN", "Infinity", "1e0000000001", "1e32767", "1e-32770",
		strings.Repeat("7", 513))
	each("time", true, "2026-03-01", "2024-02-29", "2026-03-01T09:30:00Z", "2026-03-01t09:30:00.5z", "2026-03-01 09:30:00.123456789+23:59",
		"1969-12-31T23:59:59.9999999-00:00", "0001-01-01T00:00:00+01:00", "0099-01-01", "9999-12-31T23:59:59.999999-02:30")
	each("time", false, "", "2026-3-1", "20260301", "2026-02-29", "2026-13-01", "0000-01-01", "2026-03-01T09:30:00", "2026-03-01T09:30Z", "2026-03-01T9:30:00Z",
		"2026-03-01T24:00:00Z", "2026-03-01T09:60:00Z", "2016-12-31T23:59:60Z", "2026-03-01T09:30:00.Z", "2026-03-01T09:30:00,5Z",
		"2026-03-01T09:30:00.1234567890Z", "2026-03-01T09:30:00+24:00", "2026-03-01T09:30:00+01:60", "2026-03-01T09:30:00+0100", "2026-03-01\n")

	d := define(0x010203ff, "compound", "a", "text", "b", "number")
	add(d, true, index.Query{})
	add(d, true, index.Query{From: "a", To: "b"})
	add(d, true, index.Query{Eq: []string{"a"}})
	add(d, true, index.Query{Eq: []string{"a"}, From: "-1"})
	add(d, true, index.Query{Eq: []string{"a"}, To: "1"})
	add(d, true, index.Query{Eq: []string{"a"}, From: "2", To: "1"})
	add(d, true, index.Query{Eq: []string{"a", "-1"}})
	add(d, false, index.Query{Eq: []string{"a"}, From: "b"})
	add(d, false, index.Query{Eq: []string{"a"}, To: "1e0000000001"})
	add(d, false, index.Query{Eq: []string{"a", "1"}, To: "1"})
	add(d, false, index.Query{Eq: []string{"a", "1", "1"}})
	return out
}
