package httpapi

import (
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/access"
)

func TestRouteWaitsForItsFeatureLevel(t *testing.T) {
	m := newModel()
	m.status.Level = 10
	api := newAPI(Options{Backend: Always(&staleUntilBarrier{m, func() { m.status.Level = 11 }})})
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
	m, asked := newModel(), 0
	api := New(Options{Backend: func() Backend {
		asked++
		return m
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
