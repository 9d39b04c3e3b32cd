package httpapi

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/access"
)

// relayingModel is a member that passes its queries to a function.
type relayingModel struct {
	*model
	serve func(context.Context, string) []byte
}

func (m *relayingModel) QueryMember(ctx context.Context, _ uint64, target string) ([]byte, error) {
	return m.serve(ctx, target), nil
}

// TestRelay checks that the relay reaches a member's diagnostics and nothing else.
func TestRelay(t *testing.T) {
	near, far := newModel(), newModel()
	key := bearer(protectModel(t, near)["maintainer"])
	protectModel(t, far)
	far.status.NodeID = 2
	member := New(Options{Backend: serving(far)})
	backend := &relayingModel{near, member.ServeRelayed}
	api := New(Options{Backend: serving(backend)})
	for path, want := range map[string]string{
		"1/health": `"tree_size"`, "2/health": `"tree_size"`, "2/cluster/status": `{"node_id":2`, "2/metrics": `{"node_id":2`,
		"2/metrics/prometheus": "scribe_http_", "2/v1/admin/debug/goroutines": "goroutine profile",
	} {
		if p := doRequest(api, "GET /cluster/relay/"+path, "", key).wantStatus(t, 200); !strings.Contains(p.body, want) {
			t.Errorf("%s: %.200s", path, p.body)
		}
	}
	for _, path := range []string{"", "/v1/kv/a", "/a", "/v1/range", "/v1/admin/keys", "/v1/admin/failback", "/health/../v1/range",
		"/v1/admin/debug/../keys", "/cluster/relay/1/health"} {
		doRequest(api, "GET /cluster/relay/2"+path, "", key).wantProblem(t, 400, codeBadRequest)
		if got := member.ServeRelayed(t.Context(), path); got != nil {
			t.Errorf("%s is served to a member: %q", path, got)
		}
	}
	maintainer := &access.Principal{Role: access.Maintainer}
	for pattern, spec := range declaredRoutes() {
		for path := range spec.relayedTypes {
			prefix, _, _ := strings.Cut(pattern, ":")
			if member.relayedRoutes[path] == nil || !strings.HasPrefix("GET "+path, prefix) {
				t.Errorf("%s is not a path of a GET route, but of %s", path, pattern)
			}
			if !slices.ContainsFunc(spec.needs, maintainer.May) {
				t.Errorf("%s has no route that a maintainer can use directly", path)
			}
		}
	}
	for _, result := range []string{"", "\x00", "\x00\x00", "\x01\x2e", "\xff\xff"} {
		backend.serve = func(context.Context, string) []byte { return []byte(result) }
		doRequest(api, "GET /cluster/relay/2/health", "", key).wantProblem(t, 503, codeNotReady)
	}
}
