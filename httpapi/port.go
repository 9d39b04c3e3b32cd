package httpapi

import (
	"fmt"
	"net/http"

	"github.com/scribe-ledger/scribe/internal/server/httpserver"
)

// Port is the API on the connections of a port.
type Port struct {
	*httpserver.Server
	api *API
}

// Port returns what a node serves the API with. It adds to opt what only the API knows: its refusals, and the paths of keys.
func (a *API) Port(opt httpserver.Options) Port {
	body := appendProblem(nil, badRequest("this port takes TLS: use https:// in place of http://"), nil)
	opt.NeedsTLS = fmt.Appendf(nil, "HTTP/1.1 400 Bad Request\r\nCache-Control: no-store\r\nContent-Type: application/problem+json\r\n"+
		"Content-Length: %d\r\nConnection: close\r\n\r\n%s", len(body), body)
	opt.Common, opt.Full, opt.Registerer = namesKey, a.full(), a.opt.Registerer
	return Port{httpserver.New(a.Server(), opt), a}
}

// Drain tells clients and load balancers to go elsewhere: /readyz says 503, and answers close their connections. All is still served.
func (p Port) Drain() {
	p.Server.Drain()
	p.api.draining.Store(true)
}

func namesKey(path string) bool {
	_, ok := keyOf(path)
	return ok
}

// full answers on a connection for which there is no room. Probes and operators still learn how the node is.
func (a *API) full() http.HandlerFunc {
	refusal := *a.other[""]
	refusal.public, refusal.probe = true, true
	refusal.handler = func(*call) error {
		return overloaded("all connections that this node allows are in use, and nothing was applied; use fewer, or raise " +
			"limits.max_connections and the node's limit of open files (ulimit -n)")
	}
	return func(w http.ResponseWriter, r *http.Request) {
		switch path, _ := splitTarget(r); path {
		case "/livez", "/readyz", "/health", "/metrics", "/metrics/prometheus":
			a.ServeHTTP(w, r)
		default:
			a.serve(&refusal, path, w, r)
		}
	}
}
