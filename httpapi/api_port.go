package httpapi

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/scribe-ledger/scribe/internal/server/httpserver"
)

// Port serves the API on a listener's connections.
type Port struct {
	*httpserver.Server
	api *API
}

// Port returns the server that a node uses for the API. It extends opt with the API's rejection
// responses and with a function that recognizes key paths.
func (a *API) Port(opt httpserver.Options) Port {
	body := appendProblem(nil, badRequest("this port requires TLS; use https:// instead of http://"), nil)
	opt.NeedsTLS = fmt.Appendf(nil,
		"HTTP/1.1 400 Bad Request\r\nCache-Control: no-store\r\nContent-Type: application/problem+json\r\n"+
			"Content-Length: %d\r\nConnection: close\r\n\r\n%s", len(body), body)
	opt.Common, opt.Full, opt.Registerer = isCommonPath, a.overflowHandler(), a.opt.Registerer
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
	for _, path := range []string{"/livez", "/readyz", "/health"} {
		mux.Handle("GET "+path, a)
	}
	return mux
}

// isCommonPath reports whether a path is that of a key, of a batch, or of a proof that verifying
// clients request with their reads and writes.
func isCommonPath(path string) bool {
	switch path {
	case "/v1/batch", "/v1/proof/answer", "/v1/proof/state", "/v1/proof/consistency":
		return true
	case "/v1/proof/access", "/checkpoint/key", "/livez":
		// A client requests these rarely, but its connection would never return to the fast path.
		return true
	}
	_, isKey := keyFromPath(path)
	return isKey || strings.HasPrefix(path, erasablePrefix) ||
		strings.HasPrefix(path, "/v1/proof/latest/") || strings.HasPrefix(path, "/verify/")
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
		switch path, _ := splitTarget(r); path {
		case "/livez", "/readyz", "/health", "/metrics", "/metrics/prometheus":
			a.ServeHTTP(w, r)
		default:
			a.serve(&rejection, path, w, r)
		}
	}
}
