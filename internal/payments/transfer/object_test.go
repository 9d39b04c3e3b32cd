package transfer

import (
	"bytes"
	"encoding/json"
	"maps"
	"reflect"
	"testing"
)

// FuzzDecodeObject compares decodeObject with package json, which accepts the same objects up to its depth.
func FuzzDecodeObject(f *testing.F) {
	for _, seed := range []string{
		`{}`, ` { "a" : 1 , "b" : [ {"c":"}"} ] } `, `{"a":1,"a":null}`, `{"\u0061":true,"\ud800":-1.5e3}`, `{"a":{"b":1,"b":2}}`,
		`{"a":"b\"c","é":"\\"}`, "{\"a\":\"\t\"}", `{"a":"b}`,
		``, `null`, `[]`, `{`, `{,}`, `{"a"}`, `{"a":}`, `{"a":1,}`, `{"a":1 "b":2}`, `{null:1}`, `{"a":01}`, `{"a":1}}`, `{"a":truex}`,
	} {
		f.Add([]byte(seed))
	}

	f.Fuzz(func(t *testing.T, text []byte) {
		if len(text) > 10_000 {
			t.Skip("it may be too deep for package json")
		}
		var want object
		isObject := json.Unmarshal(text, &want) == nil && want != nil
		maps.DeleteFunc(want, func(_ string, value json.RawMessage) bool { return string(value) == "null" })

		got, err := decodeObject(text)
		isSame := maps.EqualFunc(got, want, func(a, b json.RawMessage) bool { return bytes.Equal(a, b) })
		if (err == nil) != isObject || (isObject && !isSame) {
			t.Errorf("%q: got %q and %v, want %q", text, got, err, want)
		}
	})
}

// FuzzDecodeObjects compares decodeObjects with decodeObject for each element that package json finds.
func FuzzDecodeObjects(f *testing.F) {
	for _, seed := range []string{`[]`, `[ ]`, `[{}]`, `[ {"a":"]"} , {"b":[{}]} ]`, `[1,null,"{",[{}],{"a":true}]`, `{}`, `"["`, `7`} {
		f.Add([]byte(seed))
	}

	f.Fuzz(func(t *testing.T, text []byte) {
		if !json.Valid(text) {
			return
		}
		var elements []json.RawMessage
		wantArray := json.Unmarshal(text, &elements) == nil && elements != nil
		var want []object
		for _, element := range elements {
			fields, _ := decodeObject(element)
			want = append(want, fields)
		}

		if got, isArray := decodeObjects(text); isArray != wantArray || !reflect.DeepEqual(got, want) {
			t.Errorf("%q: got %q and %t, want %q", text, got, isArray, want)
		}
	})
}
