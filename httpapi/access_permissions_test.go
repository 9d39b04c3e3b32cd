package httpapi

import (
	"maps"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/access"
)

// TestEveryRouteHasPermissions compares routePermissions with the router's own trees, so that it
// finds routes however they were registered.
func TestEveryRouteHasPermissions(t *testing.T) {
	api := New(Options{Backend: Always(newModel())})
	left := routePermissions()
	delete(left, unroutedPattern)
	routes := 0
	var walk func(method, path string, node reflect.Value)
	walk = func(method, path string, node reflect.Value) {
		node = node.Elem()
		path += node.FieldByName("path").String()
		if !node.FieldByName("handle").IsNil() {
			routes++
			if method == http.MethodHead {
				method = http.MethodGet
			}
			if _, ok := routePermissions()[method+" "+path]; !ok {
				t.Errorf("%s %s is not in routePermissions", method, path)
			}
			delete(left, method+" "+path)
		}
		children := node.FieldByName("children")
		for i := range children.Len() {
			walk(method, path, children.Index(i))
		}
	}
	trees := reflect.ValueOf(api.router).Elem().FieldByName("trees")
	for _, method := range trees.MapKeys() {
		walk(method.String(), "", trees.MapIndex(method))
	}
	if routes < 40 {
		t.Errorf("the walk found %d routes only", routes)
	}
	if len(left) > 0 {
		t.Errorf("permissions for routes that do not exist: %q", slices.Sorted(maps.Keys(left)))
	}
}

// TestRouteWithoutPermissions checks that a route missing from the table is denied to everyone,
// even if the ledger is unprotected.
func TestRouteWithoutPermissions(t *testing.T) {
	for route := range routePermissions() {
		needs := routePermissions()
		delete(needs, route)
		m := newModel()
		api := newAPI(Options{Backend: Always(m)}, needs)
		request := strings.NewReplacer("*key", "a", ":name", "a").Replace(route)
		if route == unroutedPattern {
			request = "GET /v1/nothing"
		}
		doRequest(api, request, "").wantProblem(t, 403, codeForbidden)
		ring := protectModel(t, m)
		doRequest(api, request, "", bearer(ring["admin"])).wantProblem(t, 403, codeForbidden)
	}
	if (&access.Principal{Role: access.Admin}).May(0) {
		t.Error("the zero permission is granted")
	}
}
