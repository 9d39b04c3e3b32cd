package httpapi

import (
	"io"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

func TestRouteWaitsForItsFeatureLevel(t *testing.T) {
	m := newModel()
	m.status.Level = 10
	api := newAPI(Options{Backend: serving(&staleUntilBarrier{m, func() { m.status.Level = 11 }})})
	api.addRoutes([]routeSpec{
		{pattern: "GET /v1/confirmed", level: 11, needs: anyOf(access.Inspect), handler: serveOpenAPI},
		{pattern: "GET /v1/unconfirmed", level: 12, needs: anyOf(access.Inspect), handler: serveOpenAPI},
	})
	doRequest(api, "GET /v1/confirmed", "").wantStatus(t, 200)
	p := doRequest(api, "GET /v1/unconfirmed", "").wantProblem(t, 400, codeBadRequest)
	if !strings.Contains(p["detail"].(string), "feature level 12; see scribe upgrade") {
		t.Errorf("got %v", p)
	}
}

// TestOneBackendPerRequest checks that every route calls Options.Backend exactly once.
func TestOneBackendPerRequest(t *testing.T) {
	b, asked := backendOf(newModel()), 0
	api := New(Options{Backend: func() *Backend {
		asked++
		return b
	}})
	for _, target := range []string{"PUT /v1/kv/a", "GET /v1/kv/a", "GET /v1/kv/b", "GET /v1/kv/a?consistency=stale", "GET /v1/range",
		"GET /v1/history/a", "GET /v1/entries", "GET /verify/a", "GET /v1/manifest", "GET /health", "GET /metrics",
		"GET /cluster/status", "POST /cluster/leave", "POST /v1/admin/seal", "GET /nothing"} {
		method, path, _ := strings.Cut(target, " ")
		asked = 0
		api.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(method, path, strings.NewReader(`{"node_id":2}`)))
		if asked != 1 {
			t.Errorf("%s called Options.Backend %d times", target, asked)
		}
	}
}

// archiveOf returns the backend of an archive reader that serves the entries of m.
func archiveOf(m *model) *Backend {
	b := backendOf(m)
	b.Member = nil
	return b
}

// closedBackend returns the backend of a node that is not open, and has the access keys of m.
func closedBackend(m *model) *Backend {
	return &Backend{Status: m, Keys: m, Closed: &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "the reason"}}
}

// TestRoutesUseOnlyThePartsThatTheyDeclare sends the requests of accessMatrix to the backends that
// lack parts. A handler that used a missing part would panic, and respond with 500.
func TestRoutesUseOnlyThePartsThatTheyDeclare(t *testing.T) {
	const monitoring = `/ /v1/whoami /v1/openapi.yaml /v1/manifest /v1/segments /v1/admin/tier /v1/admin/debug /health /readyz
		/livez /metrics /metrics/prometheus /cluster/status /cluster/members /cluster/leader /cluster/diagnosis /cluster/relay`
	isMonitoring := func(request string) bool {
		path, _, _ := strings.Cut(strings.TrimPrefix(request, "GET "), "?")
		return slices.ContainsFunc(strings.Fields(monitoring), func(p string) bool { return path == p || strings.HasPrefix(path, p+"/") })
	}
	m := newHistory("a", "b")
	m.enableSigning(t)
	closed, archive := New(Options{Backend: Always(closedBackend(m))}), New(Options{Backend: Always(archiveOf(m))})
	archive.cancelClosing() // ends a watch
	for _, row := range accessMatrix {
		got := doRequest(closed, row.request, row.body, jsonType)
		isRejected := got.status == 503 && (strings.Contains(got.body, "the reason") || strings.HasPrefix(row.request, "HEAD "))
		isRouted := got.status != 404 && got.status != 405 && got.status != 204
		if got.status == 500 || (isRouted && isRejected == isMonitoring(row.request)) {
			t.Errorf("a closed node: %s: %d %s", row.request, got.status, got.body)
		}
		if got = doRequest(archive, row.request, row.body, jsonType); got.status == 500 {
			t.Errorf("an archive reader: %s: %d %s", row.request, got.status, got.body)
		}
	}
	doRequest(archive, "GET /v1/kv/k0", "").wantStatus(t, 200)
	doRequest(archive, "PUT /v1/kv/k0", "v").wantProblem(t, 405, codeReadOnly)
	doRequest(archive, "POST /v1/admin/seal", "").wantProblem(t, 405, codeReadOnly)
}

func TestClosedNodeHidesItsReasonFromAnonymousCallers(t *testing.T) {
	m := newModel()
	api := New(Options{Backend: Always(closedBackend(m))})
	if got := doRequest(api, "GET /checkpoint/key", "").wantStatus(t, 503); !strings.Contains(got.body, "the reason") {
		t.Errorf("an unprotected ledger: %s", got.body)
	}
	m.keysErr = &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "the ledger is protected"}
	if got := doRequest(api, "GET /checkpoint/key", "").wantStatus(t, 503); strings.Contains(got.body, "the reason") {
		t.Errorf("a protected ledger: %s", got.body)
	}
}

func TestWatchEndsWhenItsNodeCloses(t *testing.T) {
	m := newModel()
	var current atomic.Pointer[Backend]
	current.Store(backendOf(m))
	r := newTestServer(t, func(o *Options) { o.Backend, o.Heartbeat = current.Load, 100*time.Millisecond })
	watch := r.open("GET /v1/watch", asLines)
	current.Store(closedBackend(m))
	if rest, err := io.ReadAll(watch.body); err != nil || !strings.Contains(string(rest), `"status":503`) {
		t.Errorf("got %q, %v", rest, err)
	}
}
