package api

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// targets pairs raw request targets with the keys that they denote.
var targets = []struct{ target, key string }{
	{"/v1/kv/plain", "plain"},
	{"/v1/kv/a/b/c", "a/b/c"},
	{"/v1/kv/a%2Fb%2fc", "a/b/c"},
	{"/v1/kv//", "/"},
	{"/v1/kv///x", "//x"},
	{"/v1/kv/x//y", "x//y"},
	{"/v1/kv/.", "."},
	{"/v1/kv/..", ".."},
	{"/v1/kv/../x", "../x"},
	{"/v1/kv/a/../b", "a/../b"},
	{"/v1/kv/a/./b", "a/./b"},
	{"/v1/kv/%2e%2E/x", "../x"},
	{"/v1/kv/trailing/", "trailing/"},
	{"/v1/kv/nul%00byte", "nul\x00byte"},
	{"/v1/kv/%00", "\x00"},
	{"/v1/kv/a+b", "a+b"},
	{"/v1/kv/a%2Bb", "a+b"},
	{"/v1/kv/a%20b", "a b"},
	{"/v1/kv/once%2525", "once%25"},
	{"/v1/kv/%ff%fe", "\xff\xfe"},
	{"/v1/kv/%C3%A9", "é"},
	{"/v1/kv/e%CC%81", "e\u0301"}, // a different key, since keys are not normalized
	{"/v1/kv/q%3Fx=1%26y", "q?x=1&y"},
	{"/v1/kv/h%23ash", "h#ash"},
	{"/v1/kv/v1/kv/x", "v1/kv/x"},
	{"/v1/kv/health", "health"},
	{"/v1/kv/semi;colon=1", "semi;colon=1"},
	{"/v1/kv/back%5Cslash", `back\slash`},
	{"/v1/kv/%0d%0aX-Evil:%201", "\r\nX-Evil: 1"},
	{"/short", "short"},
	{"/sho%2Frt", "sho/rt"},
	{"/%2e%2e", ".."},
	{"/.", "."},
	{"/..", ".."},
	{"/v1x", "v1x"},
	{"/healthy", "healthy"},
	{"/a+b", "a+b"},
	{"/%00", "\x00"},
}

// TestKeysInTargets writes and reads keys in every spelling. No key may be cleaned, redirected or
// truncated.
func TestKeysInTargets(t *testing.T) {
	s := e2e.Start(t, e2e.Options{})
	newest := make(map[string]string)
	for i, c := range targets {
		value := fmt.Sprintf("value %d", i)
		a := sendTarget(s, "PUT", c.target, value).WantStatus(201)
		var r e2e.Receipt
		a.Decode(&r)
		if got := r.Key + string(r.KeyB64); got != c.key {
			t.Fatalf("PUT %s wrote key %q, not %q", c.target, got, c.key)
		}
		newest[c.key] = value
		// The Location must lead to this version even for a client that resolves dots and cleans
		// paths.
		location := a.Header.Get("Location")
		if !strings.HasPrefix(location, "/v1/kv/") || !strings.HasSuffix(location, fmt.Sprintf("?seq=%d", r.Seq)) {
			t.Fatalf("PUT %s: Location %q", c.target, location)
		}
		resolved, err := (&url.URL{Scheme: "http", Host: s.Addr, Path: "/"}).Parse(location)
		if err != nil {
			t.Fatal(err)
		}
		sendTarget(s, "GET", resolved.RequestURI(), "").WantStatus(200).WantBody(value)
	}
	for _, c := range targets {
		sendTarget(s, "GET", c.target, "").WantStatus(200).WantBody(newest[c.key])
		// All routes parse keys the same way.
		raw, short := strings.CutPrefix(c.target, "/v1/kv/")
		if !short {
			raw = c.target[1:]
		}
		var h e2e.List
		sendTarget(s, "GET", "/v1/history/"+raw+"?limit=1", "").WantStatus(200).Decode(&h)
		if got := h.Entries[0].DecodedKey(t); got != c.key {
			t.Fatalf("history of %s is of key %q", c.target, got)
		}
		var p e2e.Proof
		sendTarget(s, "GET", "/verify/"+raw, "").WantStatus(200).Decode(&p)
		if got := string(e2e.DecodeTextOrBase64(t, p.Key, p.KeyB64)); got != c.key {
			t.Fatalf("proof of %s is of key %q", c.target, got)
		}
	}
	found := s.GetNDJSON("/v1/range")
	if len(found) != len(newest) {
		t.Fatalf("a range has %d keys of %d", len(found), len(newest))
	}
	for i := range found {
		if key := found[i].DecodedKey(t); found[i].DecodedValue(t) != newest[key] {
			t.Fatalf("key %q has value %q, not %q", key, found[i].DecodedValue(t), newest[key])
		}
		if i > 0 && found[i-1].DecodedKey(t) >= found[i].DecodedKey(t) {
			t.Fatalf("key %q is listed after %q", found[i].DecodedKey(t), found[i-1].DecodedKey(t))
		}
	}
}

