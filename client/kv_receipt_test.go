package client

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
)

// provenReceiptJSON returns a receipt as a node writes it, with further fields at its end.
func provenReceiptJSON(more string) string {
	return strings.TrimSuffix(receiptJSON, "}") +
		`,"principal":"ann","consistency":["ab","cd"],"proof":"c2sp.org/tlog-proof@v1\nindex 1\n\n— a \"b\"\\\/\n"` + more + "}\n"
}

func TestOnlyUsualReceiptIsScanned(t *testing.T) {
	padding := func(total int) string { return strings.Repeat(" ", total-len(provenReceiptJSON(""))) }
	for more, want := range map[string]bool{
		"": true, padding(maxScannedReceiptBytes): true, padding(maxScannedReceiptBytes + 1): false, `,"answer":"YQ=="`: false,
	} {
		if _, _, got := scanReceipt([]byte(provenReceiptJSON(more))); got != want {
			t.Errorf("with %d more bytes, the receipt is scanned: %v, want %v", len(more), got, want)
		}
	}
}

func FuzzReceiptDecodesAsWithEncodingJSON(f *testing.F) {
	for _, more := range []string{"", ",", "}", `,"seq":2`, `,"SEQ":2`, `,"s\u0065q":2`, `,"seq":null`, `,"seq":"2"`, `,"seq":2.0`,
		`,"seq":-0`, `,"size":1e2`, `,"size":18446744073709551616`, `,"time":1`, `,"proof":null`, `,"proof":"\ud800"`,
		`,"proof":"` + "\xff" + `"`, `,"proof":"` + "\n" + `"`, `,"proof":"\b\f\r\t"`, `,"consistency":[]`, `,"consistency":[null]`,
		`,"consistency":{}`, `,"consistency":[["a"]]`, `,"key":{"seq":[3]}`, `,"answer":"YQ=="`, `,"encrypted":true`} {
		f.Add(provenReceiptJSON(more))
	}
	for _, body := range []string{"", "null", "[]", " {} ", `"a"`, "{}{}"} {
		f.Add(body)
	}
	f.Fuzz(func(t *testing.T, body string) {
		got, want := receiptResponse{writeProofs: &writeProofs{}}, receiptResponse{writeProofs: &writeProofs{}}
		gotErr, wantErr := got.decode([]byte(body)), json.Unmarshal([]byte(body), &want)
		if (gotErr == nil) != (wantErr == nil) || !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, %q, %v\nwant %+v, %q, %v", got.wireReceipt, got.Consistency, gotErr, want.wireReceipt, want.Consistency, wantErr)
		}
	})
}
