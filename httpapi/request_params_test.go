package httpapi

import (
	"net/http"
	"regexp"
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

func TestEveryRouteChecksItsParameters(t *testing.T) {
	api := New(Options{Backend: serving(newModel())})
	patterns := []string{"GET /short", "PUT /short", "DELETE /short"}
	for pattern := range declaredRoutes() {
		if pattern != unroutedPattern {
			patterns = append(patterns, pattern)
		}
	}

	isLenient := regexp.MustCompile(`^\w+ /($|health|livez|readyz|metrics|cluster/|checkpoint|tile/)`)
	for _, pattern := range patterns {
		request := strings.NewReplacer(":", "", "*", "").Replace(pattern) + "?_=1&misspelled=1"
		got := doRequest(api, request, "")
		if isLenient.MatchString(pattern) {
			if ignored := got.header.Get("X-Scribe-Ignored"); ignored != "misspelled" {
				t.Errorf("%s ignores %q", request, ignored)
			}
			continue
		}

		got.wantStatus(t, http.StatusBadRequest)
		if !strings.Contains(got.body, "query parameter misspelled") {
			t.Errorf("%s does not name the parameter: %s", request, got.body)
		}
	}
	doRequest(api, "GET /v1/kv/short", "").wantStatus(t, http.StatusNotFound)
}

func TestKnownParametersAreAccepted(t *testing.T) {
	api := New(Options{Backend: serving(newModel())})
	doRequest(api, "PUT /a?_=1", "").wantStatus(t, http.StatusCreated)
	for _, request := range []string{"GET /v1/range?", "GET /v1/range?limit=1&&%70refix=a&", "GET /a?as_of_seq=0&_=1700000000&_"} {
		doRequest(api, request, "").wantStatus(t, http.StatusOK)
	}
}

func TestUnknownParameterGetsAdvice(t *testing.T) {
	api := New(Options{Backend: serving(newModel())})
	for request, want := range map[string]string{
		"GET /a?asof_seq=0":         "it takes proof, stored, seq, as_of_seq",
		"GET /v1/entries?reverse=1": "it takes from",
		"GET /v1/manifest?=1":       "it takes none",
		"GET /v1/index/i?eq[]=1":    "one eq for each field",
		"GET /v1/range?filter=a&&b": "ends the parameter",
		"PUT /v1/kv/a?if_match=1":   "as headers",
		"PUT /a?If-None-Match=*":    "as headers",
		"PUT /a?idempotency_key=k":  "as headers",
		"PUT /a?subject=ann":        subjectHeader,
	} {
		got := doRequest(api, request, "")
		got.wantStatus(t, http.StatusBadRequest)
		if !strings.Contains(got.body, want) {
			t.Errorf("%s: got %s, want %q", request, got.body, want)
		}
	}
	doRequest(api, "GET /v1/kv/a", "").wantStatus(t, http.StatusNotFound)
}

func TestIgnoredParameters(t *testing.T) {
	api := New(Options{Backend: serving(newModel())})
	for request, want := range map[string]string{
		"GET /livez":                              "",
		"GET /livez?limt=1&x&limt=2":              "limt, x",
		"GET /livez?a%0D%0Ab,c=1&%zz":             "a%0D%0Ab%2Cc, %25zz",
		"GET /livez?a&b&c&d&e&f&g&h&i":            "a, b, c, d, e, f, g, h",
		"GET /livez?" + strings.Repeat("n", 1000): strings.Repeat("n", maxUnknownNameBytes),
		"GET /v1/nothing?a":                       "",
	} {
		if got := doRequest(api, request, "").header.Get("X-Scribe-Ignored"); got != want {
			t.Errorf("%.60s: ignored %q, want %q", request, got, want)
		}
	}
}
