package request

import (
	"testing"
)

func decodeLine(line string) StreamOp { return new(LineSplitter).Decode(nil, []byte(line))[0] }

func TestJSONValueIsStoredByteForByte(t *testing.T) {
	for _, value := range []string{
		`{"b": 10.50,  "a":9007199254740993, "a":1e2}`, `["}\"\\", "\u00fc<ü"]`, `"a, b"`, `-0.0`, `null`, `{}`,
	} {
		op := decodeLine(`{"op":"put","json": ` + value + ` ,"key":"\u0061"}`)
		if op.Rejected != nil || string(op.Value) != value || op.ContentType != "application/json" || string(op.Key) != "a" {
			t.Errorf("%s: got %q of type %q, %v", value, op.Value, op.ContentType, op.Rejected)
		}
	}
	if op := decodeLine(`{"op":"put","key":"a","content_type":"x/y","json":1}`); op.Rejected != nil || op.ContentType != "x/y" {
		t.Errorf("content type %q, %v", op.ContentType, op.Rejected)
	}
	for _, fields := range []string{
		`"json":`, `"json":{a:1}`, `"json":01`, `"json":[1}`, `"json":"` + "\xff" + `"`, `"json":"a`, `"json":{}{}`,
		`"json":1,"value":"1"`, `"json":1,"json":1`,
	} {
		if decodeLine(`{"op":"put","key":"a",`+fields+`}`).Rejected == nil {
			t.Errorf("%s was accepted", fields)
		}
	}
	if decodeLine(`{"op":"delete","key":"a","json":1}`).Rejected == nil {
		t.Error("a delete with a value was accepted")
	}
}

func TestNullConditionIsAbsent(t *testing.T) {
	for _, fields := range []string{`"if_match":null`, `"if_none_match":null`, `"if_match":null,"if_none_match":null`} {
		if op := decodeLine(`{"op":"put","key":"a","value":"",` + fields + `}`); op.Rejected != nil || len(op.Conditions) > 0 {
			t.Errorf("%s: %+v", fields, op)
		}
	}
	op := decodeLine(`{"op":"put","key":"a","value":"","if_match":null,"if_none_match":"*"}`)
	if op.Rejected != nil || len(op.Conditions) != 1 {
		t.Errorf("conditions %v, %v", op.Conditions, op.Rejected)
	}
}
