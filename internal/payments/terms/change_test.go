package terms

import (
	"strings"
	"testing"
)

func TestParseChange(t *testing.T) {
	before, _ := Parse(";min=-5;max=9;state=frozen")
	for body, want := range map[string]string{
		`{"min":-7}`:                       ";min=-7;max=9;state=frozen",
		`{"min":"-07","max":null}`:         ";min=-7;max=9;state=frozen",
		`{"min":"rules","max":"none"}`:     ";max=none;state=frozen",
		`{"state":"open"}`:                 ";min=-5;max=9",
		`{"state":"closed","reopen":null}`: ";min=-5;max=9;state=closed",
	} {
		change, err := ParseChange([]byte(body))
		if got, _ := change.Apply(before); err != nil || got.String() != want {
			t.Errorf("%s: got %q, %v; want %q", body, got, err, want)
		}
	}

	for body, want := range map[string]string{
		`{}`:                  "neither",
		`{"reopen":true}`:     "neither",
		`{"minimum":0}`:       "only the fields",
		`{"min":0,"min":1}`:   "only the fields",
		`{"min":""}`:          "only the fields",
		`{"min":-12.50}`:      "smallest unit",
		`{"min":2,"max":1}`:   "exceeds",
		`{"state":"FROZEN"}`:  `"frozen"`,
		`{"state":"frozen"}x`: "JSON object",
	} {
		if _, err := ParseChange([]byte(body)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got the error %v, want %q", body, err, want)
		}
	}
}
