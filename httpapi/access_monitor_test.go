package httpapi

import (
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/access"
)

// TestMonitorHasOnlyMetrics reads the declared routes, so that no new route admits the role unnoticed.
func TestMonitorHasOnlyMetrics(t *testing.T) {
	monitor := &access.Principal{Role: access.Monitor}
	var admitted []string
	for route, spec := range declaredRoutes() {
		isForAll := slices.Contains(spec.needs, access.Nothing) || slices.Contains(spec.needs, access.AnyKey)
		if !isForAll && slices.ContainsFunc(spec.needs, monitor.May) {
			admitted = append(admitted, route)
		}
	}

	slices.Sort(admitted)
	if want := []string{"GET /metrics", "GET /metrics/prometheus"}; !slices.Equal(admitted, want) {
		t.Errorf("a monitor can use %q, want %q", admitted, want)
	}
}

func TestMonitorSeesHealthWithoutSettings(t *testing.T) {
	m := newModel()
	ring := protectModel(t, m)
	api := New(Options{Backend: serving(m), KeyService: new(countingKeyService), SharedSettings: map[string]string{"a": "b"}})

	for _, tc := range []struct {
		path, field string
		roles       string
	}{
		{"/health", "term", "monitor maintainer"},
		{"/readyz", "term", "monitor maintainer"},
		{"/health", "settings", "maintainer"},
		{"/health", "key_probe", "maintainer"},
	} {
		for _, role := range []string{"writer", "monitor", "maintainer"} {
			health := doRequest(api, "GET "+tc.path, "", bearer(ring[role])).wantStatus(t, 200).decodeJSON(t)
			_, isShown := health[tc.field]
			if isShown != strings.Contains(tc.roles, role) {
				t.Errorf("%s shows %s to a %s: %v", tc.path, tc.field, role, isShown)
			}
		}
	}
}

func TestMonitorNeedsItsFeatureLevel(t *testing.T) {
	m := newModel()
	admin := bearer(protectModel(t, m)["admin"])
	api := New(Options{Backend: serving(m)})
	add := func(body string) reply { return doRequest(api, "POST "+keysPath, body, admin, jsonType) }
	const body = `{"name":"prometheus","role":"monitor"}`

	m.status.Level = 10
	p := add(body).wantProblem(t, 400, codeBadRequest)
	if !strings.Contains(p["detail"].(string), "the role monitor requires a cluster at feature level 11; see scribe upgrade") {
		t.Errorf("got %v", p)
	}
	add(`{"name":"oncall","role":"maintainer"}`).wantStatus(t, 201)

	m.status.Level = 11
	add(body).wantStatus(t, 201)
	rotated := doRequest(api, "POST "+keysPath+"/prometheus/rotate", "{}", admin, jsonType).wantStatus(t, 200).decodeJSON(t)
	key := bearer(rotated["key"].(string))
	doRequest(api, "GET /metrics/prometheus", "", key).wantStatus(t, 200)
	doRequest(api, "POST /cluster/demote", `{"node_id":1}`, key, jsonType).wantProblem(t, 403, codeForbidden)
}
