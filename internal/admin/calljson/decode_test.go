package calljson

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
)

func TestRepeatedFields(t *testing.T) {
	for fields, wantsError := range map[string]bool{
		`"op":"add","key":"a","amount":5,"amount":"5"`:               false,
		`"op":"add","key":"a","amount":5,"amount":"\u0035"`:          false,
		`"op":"delete","key":"a","key":"\u0061"`:                     false,
		`"op":"delete","key":"a","min":null,"MIN":null`:              false,
		`"op":"put","key":"a","json":[1, 2],"json":[1,2]`:            false,
		`"op":"put","key":"a","json":{"a":"\ud800","a":{"op":null}}`: false,
		`"op":"delete","key":"a","\u212aey":"b"`:                     true, // The Kelvin sign folds to k.
		`"op":"put","key":"a","value":"v","min":null,"min":1`:        true,
		`"op":"put","key":"a","json":null,"json":1`:                  true,
		`"op":"delete","key":"a","if_match":0,"if_match":null`:       true,
	} {
		_, err := ParseBatch("{" + fields + "}")
		if (err != nil) != wantsError || (wantsError && !strings.Contains(err.Error(), "duplicate field")) {
			t.Errorf("%s: got %v", fields, err)
		}
	}
}

func TestTransferMergedIntoReportIsRejected(t *testing.T) {
	if file, err := ParseTransfers(`{"dir":"lost","files":[],"key":"t/1","adds":[]}`); err == nil {
		t.Errorf("got %+v, want an error", file)
	}
}

// A name may recur in another object, and in the user's own data. Only a row's own adds make it a transfer.
func TestOrdinaryTransferFilesAreAccepted(t *testing.T) {
	const adds = `"adds":[{"key":"a","amount":-1},{"key":"b","amount":1}]`
	for _, text := range []string{
		`{"key":"t/1",` + adds + `,"data":{"key":1,"key":2,"adds":[]}}`,
		"{\r\n\t\"Key\": \"t/1\",\r\n\t" + adds + "\r\n}\r\n",
		`{"leaf_hash":"00","state":"lost","key":"other","transfer":{"key":"t/1",` + adds + `}}` + "\n" + `{"dir":"lost","files":[]}`,
	} {
		file, err := ParseTransfers(text)
		if err != nil {
			t.Errorf("%s: %v", text, err)
			continue
		}
		if len(file.Transfers) != 1 || file.Transfers[0].Key != "t/1" || len(file.Transfers[0].Adds) != 2 {
			t.Errorf("%s: got %+v", text, file)
		}
	}
}

// FuzzDecodeRequest checks that an accepted request has the meaning that package json gives it.
func FuzzDecodeRequest(f *testing.F) {
	for _, seed := range []string{`{}`, ` { "A" : "\\\"" , "n":-1,"list":[ {"b":true} ,null,{ }],"raw":{"]":["}\\"]} } `,
		`{"n":null,"bytes":"/w==","list":[],"raw":null}`, `{"a":"x","a":"x"}`, `{"list":[[]]}`, `{"n":1e2}`, `{} 1`, `7`, `{"a"`} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		var got, want struct {
			A     string          `json:"a"`
			N     *int64          `json:"n"`
			Bytes []byte          `json:"bytes"`
			Raw   json.RawMessage `json:"raw"`
			List  []struct {
				B bool `json:"b"`
			} `json:"list"`
		}
		if DecodeRequest(text, &got, 10) != nil {
			return
		}
		err := json.Unmarshal(text, &want)
		if len(want.List) == 0 {
			want.List = nil
		}
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, want %+v, %v", text, got, want, err)
		}
	})
}
