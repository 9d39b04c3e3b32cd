package client

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"testing"
)

const (
	consistencyField = `,"consistency":["ab","cd"]`
	proofField       = `,"proof":"c2sp.org/tlog-proof@v1\nindex 1\n\n— a b\n"`
)

// receiptWith returns a receipt as a node writes it, with further fields at its end.
func receiptWith(fields string) string { return strings.TrimSuffix(receiptJSON, "}") + fields + "}\n" }

func TestProofsOfUsualReceiptAreCutOff(t *testing.T) {
	head, proof, ok := cutProof(receiptWith(consistencyField + proofField))
	head, hashes := cutConsistency(head)
	if !ok || head+"}" != receiptJSON || !strings.HasSuffix(proof, "\n\n— a b\n") || !slices.Equal(hashes, []wireHash{"ab", "cd"}) {
		t.Errorf("got %q, %q, %q, %v", head, hashes, proof, ok)
	}
}

func FuzzReceiptDecodesAsWithEncodingJSON(f *testing.F) {
	for _, field := range []string{"", ",", "}", `,"seq":"2"`, `,"PROOF":"a"`, `,"proof":null`, `,"proof":"\ud800"`, `,"proof":"\\n"`,
		`,"proof":"a\"`, `,"proof":"` + "\xff" + `"`, `,"proof":"` + "\n" + `"`, `,"proof":"a","size":2,"key":"b"`, `,"key":"a`,
		`,"consistency":[]`, `,"consistency":[""]`, `,"consistency":["a",null,"b"]`, `,"consistency":["\u0061"]`,
		`,"consistency":["a"],"b":["c"]`, `,"key":{"seq":3`, `,"answer":"YQ=="`} {
		f.Add(receiptWith(field))
		f.Add(receiptWith(field + proofField))
		f.Add(receiptWith(field + consistencyField + proofField))
		f.Add(receiptWith(consistencyField + proofField + field))
	}
	f.Add("{" + proofField + "}\n")
	f.Fuzz(func(t *testing.T, body string) {
		got, want := receiptResponse{writeProofs: &writeProofs{}}, receiptResponse{writeProofs: &writeProofs{}}
		gotErr, wantErr := got.decode([]byte(body)), json.Unmarshal([]byte(body), &want)
		if (gotErr == nil) != (wantErr == nil) || !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, %q, %v\nwant %+v, %q, %v", got.wireReceipt, got.Consistency, gotErr, want.wireReceipt, want.Consistency, wantErr)
		}
	})
}
