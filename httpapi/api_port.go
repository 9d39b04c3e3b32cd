package httpapi

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/server/httpserver"
)

// Port serves the API on a listener's connections.
type Port struct {
	*httpserver.Server
	api *API
}

// portPaths holds the paths that get special treatment before a request is routed.
type portPaths struct {
	health, metrics []string // of the routes in these classes
	common          []string // of the common routes without a parameter
	commonPrefixes  []string // of the common routes that end in a catch-all parameter
}

// add records the path of a route.
func (p *portPaths) add(path string, spec routeSpec) {
	switch spec.class {
	case classHealth:
		p.health = append(p.health, path)
	case classMetrics:
		p.metrics = append(p.metrics, path)
	}
	if !spec.common {
		return
	}
	prefix, _, hasCatchAll := strings.Cut(path, "*")
	if hasCatchAll {
		p.commonPrefixes = append(p.commonPrefixes, prefix)
	} else {
		p.common = append(p.common, path)
	}
}

// Port returns the server that a node uses for the API. It extends opt with the API's rejection
// responses and with a function that recognizes key paths.
func (a *API) Port(opt httpserver.Options) Port {
	body := appendProblem(nil, badRequest("this port requires TLS; use https:// instead of http://"), nil)
	opt.NeedsTLS = fmt.Appendf(nil,
		"HTTP/1.1 400 Bad Request\r\nCache-Control: no-store\r\nContent-Type: application/problem+json\r\n"+
			"Content-Length: %d\r\nConnection: close\r\n\r\n%s", len(body), body)
	opt.Common, opt.Full, opt.Registerer = a.isCommonPath, a.overflowHandler(), a.opt.Registerer
	return Port{httpserver.New(a.Server(), opt), a}
}

// Drain directs clients and load balancers to other nodes: /readyz returns 503, and connections are
// closed after each response. Requests are still served.
func (p Port) Drain() {
	p.Server.Drain()
	p.api.draining.Store(true)
}

// Probes returns a handler that serves only the health routes.
func (a *API) Probes() http.Handler {
	mux := http.NewServeMux()
	for _, path := range a.portPaths.health {
		mux.Handle("GET "+path, a)
	}
	return mux
}

// isCommonPath reports whether a path is served on the port's fast path. See routeSpec.common.
func (a *API) isCommonPath(path string) bool {
	if _, isKey := keyFromPath(path); isKey {
		return true
	}
	isPrefix := func(prefix string) bool { return strings.HasPrefix(path, prefix) }
	return slices.Contains(a.portPaths.common, path) || slices.ContainsFunc(a.portPaths.commonPrefixes, isPrefix)
}

// overflowHandler returns the handler for connections above the connection limit. Health and
// metrics routes are still served.
func (a *API) overflowHandler() http.HandlerFunc {
	rejection := *a.fallbackRoutes[""]
	rejection.public, rejection.probe = true, true
	rejection.handler = func(*call) error {
		return overloaded("the node has reached its connection limit, and nothing was applied; use fewer " +
			"connections, or raise limits.max_connections and the node's open file limit (ulimit -n)")
	}
	return func(w http.ResponseWriter, r *http.Request) {
		path, _ := splitTarget(r)
		if slices.Contains(a.portPaths.health, path) || slices.Contains(a.portPaths.metrics, path) {
			a.ServeHTTP(w, r)
			return
		}
		a.serve(&rejection, path, w, r)
	}
}
