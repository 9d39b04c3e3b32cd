package httpapi

import (
	"net/http/httptest"
	"strings"
	"testing"
)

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
