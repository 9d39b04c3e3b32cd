package main

import (
	"reflect"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/admin/calljson"
	"github.com/scribe-ledger/scribe/internal/server/request"
)

// opParsers returns every parser of a JSON operation, in the node and in scribe batch.
func opParsers() map[string]func(op string) (any, error) {
	command := func(before, after string) func(string) (any, error) {
		return func(op string) (any, error) { return calljson.ParseBatch(before + op + after) }
	}
	return map[string]func(string) (any, error){
		"command lines": command("", "\n"),
		"command list":  command("[", "]"),
		"command batch": command(`{"ops":[`, "]}"),
		"node batch": func(op string) (any, error) {
			return request.DecodeBatch([]byte(`{"ops":[`+op+`]}`), request.Limits{Key: 100, Value: 100, Ops: 1})
		},
		"node stream": func(op string) (any, error) {
			line := new(request.LineSplitter).Decode(nil, []byte(op))[0]
			return line, line.Rejected
		},
	}
}

func TestNullFields(t *testing.T) {
	const (
		ofPut   = " value value_b64 json content_type subject no_subject"
		ofAdd   = " amount min max"
		ofCheck = " start start_b64 end end_b64 prefix prefix_b64 unchanged_since"
		common  = " key_b64 if_match if_none_match"
	)
	cases := []struct {
		fields            string
		isBatchOnly       bool
		omitted, rejected string
	}{
		{`"op":"put","key":"a","value":"v"`, false, "value_b64 content_type no_subject" + common + ofAdd + ofCheck, "json subject if_unchanged_since prefx"},
		{`"op":"put","key":"a","json":{"min": null,  "<":1.50}`, false, "value" + ofAdd + ofCheck, "subject"},
		{`"op":"put","key":"a","json":null`, false, "value" + ofAdd + ofCheck, "subject"},
		{`"op":"delete","key":"a"`, false, common + ofPut + ofAdd + ofCheck, "if_unchanged_since"},
		{`"op":"delete","key":"a","if_match":7`, true, "if_unchanged_since", ""},
		{`"op":"delete","key":"a","if_match":null`, true, "if_unchanged_since", ""},
		{`"op":"add","key":"a","amount":-70`, true, common + ofPut + ofCheck, "min max MIN if_unchanged_since"},
		{`"op":"add","key":"a","amount":"-70","min":0`, true, ofPut + ofCheck, "amount min max"},
		{`"op":"check","key":"a","if_match":7`, true, "if_unchanged_since" + ofPut + ofAdd + ofCheck, ""},
		{`"op":"check","prefix":"a","unchanged_since":7`, true, "key if_unchanged_since" + common + ofPut + ofAdd, ""},
	}
	for name, parse := range opParsers() {
		for _, c := range cases {
			if c.isBatchOnly && name == "node stream" {
				continue
			}
			want, err := parse("{" + c.fields + "}")
			if err != nil {
				t.Fatalf("%s: %s: %v", name, c.fields, err)
			}
			for _, op := range withNulls(c.fields, c.omitted) {
				if got, err := parse(op); err != nil || !reflect.DeepEqual(got, want) {
					t.Errorf("%s: %s: got %+v, %v; want %+v", name, op, got, err, want)
				}
			}
			for _, op := range withNulls(c.fields, c.rejected) {
				if _, err := parse(op); err == nil {
					t.Errorf("%s: %s was accepted", name, op)
				}
			}
		}
	}
}

// withNulls returns operations with each named field as null, before and after fields, and with
// the nulls accumulated.
func withNulls(fields, names string) (ops []string) {
	accumulated := fields
	for name := range strings.FieldsSeq(names) {
		null := `"` + name + `" : null`
		accumulated += "," + null
		ops = append(ops, "{ "+null+" , "+fields+"}", "{"+fields+","+null+"}", "{"+accumulated+"}")
	}
	return ops
}
