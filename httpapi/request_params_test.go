package httpapi

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
)

// TestEveryRouteIsDescribed compares routes and query parameters with openapi.yaml in both
// directions. It relies on TestEveryRouteHasPermissions to show that the declarations are exactly
// the router's routes.
func TestEveryRouteIsDescribed(t *testing.T) {
	doc, err := openapi3.NewLoader().LoadFromData([]byte(openAPIText))
	if err != nil {
		t.Fatal(err)
	}
	declared, left := declaredRoutes(), declaredRoutes()
	delete(left, unroutedPattern)
	for path, item := range doc.Paths.Map() {
		short := path == "/{key}"
		if path = strings.NewReplacer("{part}", ":part", "{cluster}", ":cluster", "{name}", ":name", "{id}", ":id", "{", "*", "}", "").Replace(path); short {
			path = "/v1/kv/*key"
		}
		for method, op := range item.Operations() {
			route := method + " " + path
			spec, isDeclared := declared[route]
			if !isDeclared {
				t.Errorf("%s is documented but not served", route)
			}
			if !short {
				delete(left, route)
			}
			var described []string
			for _, p := range op.Parameters {
				if p.Value.In == "query" {
					described = append(described, p.Value.Name)
				}
			}
			slices.Sort(described)
			if known := slices.Sorted(slices.Values(spec.params)); !slices.Equal(known, described) {
				t.Errorf("%s accepts %q, but %q are documented", route, known, described)
			}
		}
	}
	for route := range left {
		t.Errorf("%s is served but not documented", route)
	}
}

func TestIgnoredParameters(t *testing.T) {
	api := New(Options{Backend: Always(newModel())})
	for request, want := range map[string]string{
		"GET /v1/range":                           "",
		"GET /v1/range?limit=1&&%70refix=a":       "",
		"GET /v1/range?limt=1&prefix=a&x&limt=2":  "limt, x",
		"HEAD /v1/range?limit=0&from=1":           "from",
		"GET /none?limit=1":                       "limit",
		"PUT /v1/kv/a?seq=1":                      "seq",
		"GET /livez?a%0D%0Ab,c=1&%zz":             "a%0D%0Ab%2Cc, %25zz",
		"GET /livez?a&b&c&d&e&f&g&h&i":            "a, b, c, d, e, f, g, h",
		"GET /livez?" + strings.Repeat("n", 1000): strings.Repeat("n", maxIgnoredBytes),
		"GET /v1/nothing?a":                       "",
	} {
		if got := doRequest(api, request, "").header.Get("X-Scribe-Ignored"); got != want {
			t.Errorf("%.60s: ignored %q, want %q", request, got, want)
		}
	}
}

func TestConditionInTheQueryOfAWriteIsRejected(t *testing.T) {
	api := New(Options{Backend: Always(newModel())})
	for _, request := range []string{"PUT /v1/kv/a?if_match=1", "PUT /a?If-None-Match=*", "PUT /a?idempotency_key=k"} {
		doRequest(api, request, "").wantStatus(t, http.StatusBadRequest)
	}
	doRequest(api, "GET /v1/kv/a", "").wantStatus(t, http.StatusNotFound)
}
