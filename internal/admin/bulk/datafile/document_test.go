package datafile

import (
	"strings"
	"testing"
)

const people = "[" + zoe + "," + bob + "]"

func TestListInADocument(t *testing.T) {
	for name, c := range map[string]struct{ text, list, note string }{
		"only field":      {`{"Records":` + people + `}`, "Records", ""},
		"other case":      {`{"Rec\u006frds":` + people + `}`, "records", ""},
		"indented":        {"{\r\n \"a\" : [\r\n" + strings.ReplaceAll(zoe, ":", " : ") + " ,\r\n" + bob + "\r\n ]\r\n}\r\n", "a", ""},
		"other fields":    {`{"n":2,"s":"\",}]","o":{"a":[{"id":9}]},"e":{},"a":` + people + `,"next":null}`, "a", `such as "n"`},
		"nested":          {`{"data":{"n":2,"items":` + people + `},"items":[{"id":9}]}`, "data.items", "skipped the fields"},
		"name with a dot": {`{"a":{},"a.b":` + people + `}`, "a.b", ""},
		"joined":          {`{"a":[` + zoe + `]}{"a":[ ]}` + "\n" + byteOrderMark + `{"a":[` + bob + `]}`, "a", ""},
		"array of pages":  {`[{"a":[` + zoe + `]},{"a":[` + bob + `]}]`, "a", ""},
	} {
		got, notes, err := readCase{text: c.text, o: ReadOptions{List: c.list}}.read(t)
		if got != cleanResult || err != nil || !strings.Contains(notes, c.note) || (c.note == "" && notes != "") {
			t.Errorf("%s: %s, notes %q, error %v", name, got, notes, err)
		}
	}
}

func TestMalformedDocumentsFail(t *testing.T) {
	for text, want := range map[string]string{
		`{}`:                                 `has no list "a"`,
		`{"a":[]}` + "\n" + `{"b":[]}`:       `line 2: the document has no list "a"`,
		`{"a":[],"A":[]}`:                    "has 2 lists",
		`{"a":[],}`:                          "no comma before }",
		`{"a":null}`:                         `expected a list in the field "a"`,
		`{"a":[` + zoe + ",\n7]}":            `line 2: found "7]}", expected a JSON object`,
		`{"a":[` + zoe + `,]}`:               "expected a JSON object",
		`{"a":[` + zoe + bob + `]}`:          "expected a comma or ]",
		`{"a":[] "b":1}`:                     "expected a comma or }",
		`{"b":tru,"a":[]}`:                   "is not JSON",
		`{1:2,"a":[]}`:                       "expected the name of a field",
		`{"a":[` + zoe + ",\n" + `{"x":1}]}`: "line 2: the key needs the field",
		clean:                                "applies only to JSON",
	} {
		if _, err := readKeys(text, "{id}", ReadOptions{List: "a"}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
	const whole = `{"n":"x","d":{"a":` + people + `},"z":[1]}`
	for end := 1; end < len(whole); end++ {
		if _, err := readKeys(whole[:end], "{id}", ReadOptions{List: "d.a"}); err == nil {
			t.Errorf("the truncated document %s was accepted", whole[:end])
		}
	}
}

func TestMessagesNameTheList(t *testing.T) {
	for _, c := range []readCase{
		{text: `{"Records":` + people + `}`, wantMessage: "use --records Records"},
		{text: `{"Records":` + people + `}`, key: "-", wantMessage: "use --records Records"},
		{text: `[{"data":{"my items":` + people + `}}]`, wantMessage: `use --records "data.my items"`},
		{text: `{"links":[{"url":"x"}],"rows":` + people + `}`, wantMessage: "use --records rows"},
		{text: `{"a":` + people + `,"b":` + people + `}`, wantMessage: "one of --records a, --records b"},
	} {
		if _, _, err := c.read(t); err == nil || !strings.HasSuffix(err.Error(), c.wantMessage) {
			t.Errorf("%s: got %v, want %q", c.text, err, c.wantMessage)
		}
	}
	joined := readCase{text: strings.Repeat(`{"Records":`+people+"}\n", 2), key: "{#}"}
	if _, notes, err := joined.read(t); err != nil || !strings.Contains(notes, "--records Records") {
		t.Errorf("joined documents: notes %q, error %v", notes, err)
	}
	const order = `{"id":7,"items":` + people + `}`
	for key, wantNote := range map[string]bool{"{id}": false, "7{#}": true} {
		got, notes, err := readCase{text: order, key: key}.read(t)
		if !strings.HasSuffix(got, "="+order) || err != nil || strings.Contains(notes, "--records items") != wantNote {
			t.Errorf("%s: %s, notes %q, error %v", key, got, notes, err)
		}
	}
}
