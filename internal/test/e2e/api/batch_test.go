package api

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

func TestBatchJSON(t *testing.T) {
	s := e2e.Start(t, e2e.Options{})
	s.Put("gone", "x")
	var r e2e.BatchReceipt
	s.Batch(`{"ops":[
		{"op":"put","key":"a","value":"1","content_type":"text/plain"},
		{"op":"put","key_b64":"/w==","value_b64":"/v8="},
		{"op":"put","key":"a","value":"two \u00e9 \ud83d\ude00\n","if_unchanged_since":1},
		{"op":"delete","key":"gone","if_match":0},
		{"op":"put","key":"bare","value":""}
	]}`).WantStatus(201).WantHeader("Content-Type", "application/json").Decode(&r)
	if r.FirstSeq != 1 || r.Count != 5 {
		t.Fatalf("receipt %+v", r)
	}
	// Conditions see the state before the batch. Both versions of a key are kept, in order.
	s.Get("/v1/kv/a").WantStatus(200).WantBody("two é 😀\n").WantHeader("Etag", `"3"`)
	s.Get("/v1/kv/a?seq=1").WantStatus(200).WantBody("1").WantHeader("Content-Type", "text/plain")
	sendTarget(s, "GET", "/v1/kv/%ff", "").WantStatus(200).WantBody("\xfe\xff")
	s.Get("/v1/kv/gone").WantHeader("X-Scribe-Seq", "4").WantProblem(404, "key_not_found")
	entries := s.Replay()
	for _, e := range entries[1:] {
		if e.Time != r.Time {
			t.Errorf("entry %d of the batch has time %s, the receipt %s", e.Seq, e.Time, r.Time)
		}
	}
}

// TestBatchIsAtomic checks that one failing op fails the batch and is identified in the response.
func TestBatchIsAtomic(t *testing.T) {
	s := e2e.Start(t, e2e.Options{})
	s.Put("k", "0")
	for _, c := range []struct {
		last   string
		status int
		code   string
	}{
		{`{"op":"delete","key":"absent"}`, 404, "key_not_found"},
		{`{"op":"put","key":"k","value":"x","if_match":5}`, 412, "precondition_failed"},
		{`{"op":"put","key":"k","value":"x","if_none_match":"*"}`, 412, "precondition_failed"},
		{`{"op":"delete","key":"first"}`, 404, "key_not_found"}, // not live before the batch
		{`{"op":"put","key":"","value":"x"}`, 400, "key_empty"},
		{`{"op":"put","key":"` + strings.Repeat("k", 4097) + `","value":"x"}`, 400, "key_too_long"},
	} {
		a := s.Batch(`{"ops":[{"op":"put","key":"first","value":"x"},` + c.last + `]}`)
		p := a.WantProblem(c.status, c.code)
		if p.OpIndex == nil || *p.OpIndex != 1 || !strings.Contains(p.Detail, "1") {
			t.Errorf("%s: op_index is missing or wrong in %s", c.last, a.Body)
		}
		if c.status == 412 {
			a.WantHeader("Etag", `"0"`)
		}
	}
	for _, body := range []string{
		"", "{}", "[]", "null", `{"ops":null}`, `{"ops":[]}`, `{"ops":{}}`, `{"ops":[{}]}`, `{"ops":[1]}`,
		`{"ops":[{"op":"put","key":"k","value":"v"}]`, `{"ops":[{"op":"put","key":"k","value":"v"}]} x`,
		`{"ops":[{"op":"get","key":"k"}]}`, `{"ops":[{"op":"put","value":"v"}]}`, `{"ops":[{"key":"k","value":"v"}]}`,
		`{"ops":[{"op":"put","key":"k","key_b64":"aw==","value":"v"}]}`, `{"ops":[{"op":"put","key":"k","value_b64":"?"}]}`,
		`{"ops":[{"op":"put","key":"k","value":"v","if_match":"7"}]}`, `{"ops":[{"op":"put","key":"k","value":"v","if_match":-1}]}`,
		`{"ops":[{"op":"put","key":"k","value":"v","if_none_match":3}]}`, `{"ops":[{"op":"delete","key":"k","value":"v"}]}`,
		"{\"ops\":[{\"op\":\"put\",\"key\":\"\xff\",\"value\":\"v\"}]}",
		`{"ops":[{"op":"put","key":"k","value":"v","content_type":"` + strings.Repeat("x", 256) + `"}]}`,
	} {
		s.Batch(body).WantProblem(400, "bad_request")
	}
	s.Do("POST", "/v1/batch", []byte(`{"ops":[{"op":"put","key":"k","value":"v"}]}`)).WantProblem(415, "unsupported_media_type")
	s.Batch("x", "Content-Type", "text/plain").WantProblem(415, "unsupported_media_type")
	if st := s.Status(); st.TreeSize != 1 {
		t.Fatalf("%d entries after batches that all failed", st.TreeSize)
	}
}

