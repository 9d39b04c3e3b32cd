package model

import (
	"fmt"
	"strings"
)

// fieldNames are the fields that can be indexed. Their values are digits, so text and numbers sort alike.
var fieldNames = []string{"customer", "n"}

const fieldValues = 3

// A document is a value, with all that a lenient reader could find in its fields.
type document struct {
	text   string
	secret string // occurs in text, in no indexed field, and otherwise only in copies of the document
	fields map[string][]int
	isOdd  bool
}

// A documentKind writes one field of an awkward document.
type documentKind struct {
	name string
	// member is the field's text, in which NAME is its name and X and Y are two different values.
	member string
	shows  string // the values that a reader could find in it: "", "X" or "XY"
}

var documentKinds = []documentKind{
	{"missing field", `"other":X`, ""},
	{"null", `"NAME":null`, ""},
	{"empty array", `"NAME":[]`, ""},
	{"array", `"NAME":[X,Y,X]`, "XY"},
	{"number as a string", `"NAME":"X"`, "X"},
	{"fraction of zero", `"NAME":X.0`, "X"},
	{"mixed array", `"NAME":[X,"Y",null]`, "XY"},
	{"nested array", `"NAME":[X,[Y]]`, "XY"},
	{"duplicate member", `"NAME":X,"NAME":Y`, "XY"},
	{"escaped name", `"ESCAPED":X`, "X"},
	{"long text", `"NAME":[X,"` + strings.Repeat("9", 600) + `"]`, "X"},
	{"too many values", `"NAME":[` + manyValues() + `X]`, "X"},
	{"not JSON", `"NAME":X,`, "X"},
}

// manyValues returns more values than an index takes, all beyond the bounds of any query.
func manyValues() (text string) {
	for i := range 257 {
		text += fmt.Sprint(9000+i, ",")
	}
	return text
}

func documentKindNames() (names []string) {
	for _, kind := range documentKinds {
		names = append(names, kind.name)
	}
	return names
}

func (w *world) drawDocument() document {
	w.secrets++
	d := document{secret: secretOf(w.secrets), fields: map[string][]int{}}
	isOdd := w.rand.IntN(100) < w.config.oddPercent
	var members []string
	for _, name := range fieldNames {
		kind := documentKind{member: `"NAME":X`, shows: "X"}
		if isOdd && !w.oneIn(3) {
			kind, d.isOdd = pick(w.rand, documentKinds), true
			w.reach(kind.name, true)
		}
		x := w.rand.IntN(fieldValues)
		y := (x + 1) % fieldValues
		d.fields[name] = []int{x, y}[:len(kind.shows)]
		members = append(members, strings.NewReplacer("NAME", name, "ESCAPED", fmt.Sprintf(`\u%04x%s`, name[0], name[1:]),
			"X", fmt.Sprint(x), "Y", fmt.Sprint(y)).Replace(kind.member))
	}
	d.text = fmt.Sprintf(`{%s,"note":%q}`, strings.Join(members, ","), d.secret)
	return d
}
