package request

import (
	"bytes"
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/tlog"
)

// checkAllocated runs f on a copy of input and checks that it allocates at most len(input) plus 1.2
// MiB. Other goroutines' allocations are included, so it makes up to three attempts.
func checkAllocated(t *testing.T, input []byte, f func(input []byte)) {
	t.Helper()
	most := uint64(len(input)) + 12<<20/10
	var got uint64
	for range 3 {
		own := bytes.Clone(input)
		if got = testkit.Allocated(func() { f(own) }); got <= most || raceDetector {
			return
		}
	}
	t.Fatalf("%d bytes of input took %d bytes of memory", len(input), got)
}

func FuzzDecodeBatchBinary(f *testing.F) {
	f.Add([]byte(binaryPut("key", "value") + binaryDelete("key")))
	f.Add([]byte("\x04\x01k\x01v\x03ann"))
	f.Add([]byte("\x01\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01a\x00"))
	f.Add([]byte("\x01\x81\x00a\x00"))
	f.Fuzz(func(t *testing.T, body []byte) {
		limits := Limits{Key: 4096, Value: 1 << 20, Ops: command.MaxBatchOps}
		var ops []command.Op
		var err error
		checkAllocated(t, body, func(b []byte) { ops, err = DecodeBinary(b, limits) })
		if err != nil {
			return
		}
		// The encoding is canonical, so re-encoding must reproduce the input.
		var again []byte
		for i := range ops {
			again = appendBatchBinary(again, &ops[i])
		}
		if !bytes.Equal(again, body) {
			t.Fatalf("%q reads as %q", body, again)
		}
	})
}

func FuzzDecodeBatchJSON(f *testing.F) {
	f.Add([]byte(`{"ops":[{"op":"put","key":"a","value":"b","if_match":7},{"op":"delete","key":"c"}]}`))
	f.Add([]byte(`{"ops":[{"op":"put","key_b64":"/w==","value_b64":"","content_type":"t","if_none_match":"*"}]}`))
	f.Add([]byte(`{"ops":[{"op":"put","key":"\ud83d\ude00\u0000","value":"\"\\\/\b\f\n\r\t"}]}`))
	f.Add([]byte(`{"ops":[{"op":"put","key":"\ud83d","value":null}]} `))
	f.Add([]byte(`{"ops":[{"op":"put","json": {"a":["}\"",1.50]} ,"key":"\u0061"},{"op":"put","key":"b","json":null}]}`))
	f.Add([]byte(`{"ops":[{"op":"put","key":"a","value":"b","subject":"Zo\u00eb"}]}`))
	f.Add([]byte(`{"ops":[{"op":"delete","key":"a","json":null,"min":null,"prefix":null}]}`))
	type wireOp struct {
		Op          string          `json:"op"`
		Key         *string         `json:"key"`
		KeyB64      []byte          `json:"key_b64"`
		Value       *string         `json:"value"`
		ValueB64    []byte          `json:"value_b64"`
		ContentType string          `json:"content_type"`
		JSON        json.RawMessage `json:"json"`
		Subject     string          `json:"subject"`
		IfMatch     *uint64         `json:"if_match"`
		IfNoneMatch *string         `json:"if_none_match"`

		// These fields of other kinds of operation can only be null.
		Amount, Min, Max, Start, End, Prefix *struct{}
		StartB64                             *struct{} `json:"start_b64"`
		EndB64                               *struct{} `json:"end_b64"`
		PrefixB64                            *struct{} `json:"prefix_b64"`
		UnchangedSince                       *struct{} `json:"unchanged_since"`
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		var ops []command.Op
		var err error
		limits := Limits{Key: 4096, Value: 1 << 20, Ops: command.MaxBatchOps}
		checkAllocated(t, body, func(b []byte) { ops, err = DecodeJSON(b, limits) })
		if err != nil {
			return
		}
		// Accepted input must decode to the same operations with the more lenient encoding/json.
		var want struct {
			Ops []wireOp `json:"ops"`
		}
		d := json.NewDecoder(bytes.NewReader(body))
		d.DisallowUnknownFields()
		if err := d.Decode(&want); err != nil || len(want.Ops) != len(ops) {
			t.Fatalf("%q: %d ops, encoding/json: %d, %v", body, len(ops), len(want.Ops), err)
		}
		for i, op := range ops {
			w := want.Ops[i]
			key, value := w.KeyB64, w.ValueB64
			if w.Key != nil {
				key = []byte(*w.Key)
			}
			if w.Value != nil {
				value = []byte(*w.Value)
			}
			if w.JSON != nil && w.Op == "put" {
				value, w.ContentType = w.JSON, op.ContentType
			}
			conditions := 0
			if w.IfMatch != nil {
				conditions++
			}
			if w.IfNoneMatch != nil {
				conditions++
			}
			if !bytes.Equal(op.Key, key) || !bytes.Equal(op.Value, value) || op.Op.String() != w.Op ||
				op.ContentType != w.ContentType || op.Subject != w.Subject || len(op.Conditions) != conditions {
				t.Fatalf("%q: op %d is %+v, encoding/json has %+v", body, i, op, w)
			}
			if op.Op != tlog.OpPut && op.Op != tlog.OpDelete || len(op.Key) == 0 {
				t.Fatalf("op %d is %+v", i, op)
			}
		}
	})
}