// appendOp appends one op in the binary batch format.
func appendOp(b []byte, op byte, key, value string) []byte {
	b = binary.AppendUvarint(append(b, op), uint64(len(key)))
	b = binary.AppendUvarint(append(b, key...), uint64(len(value)))
	return append(b, value...)
}

func TestBatchBinary(t *testing.T) {
	s := e2e.Start(t, e2e.Options{})
	typed := []string{"Content-Type", "application/x-scribe-batch"}
	body := appendOp(nil, 1, "a", "1")
	body = appendOp(body, 1, "a\x00\xff", strings.Repeat("v", 300))
	var r e2e.BatchReceipt
	s.Do("POST", "/v1/batch", body, typed...).WantStatus(201).Decode(&r)
	if r.FirstSeq != 0 || r.Count != 2 {
		t.Fatalf("receipt %+v", r)
	}
	s.Do("POST", "/v1/batch", appendOp(nil, 2, "a", ""), typed...).WantStatus(201)
	s.Get("/v1/kv/a").WantHeader("X-Scribe-Seq", "2").WantProblem(404, "key_not_found")
	sendTarget(s, "GET", "/v1/kv/a%00%ff", "").WantStatus(200).WantBody(strings.Repeat("v", 300))
	whole := appendOp(appendOp(nil, 1, "x", "y"), 1, "z", "value")
	for n := range whole {
		if n == len(appendOp(nil, 1, "x", "y")) {
			continue // a batch of one
		}
		s.Do("POST", "/v1/batch", whole[:n], typed...).WantProblem(400, "bad_request")
	}
	s.Do("POST", "/v1/batch", appendOp(nil, 9, "x", ""), typed...).WantProblem(400, "bad_request")
	s.Do("POST", "/v1/batch", appendOp(nil, 2, "x", "value"), typed...).WantProblem(400, "bad_request")
	s.Do("POST", "/v1/batch", appendOp(nil, 1, "", "value"), typed...).WantProblem(400, "key_empty")
	s.Do("POST", "/v1/batch", append([]byte{1}, strings.Repeat("\xff", 11)...), typed...).WantProblem(400, "bad_request")
	huge := binary.AppendUvarint([]byte{1, 1, 'k'}, 1<<62)
	if a := s.Do("POST", "/v1/batch", huge, typed...); a.Status != 400 && a.Status != 413 {
		t.Errorf("a value of 2^62 bytes: status %d", a.Status)
	}
	s.Replay()
}

// TestBatchLimits checks that 10,000 ops and 64 MiB are accepted, and one more of either is not.
func TestBatchLimits(t *testing.T) {
	s := e2e.Start(t, e2e.Options{})
	typed := []string{"Content-Type", "application/x-scribe-batch"}
	var body []byte
	for i := range 10_000 {
		body = appendOp(body, 1, fmt.Sprintf("k%05d", i), "v")
	}
	var r e2e.BatchReceipt
	s.Do("POST", "/v1/batch", body, typed...).WantStatus(201).Decode(&r)
	if r.Count != 10_000 {
		t.Fatalf("receipt %+v", r)
	}
	s.Do("POST", "/v1/batch", appendOp(body, 1, "more", "v"), typed...).WantProblem(413, "batch_too_large")
	half := strings.Repeat("x", 32<<20-16)
	full := appendOp(appendOp(nil, 1, "a", half), 1, "b", half)
	full = appendOp(full, 1, "c", strings.Repeat("y", 64<<20-len(full)-4))
	if len(full) != 64<<20 {
		t.Fatalf("the body has %d bytes", len(full))
	}
	s.Do("POST", "/v1/batch", full, typed...).WantStatus(201)
	over := append(full, make([]byte, 64<<20+1-len(full))...)
	s.Do("POST", "/v1/batch", over, typed...).WantProblem(413, "batch_too_large")
	s.Get("/v1/kv/b").WantStatus(200).WantBody(half)
	s.Do("POST", "/v1/batch", appendOp(nil, 1, "k", strings.Repeat("x", 32<<20+1)), typed...).WantProblem(413, "value_too_large")
}