func TestInvalidTargets(t *testing.T) {
	s := e2e.Start(t, e2e.Options{})
	long := strings.Repeat("k", 4096)
	sendTarget(s, "PUT", "/v1/kv/"+long, "x").WantStatus(201)
	sendTarget(s, "PUT", "/v1/kv/"+strings.Repeat("%6b", 4096), "y").WantStatus(201)
	sendTarget(s, "GET", "/"+long, "").WantStatus(200).WantBody("y")
	sendTarget(s, "PUT", "/v1/kv/"+strings.Repeat("%ff", 4096), "z").WantStatus(201)
	for _, method := range []string{"PUT", "GET", "DELETE"} {
		sendTarget(s, method, "/v1/kv/"+long+"k", "").WantProblem(400, "key_too_long")
		sendTarget(s, method, "/v1/kv/", "").WantProblem(400, "key_empty")
		for _, raw := range []string{"a%", "a%4", "a%zz", "%", "a%%"} {
			// net/http responds itself, without a problem body
			sendTarget(s, method, "/v1/kv/"+raw, "").WantStatus(400)
		}
		for _, target := range []string{"/a/", "/a/b", "//", "//a", "/v1", "/v1/", "/tile", "/debug", "/ui/none", "/debug/pprof/",
			"/v1/nothing", "/v1/kv"} {
			sendTarget(s, method, target, "").WantProblem(404, "no_route")
		}
	}
	sendTarget(s, "PUT", "/ui", "").WantProblem(404, "no_route")
	s.Get("/ui").WantStatus(200).WantHeader("Content-Type", "text/html; charset=utf-8")
	s.Get("/tile/0/0").WantProblem(404, "no_route")
	sendTarget(s, "PUT", "/tile/0/0", "").WantProblem(405, "method_not_allowed")
	s.Get("/v1/history/").WantProblem(400, "key_empty")
	s.Get("/verify/").WantProblem(400, "key_empty")
	s.Get("/v1/kv/absent").WantProblem(404, "key_not_found")
	s.Get("/absent").WantProblem(404, "key_not_found")
	s.Get("/v1/history/absent").WantProblem(404, "key_not_found")
	s.Get("/verify/absent").WantProblem(404, "key_not_found")
	if st := s.Status(); st.TreeSize != 3 {
		t.Fatalf("%d entries, want 3", st.TreeSize)
	}
}

// TestQueryBytes checks that query parameters carry keys as bytes and that a plus is not a space.
func TestQueryBytes(t *testing.T) {
	s := e2e.Start(t, e2e.Options{})
	for _, raw := range []string{"a+b", "a%20b", "a%00b", "a%ffb", "b"} {
		sendTarget(s, "PUT", "/v1/kv/"+raw, raw).WantStatus(201)
	}
	for query, want := range map[string]string{
		"prefix=a%2Bb": "a+b", "prefix=a+b": "a+b", "prefix=a%20": "a b", "prefix=a%00": "a\x00b", "prefix=a%ff": "a\xffb",
		"start=b": "b", "end=a%01": "a\x00b", "start=a%2b&end=a%2c": "a+b",
	} {
		var l e2e.List
		sendTarget(s, "GET", "/v1/range?"+query, "").WantStatus(200).Decode(&l)
		if len(l.Entries) != 1 || l.Entries[0].DecodedKey(t) != want {
			t.Errorf("range?%s finds %+v, not %q alone", query, l.Entries, want)
		}
	}
	for _, query := range []string{"prefix=%", "prefix=%f", "start=%gg", "end=%+1", "limit=0", "limit=-1", "limit=x", "limit=",
		"reverse=2", "keys_only=yes", "cursor=nonsense", "as_of_seq=-1", "as_of_seq=x", "as_of_seq=18446744073709551616",
		"as_of_time=yesterday", "as_of_seq=1&as_of_time=2026-11-22T10:00:00Z", "consistency=eventual",
		"max_staleness=5s", "consistency=stale&max_staleness=soon"} {
		sendTarget(s, "GET", "/v1/range?"+query, "").WantProblem(400, "bad_request")
	}
}
