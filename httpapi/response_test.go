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

func newAPIWithKeys(keys ...string) (*API, *model) {
	m := newModel()
	for _, key := range keys {
		m.put(key, "")
	}
	return New(Options{Backend: Always(m), Origins: []string{"https://example.com"}}), m
}

func TestEveryResponseHasCacheHeaders(t *testing.T) {
	api, _ := newAPIWithKeys("a")
	for _, request := range []string{"GET /v1/kv/b", "GET /v1/kv/a?seq=9", "GET /verify/a", "GET /v1/proof/consistency?from=0", "GET /readyz", "GET /health",
		"GET /metrics/prometheus", "GET /v1/manifest", "GET /cluster/status", "GET /v1/openapi.yaml", "GET /no/route", "PATCH /a", "PUT /a"} {
		doRequest(api, request, "").wantHeaders(t, "Cache-Control", "no-store", "Vary", "Origin")
	}
	for _, request := range []string{"GET /", "GET /v1/range", "GET /v1/entries", "GET /v1/history/a", "HEAD /v1/watch", "GET /metrics"} {
		for _, accept := range []string{"Accept: */*", asLines + ", text/html, text/plain"} {
			doRequest(api, request, "", accept).wantStatus(t, 200).wantHeaders(t, "Cache-Control", "no-store", "Vary", "Origin, Accept")
		}
	}
}

func TestLastModifiedIsNotInTheFuture(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // the fake clock is decades behind the model's
		api, m := newAPIWithKeys("a")
		now := time.Now().UTC().Format(http.TimeFormat)
		doRequest(api, "GET /a", "").wantHeaders(t, "Last-Modified", now)
		m.put("a", "newer")
		doRequest(api, "GET /a", "", "If-Modified-Since: "+now).wantStatus(t, 200)
	})
}

func TestRangeOfAnEmptyValue(t *testing.T) {
	api, _ := newAPIWithKeys("a")
	for _, part := range []string{"0-", "0-99", "-1"} {
		doRequest(api, "GET /a", "", "Range: bytes="+part).wantStatus(t, 200).wantHeaders(t, "Content-Range", "")
	}
}

func TestTooManyEntityTags(t *testing.T) {
	api, _ := newAPIWithKeys("a")
	tags := strings.Repeat(`"0",`, 256)
	doRequest(api, "PUT /a", "v", "If-Match: "+tags).wantStatus(t, 201)
	doRequest(api, "PUT /a", "v", "If-Match: "+tags+`"1"`).wantProblem(t, 400, codeBadRequest)
	doRequest(api, "DELETE /a", "", "If-None-Match: "+tags+`"1"`).wantProblem(t, 400, codeBadRequest)
}

func TestCursorAtLaggingNode(t *testing.T) {
	ahead, _ := newAPIWithKeys("a", "b", "c", "a", "a", "a")
	lagging, _ := newAPIWithKeys("a")
	for _, list := range []string{"range?", "range?as_of_seq=4&", "range?as_of_time=2100-01-01T00:00:00Z&", "entries?", "history/a?"} {
		request := "GET /v1/" + list + "limit=2&consistency=stale"
		doRequest(lagging, request+"&cursor="+*doRequest(ahead, request, "").decodeList(t).Next, "").wantProblem(t, 503, codeNotReady)
	}
}

// rebuildingBackend is a node that loses its state after the barrier.
type rebuildingBackend struct{ *model }

func (rebuildingBackend) Exists([]byte) (bool, error) { return false, ledger.ErrRebuilding }

func TestUnavailableLedgerIsNotEmptyList(t *testing.T) {
	api := New(Options{Backend: Always(rebuildingBackend{newModel()})})
	for _, list := range []string{"range", "entries", "history/a"} {
		doRequest(api, "GET /v1/"+list, "").wantProblem(t, 503, codeNotReady)
	}
}

func TestNotFoundDetails(t *testing.T) {
	api, _ := newAPIWithKeys("a", "b")
	for target, want := range map[string]string{
		"/c":                                 "never written",
		"/b?as_of_seq=0":                     "at or before that seq",
		"/b?as_of_seq=0&consistency=stale":   "at or before that seq",
		"/b?as_of_time=2001-01-01T00:00:00Z": "at or before that time",
		"/b?seq=0":                           "not a put of this key",
		"/b?seq=2":                           "no entry with that seq yet",
		"/b?seq=2&consistency=stale":         "may be behind",
		"/c?consistency=stale":               "may be behind",
		"/v1/history/c?consistency=stale":    "may be behind",
		"/verify/c?consistency=stale":        "may be behind",
	} {
		if got := doRequest(api, "GET "+target, "").wantStatus(t, 404).body; !strings.Contains(got, want) {
			t.Errorf("%s: %s", target, got)
		}
	}
}

func TestLinksUseForwardedPrefix(t *testing.T) {
	for sent, prefix := range map[string]string{"": "", "/a/b/": "/a/b", "//example.com": "", `/\example.com`: "", `/"><b>x`: "", "a": ""} {
		api, _ := newAPIWithKeys()
		header := "X-Forwarded-Prefix: " + sent
		doRequest(api, "PUT /k", "v", header).wantHeaders(t, "Location", prefix+"/v1/kv/k?seq=0")
		page, routes := doRequest(api, "GET /", "", header, "Accept: text/html").body, doRequest(api, "GET /", "", header).body
		if !strings.Contains(page, `href="`+cmp.Or(prefix, ".")+`/health"`) || !strings.Contains(routes, `"`+prefix+`/health"`) {
			t.Errorf("below %q: %s %s", sent, page, routes)
		}
	}
}