// TestBatchMemory checks the allocation bound on the densest possible batches.
func TestBatchMemory(t *testing.T) {
	bin := []byte(strings.Repeat(binaryPut("k", ""), command.MaxBatchOps+1))
	checkAllocated(t, bin, func(b []byte) { _, _ = DecodeBinary(b, testLimits) })
	op := `{"op":"put","key_b64":"aw==","value":"","content_type":"t","if_match":1,"if_none_match":"*"},`
	text := []byte(`{"ops":[` + strings.Repeat(op, command.MaxBatchOps+1))
	checkAllocated(t, text, func(b []byte) { _, _ = DecodeJSON(b, testLimits) })
	braces := []byte(`{"ops":[` + strings.Repeat("{", 1<<20))
	checkAllocated(t, braces, func(b []byte) { _, _ = DecodeJSON(b, testLimits) })
}

// FuzzCutters checks that the result does not depend on how the body is divided into reads.
func FuzzCutters(f *testing.F) {
	f.Add([]byte(`{"op":"put","key":"a\n","value":"v","if_match":1}`+"\n\n{\n"+`{"op":"put","key":"b","value":"v"}`), uint8(2))
	f.Add([]byte("\x01\x01a\x80\x01"+strings.Repeat("v", 128)+"\x02\x01a\x00\x01\x81\x00"), uint8(0))
	f.Add([]byte("\x04\x01k\x01v\x03ann\x04\x01k\x00\x00\x04\x01k\x00\x02a"), uint8(0))
	f.Fuzz(func(t *testing.T, body []byte, step uint8) {
		read := func(c Splitter, step int) (ops []StreamOp, malformed bool) {
			var buf []byte
			for rest := body; len(rest) > 0 && !malformed; {
				more := min(step, len(rest))
				buf, rest = append(buf, rest[:more]...), rest[more:]
				n, most, err := c.CompletePrefix(buf, len(rest) == 0)
				found := c.Decode(nil, bytes.Clone(buf[:n]))
				if len(found) > most {
					t.Fatalf("%d operations, of at most %d", len(found), most)
				}
				ops, buf, malformed = append(ops, found...), buf[n:], err != nil
			}
			return ops, malformed
		}
		for _, c := range []Splitter{&LineSplitter{}, BinarySplitter{}} {
			want, bad := read(c, len(body))
			if got, malformed := read(c, int(step)+1); malformed != bad || !reflect.DeepEqual(got, want) {
				t.Fatalf("%T: %+v in chunks, but %+v in one read", c, got, want)
			}
		}
	})
}
