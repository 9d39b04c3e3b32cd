package calljson

import (
	"fmt"
	"reflect"
	"testing"

	"github.com/scribe-ledger/scribe/client"
)

func TestParseBatch(t *testing.T) {
	const put, del = `{"op":"put","key_b64":"/w==","value":"v","if_none_match":"*"}`, `{"op":"delete","key":"k","if_match":0}`
	want := []client.BatchOp{{Op: client.OpPut, Key: "\xff", Value: []byte("v"), If: client.IfAbsent()},
		{Op: client.OpDelete, Key: "k", If: client.IfSeq(0)}}
	for _, form := range []string{"%s\n\n%s\n", " [%s,%s]", `{ "ops": [%s,%s] }`} {
		if got, err := ParseBatch(fmt.Sprintf(form, put, del)); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q: %v, %v", form, got, err)
		}
	}
	for _, text := range []string{"", "[]", "[" + put, "[" + put + "]" + del, put + "}", put + del[:9], `{"op":"put","key":"k"}`,
		`{"op":"delete","key":"k","ifmatch":1}`, `{"op":"put","key":"k","value":{}}`, "{\"op\":\"delete\",\"key\":\"\xff\"}"} {
		if got, err := ParseBatch(text); err == nil {
			t.Errorf("%q was accepted as %v", text, got)
		}
	}
}

func TestParseChecks(t *testing.T) {
	for fields, want := range map[string]client.BatchOp{
		`"key":"a","if_match":7`:                           client.CheckKey("a", client.IfSeq(7)),
		`"key":"a","unchanged_since":7`:                    client.CheckKey("a", client.IfUnchangedSince(8)),
		`"prefix":"","if_unchanged_since":0`:               client.CheckPrefix("", 0),
		`"start":"a","end_b64":"/w==","unchanged_since":7`: client.CheckRange("a", "\xff", 8),
	} {
		if got, err := ParseBatch(`{"op":"check",` + fields + `}`); err != nil || !reflect.DeepEqual(got[0], want) {
			t.Errorf("%s: %v, %v", fields, got, err)
		}
	}
	for _, fields := range []string{`"check","key":"a"`, `"check","unchanged_since":1`, `"check","prefix":"a","if_match":1`,
		`"check","key":"a","prefix":"a","unchanged_since":1`, `"check","key":"a","if_match":1,"unchanged_since":1`,
		`"check","key":"a","if_match":1,"value":""`, `"delete","key":"a","unchanged_since":1`, `"check","key":"a","unchanged_since":null`} {
		if got, err := ParseBatch(`{"op":` + fields + `}`); err == nil {
			t.Errorf("%s was accepted as %v", fields, got)
		}
	}
}
