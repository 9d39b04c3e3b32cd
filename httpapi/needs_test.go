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

// TestEveryRouteHasNeeds walks the router itself, so that a route is found however it came there, and holds it against the table.
func TestEveryRouteHasNeeds(t *testing.T) {
	api := New(Options{Backend: Always(newModel())})
	left := routeNeeds()
	delete(left, unroutedNeeds)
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
			if _, ok := routeNeeds()[method+" "+path]; !ok {
				t.Errorf("%s %s is not in the table of needs", method, path)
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
		t.Errorf("needs of routes that do not exist: %q", slices.Sorted(maps.Keys(left)))
	}
}

// TestRouteWithoutNeeds: what is missing in the table is refused to everybody, also while the ledger is open.
func TestRouteWithoutNeeds(t *testing.T) {
	for route := range routeNeeds() {
		needs := routeNeeds()
		delete(needs, route)
		m := newModel()
		api := newAPI(Options{Backend: Always(m)}, needs)
		request := strings.NewReplacer("*key", "a", ":name", "a").Replace(route)
		if route == unroutedNeeds {
			request = "GET /v1/nothing"
		}
		ask(api, request, "").problem(t, 403, codeForbidden)
		ring := protect(t, m)
		ask(api, request, "", bearer(ring["admin"])).problem(t, 403, codeForbidden)
	}
	if (&access.Principal{Role: access.Admin}).May(0) {
		t.Error("the zero need is granted")
	}
}
