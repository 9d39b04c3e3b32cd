package request

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/ledger/command"
)

// validChecks maps the fields of a check to its decoded form.
func validChecks() map[string]string {
	return map[string]string{
		`"key":"a","if_match":7`:                             `"a" "" false {1 false false [7]}`,
		`"key_b64":"/w==","if_none_match":"*"`:               `"\xff" "" false {2 true false []}`,
		`"key":"a","unchanged_since":0`:                      `"a" "" false {3 false false [1]}`,
		`"start":"a","end":"b","unchanged_since":12`:         `"a" "b" true {3 false false [13]}`,
		`"end_b64":"/w==","if_unchanged_since":0`:            `"" "\xff" true {3 false false [0]}`,
		`"start":"a","end":null,"unchanged_since":1`:         `"a" "" true {3 false false [2]}`,
		`"prefix":"a/","unchanged_since":1`:                  `"a/" "a0" true {3 false false [2]}`,
		`"prefix_b64":"/w==","unchanged_since":1`:            `"\xff" "" true {3 false false [2]}`,
		`"prefix":"","unchanged_since":18446744073709551615`: `"" "" true {3 false false [18446744073709551615]}`,
	}
}

func batchWithCheck(fields string) []byte {
	return []byte(`{"ops":[{"op":"delete","key":"x"},{"op":"check",` + fields + `},{"op":"delete","key":"y"}]}`)
}

func TestDecodeChecks(t *testing.T) {
	for fields, want := range validChecks() {
		b, err := DecodeBatch(batchWithCheck(fields), testLimits)
		if err != nil || len(b.Ops) != 2 || len(b.Checks) != 1 || b.IndexOfOp(0) != 0 || b.IndexOfCheck(0) != 1 || b.IndexOfOp(1) != 2 {
			t.Fatalf("%s: %+v, %v", fields, b, err)
		}
		if c := b.Checks[0]; fmt.Sprintf("%q %q %v %v", c.Key, c.End, c.IsRange, c.Condition) != want {
			t.Errorf("%s: %+v, want %s", fields, c, want)
		}
		if _, err := DecodeJSON(batchWithCheck(fields), testLimits); err == nil {
			t.Errorf("%s: DecodeJSON dropped the check", fields)
		}
	}
}

func TestInvalidChecks(t *testing.T) {
	for _, fields := range []string{
		`"key":"a"`, `"key":"a","if_match":null`, `"if_match":1`, `"unchanged_since":1`, `"key":"","if_match":1`,
		`"key":"a","if_match":1,"value":""`, `"key":"a","if_match":1,"if_none_match":"*"`,
		`"key":"a","unchanged_since":1,"if_unchanged_since":1`, `"key":"a","unchanged_since":-1`,
		`"key":"a","prefix":"a","unchanged_since":1`, `"prefix":"a","end":"b","unchanged_since":1`,
		`"start":"a","start_b64":"YQ==","unchanged_since":1`, `"start":"b","end":"a","unchanged_since":1`,
		`"prefix":"a","if_none_match":"*"`, `"unchanged_since":1,"end":"` + strings.Repeat("k", command.MaxBoundBytes+1) + `"`,
	} {
		_, err := DecodeBatch(batchWithCheck(fields), testLimits)
		if e, ok := errors.AsType[*Error](err); !ok || !e.HasOp || e.Op != 1 {
			t.Errorf("%.60s: %v", fields, err)
		}
	}
	if _, err := DecodeBatch([]byte(`{"ops":[{"op":"delete","key":"a","unchanged_since":1}]}`), testLimits); err == nil {
		t.Error("a delete ignores unchanged_since")
	}
	_, err := DecodeBatch(batchWithCheck(`"key":"a","if_match":7`), Limits{Key: 9, Ops: 1})
	if e, ok := errors.AsType[*Error](err); !ok || e.Kind != BatchTooLarge || e.Op != 1 {
		t.Errorf("a check beyond the limit: %v", err)
	}
	for _, line := range []string{`{"op":"check","key":"a","if_match":1}`, `{"op":"delete","key":"a","unchanged_since":1}`} {
		if _, err := decodeOp(&Scanner{b: []byte(line)}, new(string)); err == nil {
			t.Errorf("a stream accepts %s", line)
		}
	}
}

// FuzzDecodeBatch checks that the log accepts every check that the decoder accepts.
func FuzzDecodeBatch(f *testing.F) {
	for fields := range validChecks() {
		f.Add(batchWithCheck(fields))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		b, _ := DecodeBatch(body, testLimits)
		if err := (&command.Write{Checks: b.Checks}).ValidateChecks(); err != nil {
			t.Fatal(err)
		}
	})
}
