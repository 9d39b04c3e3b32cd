package httpapi

import (
	"cmp"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
)

func apiOver(keys ...string) (*API, *model) {
	m := newModel()
	for _, key := range keys {
		m.put(key, "")
	}
	return New(Options{Backend: Always(m), Origins: []string{"https://example.com"}}), m
}

func TestCachesAreToldOfEveryAnswer(t *testing.T) {
	api, _ := apiOver("a")
	for _, request := range []string{"GET /v1/kv/b", "GET /v1/kv/a?seq=9", "GET /verify/a", "GET /v1/proof/consistency?from=0", "GET /readyz", "GET /health",
		"GET /metrics/prometheus", "GET /v1/manifest", "GET /cluster/status", "GET /v1/openapi.yaml", "GET /no/route", "PATCH /a", "PUT /a"} {
		ask(api, request, "").has(t, "Cache-Control", "no-store", "Vary", "Origin")
	}
	for _, request := range []string{"GET /", "GET /v1/range", "GET /v1/entries", "GET /v1/history/a", "HEAD /v1/watch", "GET /metrics"} {
		for _, accept := range []string{"Accept: */*", asLines + ", text/html, text/plain"} {
			ask(api, request, "", accept).wants(t, 200).has(t, "Cache-Control", "no-store", "Vary", "Origin, Accept")
		}
	}
}

func TestLastModifiedIsNotInTheFuture(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // whose clock is decades behind the model's
		api, m := apiOver("a")
		now := time.Now().UTC().Format(http.TimeFormat)
		ask(api, "GET /a", "").has(t, "Last-Modified", now)
		m.put("a", "newer")
		ask(api, "GET /a", "", "If-Modified-Since: "+now).wants(t, 200)
	})
}

func TestRangeOfAnEmptyValue(t *testing.T) {
	api, _ := apiOver("a")
	for _, part := range []string{"0-", "0-99", "-1"} {
		ask(api, "GET /a", "", "Range: bytes="+part).wants(t, 200).has(t, "Content-Range", "")
	}
}

func TestTooManyEntityTags(t *testing.T) {
	api, _ := apiOver("a")
	tags := strings.Repeat(`"0",`, 256)
	ask(api, "PUT /a", "v", "If-Match: "+tags).wants(t, 201)
	ask(api, "PUT /a", "v", "If-Match: "+tags+`"1"`).problem(t, 400, codeBadRequest)
	ask(api, "DELETE /a", "", "If-None-Match: "+tags+`"1"`).problem(t, 400, codeBadRequest)
}

func TestCursorAtLaggingNode(t *testing.T) {
	ahead, _ := apiOver("a", "b", "c", "a", "a", "a")
	behind, _ := apiOver("a")
	for _, list := range []string{"range?", "range?as_of_seq=4&", "range?as_of_time=2100-01-01T00:00:00Z&", "entries?", "history/a?"} {
		request := "GET /v1/" + list + "limit=2&consistency=stale"
		ask(behind, request+"&cursor="+*ask(ahead, request, "").list(t).Next, "").problem(t, 503, codeNotReady)
	}
}

// emptied is a node that has lost its state behind the barrier.
type emptied struct{ *model }

func (emptied) Exists([]byte) (bool, error) { return false, ledger.ErrRebuilding }

func TestMissingLedgerIsNoEmptyList(t *testing.T) {
	api := New(Options{Backend: Always(emptied{newModel()})})
	for _, list := range []string{"range", "entries", "history/a"} {
		ask(api, "GET /v1/"+list, "").problem(t, 503, codeNotReady)
	}
}

func TestNotFoundSaysWhatIsKnown(t *testing.T) {
	api, _ := apiOver("a", "b")
	for target, want := range map[string]string{
		"/c":                                 "never written",
		"/b?as_of_seq=0":                     "at or before that seq",
		"/b?as_of_seq=0&consistency=stale":   "at or before that seq",
		"/b?as_of_time=2001-01-01T00:00:00Z": "at or before that time",
		"/b?seq=0":                           "not a version of this key",
		"/b?seq=2":                           "no entry with that seq yet",
		"/b?seq=2&consistency=stale":         "may be further",
		"/c?consistency=stale":               "may be further",
		"/v1/history/c?consistency=stale":    "may be further",
		"/verify/c?consistency=stale":        "may be further",
	} {
		if got := ask(api, "GET "+target, "").wants(t, 404).body; !strings.Contains(got, want) {
			t.Errorf("%s: %s", target, got)
		}
	}
}

func TestLinksBelowAPrefix(t *testing.T) {
	for sent, prefix := range map[string]string{"": "", "/a/b/": "/a/b", "//example.com": "", `/\example.com`: "", `/"><b>x`: "", "a": ""} {
		api, _ := apiOver()
		header := "X-Forwarded-Prefix: " + sent
		ask(api, "PUT /k", "v", header).has(t, "Location", prefix+"/v1/kv/k?seq=0")
		page, routes := ask(api, "GET /", "", header, "Accept: text/html").body, ask(api, "GET /", "", header).body
		if !strings.Contains(page, `href="`+cmp.Or(prefix, ".")+`/health"`) || !strings.Contains(routes, `"`+prefix+`/health"`) {
			t.Errorf("below %q: %s %s", sent, page, routes)
		}
	}
}
