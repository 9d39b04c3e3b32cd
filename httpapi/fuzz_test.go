package httpapi

import (
	"bytes"
	"encoding/json"
	"net/http/httptest"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// checkAllocated runs f on a copy of input and checks that it allocates no more than the size of
// input plus 1 MiB. Allocations by other goroutines are also counted, so a run over the limit is
// retried twice.
func checkAllocated(t *testing.T, input []byte, f func(input []byte)) {
	t.Helper()
	most := uint64(len(input)) + 1<<20
	var got uint64
	for range 3 {
		own := bytes.Clone(input)
		if got = testkit.Allocated(func() { f(own) }); got <= most || raceDetector {
			return
		}
	}
	t.Fatalf("%d bytes of input took %d bytes of memory", len(input), got)
}

func FuzzDecodeChange(f *testing.F) {
	f.Add([]byte(`{"node_id":4,"raft_addr":"h:1","http_addr":"h:2","learner":true}`), true)
	f.Add([]byte(` {"node_id" : 18446744073709551615 } `), false)
	f.Add([]byte(`{"node_id":4,"node_id":5}`), false)
	f.Add([]byte(`{"node_id":4,"force":true}`), false)
	f.Add([]byte(`{"raft_addr":"\ud83d\ude00","learner":false}`), true)
	f.Add([]byte(`{"node_id":4,"raft_addr":"h:1","instance":"00ff00ff00ff00ff"}`), true)
	f.Add([]byte(`{"node_id":4,"instance":"0"}`), true)
	f.Fuzz(func(t *testing.T, body []byte, join bool) {
		var got changeRequest
		var err error
		what := changeLeave
		if join {
			what = changeJoin
		}
		checkAllocated(t, body, func(b []byte) { got, err = decodeChange(bytes.Clone(b), what) })
		if err != nil {
			return
		}
		// encoding/json is more permissive, but must agree on input that both accept.
		var want struct {
			NodeID   uint64 `json:"node_id"`
			RaftAddr string `json:"raft_addr"`
			HTTPAddr string `json:"http_addr"`
			Learner  bool   `json:"learner"`
			Instance string `json:"instance"`
			Force    bool   `json:"force"`
			Split    bool   `json:"accept_split_brain"`
		}
		d := json.NewDecoder(bytes.NewReader(body))
		d.DisallowUnknownFields()
		err = d.Decode(&want)
		asked := nodeapi.JoinRequest{NodeID: want.NodeID, RaftAddr: want.RaftAddr, HTTPAddr: want.HTTPAddr, Learner: want.Learner}
		if want.Instance != "" {
			asked.Instance, _ = strconv.ParseUint(want.Instance, 16, 64)
		}
		if err != nil || got != (changeRequest{asked, want.Force, want.Split}) ||
			!join && got.JoinRequest != (nodeapi.JoinRequest{NodeID: got.NodeID}) {
			t.Fatalf("%q: %+v, encoding/json: %+v, %v", body, got, want, err)
		}
	})
}

func FuzzDecodeKey(f *testing.F) {
	for raw := range oddKeys {
		f.Add(raw)
	}
	for _, raw := range []string{"%", "%2", "%zz", "", strings.Repeat("%00", 5000)} {
		f.Add(raw)
	}
	f.Fuzz(func(t *testing.T, raw string) {
		var key []byte
		var err error
		checkAllocated(t, []byte(raw), func([]byte) { key, err = decodeKey(nil, raw, 4096) })
		// url.PathUnescape is the oracle for valid percent-encoding.
		want, oracle := url.PathUnescape(raw)
		if oracle != nil || want == "" || len(want) > 4096 {
			if err == nil {
				t.Fatalf("%q passes as %q", raw, key)
			}
			return
		}
		if err != nil || string(key) != want {
			t.Fatalf("%q is %q, %v; want %q", raw, key, err, want)
		}
		back, err := decodeKey(nil, string(appendEscapedKey(nil, key)), 4096)
		if err != nil || !bytes.Equal(back, key) {
			t.Fatalf("%q escapes to %q", key, back)
		}
	})
}

func FuzzDecodeCursor(f *testing.F) {
	for _, k := range []cursor{{last: []byte("a")}, {reverse: true, pinned: 1 << 60, bounds: 7, last: []byte("\x00\xff")},
		{clamped: true, last: []byte("b")}} {
		f.Add(k.encode())
	}
	f.Add("")
	f.Add("AQAA")
	f.Fuzz(func(t *testing.T, text string) {
		var k cursor
		var err error
		checkAllocated(t, []byte(text), func([]byte) { k, err = decodeCursor(text) })
		if err == nil && k.encode() != text {
			t.Fatalf("%q reads as %+v, which is %q", text, k, k.encode())
		}
	})
}

func FuzzParseQuery(f *testing.F) {
	for _, raw := range []string{"", "a=b&c=d", "prefix=%ff&limit=3", "as_of_time=2026-11-22T10:00:00.5+02:00", "a=%",
		"seq=18446744073709551616", "&&=&", "consistency=stale&max_staleness=5s", "limit=99999999999999999999"} {
		f.Add(raw)
	}
	f.Fuzz(func(t *testing.T, raw string) {
		var q query
		var err error
		checkAllocated(t, []byte(raw), func([]byte) { q, err = parseQuery(raw) })
		if err != nil {
			return
		}
		for _, p := range q.params {
			if value, ok, err := q.get(p.name); err == nil && (!ok || value != p.value) {
				t.Fatalf("%q: %s is %q, then %q", raw, p.name, p.value, value)
			}
		}
		// The oracle differs by design: it treats "+" as a space and ";" as an error.
		if oracle, err := url.ParseQuery(strings.ReplaceAll(raw, "+", "%2B")); err == nil {
			for _, p := range q.params {
				if oracle.Get(p.name) != p.value && len(oracle[p.name]) == 1 {
					t.Fatalf("%q: %s is %q, want %q", raw, p.name, p.value, oracle.Get(p.name))
				}
			}
		}
		_, _ = q.parseSelector()
		_, _ = q.parseConsistency()
		_, _ = q.parseLimit()
		_, _ = q.parseReadPoint()
		_, _, _ = q.parseBounds()
	})
}

func FuzzParseETags(f *testing.F) {
	for _, field := range []string{`"1"`, `*`, `W/"1", "2"`, `"a" "b"`, `,,"1",`, `"`, `W/`, `"\"`, "\"\xff\""} {
		f.Add(field)
	}
	f.Fuzz(func(t *testing.T, field string) {
		tags, err := parseETags(map[string][]string{"If-Match": {field}}, "If-Match")
		if err != nil {
			return
		}
		for _, tag := range tags.tags {
			if tags.any || tags.matchStrong(tag.seq) && tag.weak && len(tags.tags) == 1 || !tags.matchWeak(tag.seq) {
				t.Fatalf("%q is %+v", field, tags)
			}
		}
	})
}

// FuzzHandler sends whole requests to the handler. No response may be a 500, and every problem must
// be well-formed.
func FuzzHandler(f *testing.F) {
	f.Add("GET", "/v1/kv/a?seq=1", "If-Match", `"1"`, []byte(""))
	f.Add("PUT", "/a%2Fb", "Idempotency-Key", "k", []byte("value"))
	f.Add("POST", "/v1/batch", "Content-Type", "application/json", []byte(`{"ops":[{"op":"put","key":"a","value":"b"}]}`))
	f.Add("GET", "/v1/range?prefix=a&limit=1", "Accept", "application/x-ndjson", []byte(""))
	f.Add("GET", "/v1/kv/a", "Range", "bytes=0-1", []byte(""))
	f.Add("DELETE", "http://h/v1/kv/a", "X-Request-Id", "x", []byte(""))
	f.Fuzz(func(t *testing.T, method, target, name, value string, body []byte) {
		m := newModel()
		m.put("a", "value")
		api := New(Options{Backend: serving(m)})
		req := httptest.NewRequest("GET", "/", bytes.NewReader(body))
		req.Method, req.RequestURI = method, target
		req.Header.Set(name, value)
		w := httptest.NewRecorder()
		api.ServeHTTP(w, req)
		if w.Code == 500 || w.Code >= 200 && w.Code < 300 && w.Header().Get("X-Request-Id") == "" {
			t.Fatalf("%s %q: %d %s", method, target, w.Code, w.Body)
		}
		if w.Code >= 400 && w.Code != 503 && method != "HEAD" && !strings.HasPrefix(target, "/health") {
			if !utf8.Valid(w.Body.Bytes()) || !json.Valid(w.Body.Bytes()) {
				t.Fatalf("%s %q: %d %q", method, target, w.Code, w.Body)
			}
		}
	})
}
