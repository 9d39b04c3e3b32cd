package request

import (
	"bytes"
	"encoding/json"
	"slices"
	"testing"
)

// FuzzDecodeKeyList checks that encoding/json reads the same keys from every accepted body.
func FuzzDecodeKeyList(f *testing.F) {
	for _, body := range []string{`{"keys":["a","\u00e4\n"]}`, `{"keys_b64":["/w=="],"keys":null}`, `{"keys":[]}`, `{"keys":[""]}`, `{}`} {
		f.Add([]byte(body))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		got, err := DecodeKeyList(bytes.Clone(body))
		if err != nil {
			return
		}
		var w struct {
			Text []string `json:"keys"`
			Keys [][]byte `json:"keys_b64"`
		}
		err = json.Unmarshal(body, &w)
		for _, key := range w.Text {
			w.Keys = append(w.Keys, []byte(key))
		}
		if err != nil || !slices.EqualFunc(got, w.Keys, bytes.Equal) {
			t.Errorf("got %q, but encoding/json reads %q, %v", got, w.Keys, err)
		}
	})
}
