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

// declaredRoutes returns the declarations of all routes, by pattern.
func declaredRoutes() map[string]routeSpec {
	specs := make(map[string]routeSpec)
	for _, spec := range newAPI(Options{Backend: serving(newModel())}).declareRoutes() {
		specs[spec.pattern] = spec
	}
	return specs
}

// newAPIWithNeeds returns an API in which the route with the given pattern, if there is one, requires
// needs instead of its declared permissions.
func newAPIWithNeeds(m *model, pattern string, needs []access.Permission) *API {
	api := newAPI(Options{Backend: serving(m)})
	specs := api.declareRoutes()
	for i := range specs {
		if specs[i].pattern == pattern {
			specs[i].needs = needs
		}
	}
	api.addRoutes(specs)
	return api
}

// TestEveryRouteHasPermissions compares the declarations with the router's own trees, so that it
// finds routes however they were registered.
func TestEveryRouteHasPermissions(t *testing.T) {
	api := New(Options{Backend: serving(newModel())})
	declared, left := declaredRoutes(), declaredRoutes()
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
			if len(declared[method+" "+path].needs) == 0 {
				t.Errorf("%s %s declares no permissions", method, path)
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
		t.Errorf("declared routes that the router lacks: %q", slices.Sorted(maps.Keys(left)))
	}
}

// TestRouteWithoutPermissions checks that a route that declares none is denied to everyone,
// even if the ledger is unprotected.
func TestRouteWithoutPermissions(t *testing.T) {
	for route := range declaredRoutes() {
		m := newModel()
		api := newAPIWithNeeds(m, route, nil)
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
