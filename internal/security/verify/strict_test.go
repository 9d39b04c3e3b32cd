package verify

import (
	"encoding/json"
	"errors"
	"io"
	"reflect"
	"strings"
	"testing"
)

const sampleLatest = ` {"key":"\u00e9\"\\","as_of":40,"found":true,"seq":0,"checkpoint":"a\nb","data":null,"segments":[
	{"entry":{"record":"AQ==","index":18446744073709551615,"proof":[]},"value":"","leaves":[{"ordinal":3,"proof":["a" , "b"]}]},{}]} `

func TestDecodeStrict(t *testing.T) {
	if err := decodeStrict([]byte(sampleLatest), new(wireLatest)); err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{
		``, `{`, `[]`, `{}{}`, `{},`, `{,}`, `{"seq"}`, `{"seq":}`, `{"seq" 1}`, `{"seq":1,}`, `{"seq":1 "as_of":1}`, `{seq:1}`,
		`{"other":1}`, `{"Seq":1}`, `{"seq":1,"seq":1}`, `{"seq":null,"s\u0065q":1}`, `{"segments":[{"entry":{"other":1}}]}`,
		`{"seq":-1}`, `{"seq":+1}`, `{"seq":01}`, `{"seq":1.0}`, `{"seq":1e0}`, `{"seq":"1"}`, `{"seq":18446744073709551616}`,
		`{"found":1}`, `{"found":truefalse}`, `{"found":nullnull}`, `{"key":1}`, `{"key":"a`, `{"key":"a\`, `{"key":"\x"}`,
		"{\"key\":\"0123456789\x1f0123456789\"}", "{\"key\":\"é\x000123456789\"}",
		"{\"key\":\"\n\"}", "{\"key\":\"\xff\"}", `{"segments":{}}`, `{"segments":[[]]}`, `{"segments":[{},]}`, `{"segments":[{}}`,
		`{"key":"\ud800"}`, `{"asof":1}`, `{"seq":-0}`,
		`{"consistency":"a"}`, `{"consistency":[["a"]]}`, `{"consistency":["a",1]}`, `{"consistency":[{"a":"b"}]}`,
	} {
		if err := decodeStrict([]byte(text), new(wireLatest)); err == nil {
			t.Errorf("%s is accepted", text)
		}
	}
}

// FuzzDecodeStrict checks that encoding/json reads every accepted document in the same way.
func FuzzDecodeStrict(f *testing.F) {
	f.Add([]byte(sampleLatest))
	f.Add([]byte(`{"tail":{"records":[null,"\ud83d\ude00"]},"found":false,"consistency":[]}`))
	for _, path := range []string{`[ "a" , "" ]`, `["a,b"]`, `[",",","]`, `["\u0061"]`, `["a\",\"b"]`, `["a",null]`, `null`} {
		f.Add([]byte(`{"consistency":` + path + "}"))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		var got, want wireLatest
		if decodeStrict(data, &got) != nil {
			return
		}
		if err := json.Unmarshal(data, &want); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, but encoding/json returns %+v, %v", got, want, err)
		}
	})
}

// A server must not make a client parse a document of any size.
func TestOversizedDocumentsAreRejected(t *testing.T) {
	oversized := make([]byte, MaxProofPageBytes+1)
	_, inclusionErr := ParseProof(oversized[:MaxProofBytes+1])
	_, consistencyErr := ParseConsistency(oversized[:MaxProofBytes+1], 1, 2)
	_, latestErr := CheckLatest(oversized, LatestClaim{}, false)
	for kind, err := range map[string]error{"inclusion": inclusionErr, "consistency": consistencyErr, "latest": latestErr} {
		if !errors.As(err, new(*ProofError)) || !strings.Contains(err.Error(), "bytes, want at most") {
			t.Errorf("%s: got %v", kind, err)
		}
	}
}

func TestArrayElementsAreLimitedPerDocument(t *testing.T) {
	const fourElements = `{"segments":[{"leaves":[]}],"consistency":["[,]"],"tail":{"records":["",""]}}`
	open := func() io.Reader { return strings.NewReader(fourElements) }
	if err := decodeDocument(open, len(fourElements), new(wireLatest), 4); err != nil {
		t.Errorf("at the limit: %v", err)
	}
	if err := decodeDocument(open, len(fourElements), new(wireLatest), 3); err == nil || !strings.Contains(err.Error(), "array elements") {
		t.Errorf("above the limit: got %v", err)
	}
}

func TestDecodeExactRejectsOnlyTheLiteralNull(t *testing.T) {
	for text, isValid := range map[string]bool{`{"key":"null"}`: true, `{"key":null}`: false, `{"consistency":[null]}`: false, `null`: false} {
		if err := decodeExact(text, new(wireLatest)); (err == nil) != isValid {
			t.Errorf("%s: got %v", text, err)
		}
	}
}
