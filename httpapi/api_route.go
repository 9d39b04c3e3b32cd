package httpapi

import (
	"net/http"
	"slices"
	"strings"

	"github.com/julienschmidt/httprouter"

	"github.com/scribe-ledger/scribe/internal/security/access"
)

// A route is a handler for one method and path.
type route struct {
	class   routeClass
	method  string
	handler func(*call) error
	writes  bool // a failed request may still have appended an entry
	batch   bool // errors identify one of several operations
	brief   bool // never blocks on anything that an expired read deadline would cancel
	metrics *routeMetrics
	path    string // router pattern; empty for fallback routes
	probe   bool   // exempt from rate limits
	repairs bool   // only repairs corrupt copies, so it can run without a quorum
	relayed bool   // another member has authorized the request

	params     []string // accepted query parameters
	auditEvent string   // see routeAuditEvents

	needs          []access.Permission // the caller must have one of these permissions
	public         bool                // requires no authentication
	administrative bool                // changes the cluster, the node or the access keys
	lastKeys       lastKeysPolicy      // when the route works although the current access keys are unknown
}

// prepareRoute sets a route's metrics and required permissions.
func (a *API) prepareRoute(rt *route, needs []access.Permission) {
	a.metrics.registerRoute(rt)
	rt.needs = needs
	rt.public = slices.Contains(needs, access.Nothing)
	rt.administrative = rt.method != http.MethodGet && rt.method != http.MethodHead &&
		slices.ContainsFunc(needs, isAdministrative)
}

// isAdministrative reports whether a permission concerns the ledger's operation, and not its data.
func isAdministrative(need access.Permission) bool {
	switch need {
	case access.Operate, access.AddMembers, access.BackUp, access.Administer, access.Provision, access.Expire:
		return true
	}
	return false
}

func (a *API) addRoute(path string, rt *route) {
	rt.path, rt.probe = path, path == "/livez" || path == "/readyz"
	rt.params, rt.auditEvent = paramsOf(rt.method, path), auditEventOf(rt.method, path)
	a.prepareRoute(rt, a.permissionsFor(rt.method, path))
	a.addRelayedRoutes(path, rt)
	a.router.Handle(rt.method, path, func(w http.ResponseWriter, r *http.Request, ps httprouter.Params) {
		raw := ""
		if len(ps) > 0 {
			raw = strings.TrimPrefix(ps[0].Value, "/") // a catch-all parameter starts with a slash
		}
		a.serve(rt, raw, w, r)
	})
}
