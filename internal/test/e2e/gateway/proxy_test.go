package gateway

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// A proxy passes queries, and the bodies of requests and responses, through the edits that are set.
type proxy struct {
	*httptest.Server
	node                                 atomic.Pointer[e2e.Process]
	editQuery, editRequest, editResponse atomic.Pointer[edit]
	// intercept, if set, handles each request, and may pass it to forward.
	intercept atomic.Pointer[func(w http.ResponseWriter, r *http.Request, forward http.Handler)]
}

type edit func(body string) string

func replacing(pairs ...string) *edit { return new(edit(strings.NewReplacer(pairs...).Replace)) }

// apply returns the edited body, which must keep the length of a response. e may be nil.
func (e *edit) apply(body io.ReadCloser) io.ReadCloser {
	if e == nil || body == nil {
		return body
	}
	defer body.Close()
	text, _ := io.ReadAll(body) // The receiver notices a short body.
	return io.NopCloser(strings.NewReader((*e)(string(text))))
}

func startProxy(t *testing.T, node *e2e.Process) *proxy {
	p := new(proxy)
	p.node.Store(node)
	forward := &httputil.ReverseProxy{
		Transport: testkit.ProxyTransport{},
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(&url.URL{Scheme: "http", Host: p.node.Load().Addr})
			if edit := p.editQuery.Load(); edit != nil {
				r.Out.URL.RawQuery = (*edit)(r.Out.URL.RawQuery)
			}
			if edit := p.editRequest.Load(); edit != nil && r.Out.Body != nil {
				r.Out.Body, r.Out.ContentLength = edit.apply(r.Out.Body), -1
			}
		},
		ModifyResponse: func(r *http.Response) error {
			r.Body = p.editResponse.Load().apply(r.Body)
			return nil
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) },
	}
	p.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if intercept := p.intercept.Load(); intercept != nil {
			(*intercept)(w, r, forward)
			return
		}
		forward.ServeHTTP(w, r)
	}))
	t.Cleanup(p.Close)
	return p
}

func reservationOf(id string) string {
	return `{"key":"shop/holds/` + id + `","debit":{"key":"shop/wallets/ann","amount":"-5"},"timeout_seconds":60,"data":"\"genuine\""}`
}

func TestAlteringProxyIsCaughtOnEveryRoute(t *testing.T) {
	reads := map[string]string{
		"get":     `{"keys":["shop/d/1","shop/d/2"]}`,
		"range":   `{"prefix":"shop/d/"}`,
		"history": `{"key":"shop/d/2"}`,
		"query":   `{"index":"by-kind","eq":["a"]}`,
		"entries": `{"prefix":"shop/d/"}`,

		"posted_statement": `{"key":"shop/wallets/ann"}`,
		"open_holds":       `{"key":"shop/wallets/ann"}`,
	}
	writes := map[string]string{
		"transfer": transfersOf(payment("1", 30)),
		"batch":    batchOf("2", put("shop/k", "genuine")),
		"reserve":  reservationOf("3"),
		"capture":  `{"key":"shop/holds/1","adds":[{"key":"shop/wallets/bob","amount":"3"}],"data":"\"genuine\""}`,
		"void":     `{"key":"shop/holds/2","data":"\"genuine\""}`,
		"limit":    `{"key":"shop/wallets/limit","max":"30"}`,
		"freeze":   `{"key":"shop/wallets/freeze"}`,
		"unfreeze": `{"key":"shop/wallets/unfreeze"}`,
		"close":    `{"key":"shop/wallets/close"}`,
		"reopen":   `{"key":"shop/wallets/reopen"}`,
	}
	forEachAccessKey(t, func(t *testing.T, name, _ string) {
		l := startLedger(t)
		l.MustRun("index", "add", "by-kind", "--prefix", "shop/d/", "--field", "kind")
		book := `{"records":"shop/holds/","terms_by":["` + name + `"],"accounts":[{"prefix":"shop/wallets/","unit":"EUR"}]}`
		rules := filepath.Join(t.TempDir(), "rules.json")
		testkit.NoError(t, os.WriteFile(rules, []byte(book), 0o600))
		l.MustRun("accounts", "set", rules)
		g := l.startGateway(name)
		for path := range g.document.Paths.Map() {
			route := strings.TrimPrefix(path, "/verified/")
			if reads[route] == "" && writes[route] == "" && route != "unit" { // A unit has no proof.
				t.Errorf("no alteration covers %s", path)
			}
		}
		g.call("batch", batchOf("1", put("shop/d/1", `{"kind":"a"}`), put("shop/d/2", `{"kind":"a","note":"genuine"}`)), 200)
		g.call("reserve", reservationOf("1"), 200, "outcome=applied")
		g.call("reserve", reservationOf("2"), 200, "outcome=applied")
		g.call("reserve", strings.Replace(reservationOf("4"), "holds", "other", 1), 409, "rule=book_required", "key=shop/other/4")
		for route, state := range map[string]string{"freeze": "frozen", "unfreeze": "open", "close": "closed", "reopen": "open"} {
			g.call("limit", strings.Replace(writes[route], "}", `,"min":"-7"}`, 1), 200, "terms.min=-7", "balance=0")
			g.call(route, writes[route], 200, "terms.min=-7", "terms.state="+state)
		}
		for route, body := range reads {
			g.proxy.editResponse.Store(replacing("genuine", "altered"))
			g.call(route, body, 502, "code=verification_failed", "outcome_unknown=")
			g.proxy.editResponse.Store(nil)
			g.call(route, body, 200)
		}
		g.proxy.editRequest.Store(replacing("genuine", "altered", `"-30"`, `"-31"`, `"30"`, `"31"`, `"state":`, `"min":"none","state":`))
		for route, body := range writes {
			g.call(route, body, 502, "code=verification_failed", "outcome_unknown=true")
		}
		g.call("transfer", transfersOf(payment("2", 30), payment("3", 1)), 200,
			"results.0.outcome=unknown", "results.0.error.code=verification_failed")

		// The node has recorded the altered transfer, so the retry does not take it for its own.
		g.proxy.editRequest.Store(nil)
		g.call("transfer", writes["transfer"], 200, "results.0.outcome=conflict")
		want := fmt.Sprintf("scribe_gateway_verification_failures_total %d\n", len(reads)+len(writes)+1)
		if _, metrics := g.send("GET", "/metrics", ""); !strings.Contains(metrics, want) {
			t.Errorf("the metrics lack %q", want)
		}
	})
}

func TestQueryWithoutItsSupplementIsNotCalledCurrent(t *testing.T) {
	t.Parallel()
	l := startLedger(t, e2e.NewMasterKeyFile(t).Env())
	l.MustRun("index", "add", "by-kind", "--prefix", "d/", "--field", "kind", "--clear", "kind")
	g := l.startGateway("alice")
	for i := range 8 {
		encrypted := fmt.Sprintf(`{"op":"put","key":"d/e%d","value":"{\"kind\":\"a\"}","subject":"ann"}`, i)
		g.call("batch", batchOf(fmt.Sprint(i), put("d/plain", `{"kind":"a"}`), encrypted), 200)
	}
	const query = `{"index":"by-kind","eq":["a"]}`
	g.call("query", query, 200, "entries.#=9", "coverage.complete=true", "proven.guarantee=current")
	g.proxy.editQuery.Store(replacing("supplement=1", "supplement=0"))
	g.call("query", query, 409, "code=incomplete")
	accepting := strings.Replace(query, "{", `{"allow_incomplete":true,`, 1)
	g.call("query", accepting, 200, "entries.#=1", "coverage.complete=false", "proven.guarantee=inclusion")
}
