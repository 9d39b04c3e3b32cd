package httpapi

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tlog"
)

func newAPIWithKeys(keys ...string) (*API, *model) {
	m := newModel()
	for _, key := range keys {
		m.put(key, "")
	}
	return New(Options{Backend: serving(m), Origins: []string{"https://example.com"}}), m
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
	api := New(Options{Backend: serving(rebuildingBackend{newModel()})})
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

// listSeqs returns the seqs in the body of a JSON or NDJSON list.
func listSeqs(body string) string {
	var seqs []string
	for _, m := range regexp.MustCompile(`{"seq":(\d+)`).FindAllStringSubmatch(body, -1) {
		seqs = append(seqs, m[1])
	}
	return fmt.Sprint(seqs)
}

func wantDetail(t *testing.T, r reply, parts ...string) {
	t.Helper()
	detail := r.wantProblem(t, 400, codeBadRequest)["detail"].(string)
	for _, part := range parts {
		if !strings.Contains(detail, part) {
			t.Errorf("%q lacks %q", detail, part)
		}
	}
}

func newPeopleServer(t *testing.T) *testServer {
	r := newTestServer(t, nil)
	r.model.put("users/Jane Doe/1", `{"name":"Jane Doe","amount":10.50,"tags":["a"],"user":{"id":42}}`)
	r.model.put("tel/+49", `{"name":"+49","amount":9007199254740993,"kind":"x"}`)
	r.model.put("tel/ 49", `{"name":" 49","kind":["x"]}`)
	return r
}

func TestInvalidQueriesAreRejected(t *testing.T) {
	r := newPeopleServer(t)
	for query, want := range map[string][]string{
		"filter=name+==+'+49'":                  {"position 5", "%20"},
		"filter=a+%3E+1+AND+b+%3E+1":            {"position 7", "lower case"},
		"filter=amount>1&&amount<6":             {"%26%26"},
		"from_time=2026-01-01T00:00:00%2002:00": {"%2B"},
	} {
		for _, route := range []string{"range?", "entries?", "watch?"} {
			wantDetail(t, r.get("/v1/"+route+query), want...)
		}
	}
}

func TestListEmptiedByPlusIsRejected(t *testing.T) {
	r := newPeopleServer(t)
	targets := []string{"range?start=users/Jane+A&end=users/Jane+Z", "history/users/Jane%20Doe/1?where=name:Jane+Doe"}
	for _, query := range []string{"prefix=users/Jane+Doe/", "where=name:Jane+Doe", "filter=name%3D%3D%22Jane+Doe%22"} {
		targets = append(targets, "range?"+query, "entries?"+query, "entries?limit=1&"+query)
	}
	for _, target := range targets {
		for _, accept := range []string{"Accept: */*", asLines} {
			wantDetail(t, r.get("/v1/"+target, accept), "Jane%20", "Jane%2B")
		}
	}
	wantDetail(t, r.get("/v1/proof/range?prefix=users/Jane+Doe/"), "Jane%20", "Jane%2B")
}

func TestBoundWithPlusNeedsAKeyWithASpace(t *testing.T) {
	r := newTestServer(t, nil)
	r.model.put("tel/+3312", "{}")
	r.model.put("tel/#1", "{}")
	for _, query := range []string{"prefix=tel/&start=tel/+50", "start=tel/+3312%00", "start=tel/+50&end=tel/+60", "start=tel/+50&end="} {
		for _, route := range []string{"range?", "range?reverse=1&", "proof/range?"} {
			if got := r.get("/v1/" + route + query); got.status == 400 {
				t.Errorf("%s%s: %s", route, query, got.body)
			}
		}
	}
	r.model.put("tel/ 55", "{}")
	for _, route := range []string{"range?", "range?reverse=1&", "proof/range?"} {
		wantDetail(t, r.get("/v1/"+route+"start=tel/+50"), "tel/%2050")
	}
}

// TestHintsDependOnlyOnTheQuery sends each query to an empty ledger, and to one with entries that
// match what the sender may have meant.
func TestHintsDependOnlyOnTheQuery(t *testing.T) {
	for _, r := range []*testServer{newTestServer(t, nil), newPeopleServer(t)} {
		for query, want := range map[string]string{
			"where=amount:%3E10": "filter amount > 10", "where=tags[0]:a&where=amount:10.50": `filter tags[0] == "a"`,
			"where=$.user.id:42": "filter user.id == 42", "filter=amount>'9'": "write 9 without quotes",
			"prefix=tel/+": "prefix=tel/%2B", "filter=name!%3D%22Jane+Doe%22": "Jane%20Doe",
			"where=$.a:%C3%BC%0D%0A.": `a == "\u00fc\r\n."`, "where=$.a:" + strings.Repeat("x", 2000): "xx...",
			"where=assignee:ann": "", "where=tags:a&unreadable_paths=1": "", "prefix=a%2Bb": "", "filter=amount+%3E+1": "", "filter=": "",
			"from_time=2001-01-01T00:00:00+02:00": "",
		} {
			for _, target := range []string{"GET /v1/range?", "GET /v1/entries?", "HEAD /v1/watch?from=0&"} {
				method, path, _ := strings.Cut(target, " ")
				got := r.do(method, path+query, "").wantStatus(t, 200).header.Get("X-Scribe-Hint")
				if !strings.Contains(got, want) || (got == "") != (want == "") || len(got) > maxHintBytes {
					t.Errorf("%s%.50s: got the hint %q, want %q", target, query, got, want)
				}
			}
		}
	}
}

func TestWellReadQueriesAreAnswered(t *testing.T) {
	r := newPeopleServer(t)
	for query, want := range map[string]string{
		"prefix=tel/+": "[1]", "where=name:+49": "[1]", "filter=name=='+49'": "[1]", "where=kind:x": "[1]",
		"prefix=users/Jane%2BDoe/": "[]", "where=name:Jane%2BDoe": "[]", "prefix=no+one": "[]", "where=tags:b": "[]",
		"where=amount:10.5": "[]", "where=tags:a&where=name:nobody": "[]", "filter=amount+>+11": "[1]",
		"from_time=2001-01-01T00:00:00+02:00&prefix=u":                          "[0]",
		"filter=" + url.QueryEscape(`name == "Jane Doe" and amount == 1.05e+1`): "[0]",
		"filter=" + url.QueryEscape(`name == "+49"`) + "&keys_only=1":           "[1]",
		"filter=" + url.QueryEscape(`amount == 9007199254740992`):               "[]",
	} {
		for _, route := range []string{"range?", "entries?"} {
			for _, accept := range []string{"Accept: */*", asLines} {
				if got := listSeqs(r.get("/v1/"+route+query, accept).wantStatus(t, 200).body); got != want {
					t.Errorf("%s%s: got %s, want %s", route, query, got, want)
				}
			}
		}
	}
	// A follower that has passed its matches is not rejected because of a similar entry.
	for _, target := range []string{"entries?from=2&where=kind:x", "entries?from=2&prefix=tel/+", "range?as_of_seq=0&prefix=tel/+"} {
		if got := listSeqs(r.get("/v1/"+target).wantStatus(t, 200).body); got != "[]" {
			t.Errorf("%s: got %s", target, got)
		}
	}
}

// TestPlusAcrossPages checks that an entry with a space is reported on whichever page it is, unless
// another page has a match.
func TestPlusAcrossPages(t *testing.T) {
	r := newTestServer(t, nil)
	r.model.put("a", `{"kind":"x y"}`)
	for _, key := range []string{"b", "c", "d"} {
		r.model.put(key, "x"+strings.Repeat(" ", maxScannedBytes/3))
	}
	r.model.put("e", `{"kind":"x+y","tag":"a b"}`)
	for _, route := range []string{"/v1/range?where=", "/v1/entries?where="} {
		next := *r.get(route + "kind:x+y").decodeList(t).Next
		if got := keysOf(r.get(route + "kind:x+y&cursor=" + next).decodeList(t).Entries); got != "e" {
			t.Errorf("%s: got %q", route, got)
		}
		next = *r.get(route + "tag:a+b").decodeList(t).Next
		wantDetail(t, r.get(route+"tag:a+b&cursor="+next), "tag:a%20b")
	}
}

func TestPlusCheckRevealsNothingOutsidePrefixes(t *testing.T) {
	r := newPeopleServer(t)
	ring := protectModel(t, r.model)
	for _, query := range []string{"prefix=users/Jane+Doe/", "where=name:Jane+Doe", "where=tags:a"} {
		r.get("/v1/range?"+query, bearer(ring["reader-own"])).wantStatus(t, 200)
		r.get("/v1/entries?"+query, bearer(ring["reader-own"])).wantStatus(t, 200)
		r.open("GET /v1/watch?from=0&"+query, bearer(ring["reader-own"]))
	}
	r.get("/v1/entries?filter=amount%3E1", bearer(ring["auditor"])).wantProblem(t, 403, codeForbidden)
}

func TestWatchIgnoresSimilarEntries(t *testing.T) {
	r := newTestServer(t, nil)
	const similar = `{"n":2,"who":["ann"],"s":"a b"}`
	r.model.put("a b", similar)
	var watches []*liveRequest
	for _, query := range []string{"prefix=a+b", "where=n:%3E1", "where=who:ann", "where=s:a+b"} {
		watches = append(watches, r.open("GET /v1/watch?from=0&"+query, asLines))
	}
	r.model.put("a b", similar)
	r.model.put("a+b", `{"n":">1","who":"ann","s":"a+b"}`)
	for _, watch := range watches {
		watch.expectLines(`^{"seq":2,`)
	}
}

func TestHistoryFilters(t *testing.T) {
	r := newTestServer(t, nil)
	for _, value := range []string{`{"n":100}`, `{"n":70}`, `{"n":40}`} {
		r.model.put("a", value)
	}
	r.model.del("a")
	at := func(seq int) string { return time.UnixMicro(r.model.log[seq].Time).UTC().Format(time.RFC3339Nano) }
	for query, want := range map[string]string{
		"from_time=2001-03-01T00:00:00Z&to_time=2001-04-01T00:00:00Z": "[]",
		"from_time=" + at(1) + "&to_time=" + at(3):                    "[2 1]",
		"from_time=" + at(2): "[3 2]", "as_of_time=" + at(1): "[1 0]", "as_of_seq=2": "[2 1 0]", "op=delete": "[3]",
		"filter=n%3C100&before=2": "[1]", "where=n:100": "[0]",
		"where=&op=&from_time=&to_time=&as_of_seq=&as_of_time=": "[3 2 1 0]",
	} {
		body := ""
		for cursor := ""; ; {
			page := r.get("/v1/history/a?limit=1&" + query + cursor)
			body += page.body
			next := page.decodeList(t).Next
			if next == nil {
				break
			}
			cursor = "&cursor=" + *next
		}
		if got := listSeqs(body); got != want || strings.Contains(body, `"value"`) {
			t.Errorf("%s: got %s, want %s without values", query, body, want)
		}
	}
}

func TestListsEmbedJSON(t *testing.T) {
	r := newTestServer(t, nil)
	for i, c := range [][3]string{ // the value, and its field in a page and in a line
		{`{"a": 10.50}`, `"json":{"a": 10.50},`, `"json":{"a": 10.50},`},
		{"[1,\n2]", "\"json\":[1,\n2],", `"value":"[1,\n2]",`},
		{"{}\n", `"value":"{}\n",`, `"value":"{}\n",`},
		{`{"a"`, `"value":"{\"a\"",`, `"value":"{\"a\"",`},
		{"\"\xff\"", `"value_b64":"Iv8i",`, `"value_b64":"Iv8i",`},
		{"", `"value":"",`, `"value":"",`},
	} {
		r.model.put("k", c[0])
		for _, target := range []string{"/v1/range?json=1", "/v1/history/k?json=1&limit=1", fmt.Sprint("/v1/entries?json=1&from=", i)} {
			if page, line := r.get(target).body, r.get(target, asLines).body; !strings.Contains(page, c[1]) || !strings.Contains(line, c[2]) {
				t.Errorf("%s with %q:\n%s%s", target, c[0], page, line)
			}
		}
	}
}

// TestClientsAgreeOnFilters checks that a verifying client, which evaluates filters itself, gets the
// same results as one that leaves them to the server.
func TestClientsAgreeOnFilters(t *testing.T) {
	x, _ := sampleProofs(t)
	for _, value := range []string{`{"n":1}`, `{"n":20,"s":"a+b"}`, `{"n":30,"tags":["a"]}`} {
		x.writeKey("doc", tlog.OpPut, value)
		x.writeKey("doc/"+value, tlog.OpPut, value)
	}
	m := &interceptor{x: x}
	plain, verifying := m.client(client.Options{}), m.verifyingClient()
	versions, _ := collectEntries(plain.History(t.Context(), "doc", client.HistoryOptions{}))
	for _, c := range []struct {
		filter   client.Filter
		versions int // -1 for a rejection
	}{
		{client.Filter{Expr: `n > 10`}, 2}, {client.Filter{Expr: `s != "a+b"`, Op: client.OpPut}, 2}, {client.Filter{Where: []string{"s:a+b"}}, 1},
		{client.Filter{From: versions[1].Time, To: versions[0].Time}, 1}, {client.Filter{To: versions[2].Time}, 0},
		{client.Filter{Where: []string{"tags:a"}}, 0}, {client.Filter{Expr: `n = 1`}, -1}, {client.Filter{Op: "get"}, -1},
	} {
		read := func(cl *client.Client) (out string) {
			history, err1 := collectEntries(cl.History(t.Context(), "doc", client.HistoryOptions{Filter: &c.filter, PageSize: 1, AllowIncomplete: true}))
			keys, err2 := collectEntries(cl.Range(t.Context(), client.RangeOptions{Prefix: "doc", Filter: &c.filter, Limit: 2, KeysOnly: true,
				AllowIncomplete: true}))
			entries, err3 := collectEntries(cl.Entries(t.Context(), client.EntriesOptions{Prefix: "doc", Filter: &c.filter, AllowIncomplete: true}))
			for _, err := range []error{err1, err2, err3} {
				if c.versions < 0 && !client.IsCode(err, client.CodeBadRequest) || c.versions >= 0 && (err != nil || len(history) != c.versions) {
					t.Errorf("%+v: %d versions, %v", c.filter, len(history), err)
				}
			}
			return fmt.Sprint(history, keys, entries)
		}
		if want, got := read(plain), read(verifying); got != want {
			t.Errorf("%+v:\ngot  %s\nwant %s", c.filter, got, want)
		}
	}
}

func TestGetManyEmbedsJSONAndRejectsFilters(t *testing.T) {
	r := newPeopleServer(t)
	const keys = `{"keys":["tel/+49"]}`
	if got := r.do("POST", "/v1/get?json=1", keys, asJSON).body; !strings.Contains(got, `"json":{"name":"+49",`) {
		t.Error(got)
	}
	for _, query := range []string{"filter=a==1", "where=a:1", "seq=1"} {
		wantDetail(t, r.do("POST", "/v1/get?"+query, keys, asJSON), "does not support the query parameter")
	}
}

func TestCostlyFilterOnLargeValueIsAnswered(t *testing.T) {
	r := newTestServer(t, nil)
	r.model.put("a", `{"n":[1]}`+strings.Repeat(" ", 2<<20))
	costly := url.QueryEscape(strings.Repeat("2 in n or ", 50) + "1 in n")
	if got := listSeqs(r.get("/v1/range?keys_only=1&filter="+costly).wantStatus(t, 200).body); got != "[0]" {
		t.Errorf("got %s", got)
	}
}

func TestPlusIsNotRejectedAfterAnIncompleteSearch(t *testing.T) {
	r := newTestServer(t, nil)
	r.model.put("a", `{"kind":"x y"}`)
	for range 3 * recheckPages {
		r.model.put("b", "x"+strings.Repeat(" ", 1<<20))
	}
	costly := url.QueryEscape(strings.Repeat("1 in n or ", 40) + "n == null") // shortens the pages
	r.get("/v1/entries?where=kind:x+y&filter="+costly).wantStatus(t, 200)
}

// TestClientsReportHints checks that a verifying client, which filters by itself, reports the hints
// that the server sends to other clients.
func TestClientsReportHints(t *testing.T) {
	x, _ := sampleProofs(t)
	m := &interceptor{x: x}
	for _, test := range []struct {
		filter client.Filter
		want   string // a regular expression
	}{
		{client.Filter{Where: []string{"n:1"}}, ""},
		{client.Filter{Where: []string{"n:>1"}}, "the filter n > 1$"},
		{client.Filter{Expr: `n > "1"`}, "write 1 without quotes"},
		{client.Filter{Where: []string{`key:"scribe_` + strings.Repeat("a", 52) + `"`}}, `the filter key == "scribe_`},
	} {
		for _, verifiers := range [][]string{nil, {x.key.Verifier()}} {
			var hints []string
			cl := m.client(client.Options{Verifiers: verifiers, Hint: func(text string) { hints = append(hints, text) }})
			if _, err := collectEntries(cl.Range(t.Context(), client.RangeOptions{Filter: &test.filter})); err != nil {
				t.Fatal(err)
			}
			got := strings.Join(hints, "\n")
			if len(hints) != min(len(test.want), 1) || !regexp.MustCompile(test.want).MatchString(got) || strings.Contains(got, "scribe_a") {
				t.Errorf("%+v with %d verifiers: got %q", test.filter, len(verifiers), hints)
			}
		}
	}
}
