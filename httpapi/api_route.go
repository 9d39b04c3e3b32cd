package httpapi

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"github.com/julienschmidt/httprouter"

	"github.com/scribe-ledger/scribe/internal/security/access"
)

// A routeSpec declares a route. All declarations are in api_routetable.go, except those
// of the console and of preflight requests, which are in api.go.
type routeSpec struct {
	// pattern is the method and the router's path, as in "GET /v1/index/:name". A GET route also
	// serves HEAD.
	pattern string
	class   routeClass
	handler func(*call) error

	// needs lists the permissions of which the caller must have one. A route without any is denied
	// to everyone, even if the ledger is unprotected. Access to individual keys is checked by the
	// handlers. No route requires access.Read: the decrypter checks that permission when a request
	// needs the plaintext of an encrypted value.
	needs    []access.Permission
	lastKeys lastKeysPolicy // when the route works although the current access keys are unknown

	// audit is one of the Audit constants, or notAudited. Only a GET route outside /v1/admin/ and
	// /cluster/ may omit it.
	audit string

	// params lists the query parameters, including those that the route explicitly rejects. Handlers
	// never see other parameters. A test compares this list with openapi.yaml, so every parameter
	// that works is documented.
	params []string

	// level is the feature level that the cluster must have confirmed, because members of the previous
	// release would mishandle what the route writes. It is 0 if every member supports the route.
	level uint16

	writes   bool // a failed request may still have appended an entry
	finishes bool // the handler does not notice a disconnect, because it writes in several steps
	batch    bool // errors identify one of several operations
	brief    bool // never blocks on anything that an expired read deadline would cancel; not for HEAD
	probe    bool // exempt from rate limits
	repairs  bool // only repairs corrupt copies, so it can run without a quorum

	// By default a handler can use every part of the Backend that an archive reader has. member also
	// guarantees Backend.Member, as writes does. whileClosed guarantees only Status and Keys.
	member      bool
	whileClosed bool

	// common keeps a connection on the port's fast path, with any method. It is set for keys, batches
	// and the proofs that verifying clients request with their reads and writes. It is also set for
	// routes that such a client requests rarely, because a connection never returns to the fast path.
	common bool

	// relayedTypes lists the paths of a GET route that can be relayed, with the media type of their
	// responses. The responding member cannot choose the type. The route may not need more than
	// access.Operate.
	relayedTypes map[string]string

	homeName string // lists the path among the main routes at /, under this name
	homePath string // the path in that list, if it is not derived from pattern
}

// unroutedPattern is the pattern of the route that serves requests that match no other route.
const unroutedPattern = "*"

// anyOf returns the value of routeSpec.needs.
func anyOf(needs ...access.Permission) []access.Permission { return needs }

// paramNames returns the value of routeSpec.params. The names in a group are separated by spaces.
func paramNames(groups ...string) []string { return strings.Fields(strings.Join(groups, " ")) }

// A route is a routeSpec resolved for one method.
type route struct {
	routeSpec
	method     string
	path       string // the router's path; empty for fallback routes
	auditEvent string // empty if only rejected requests are audited
	metrics    *routeMetrics

	public         bool // requires no authentication
	administrative bool // changes the cluster, the node or the access keys
	relayed        bool // another member has authorized the request
}

// newRoute resolves spec for one method, and creates the route's metrics.
func (a *API) newRoute(method string, spec routeSpec) *route {
	rt := &route{routeSpec: spec, method: method}
	_, rt.path, _ = strings.Cut(spec.pattern, " ")
	rt.brief = spec.brief && method != http.MethodHead
	rt.member = spec.member || spec.writes
	rt.public = slices.Contains(spec.needs, access.Nothing)
	rt.administrative = method != http.MethodGet && method != http.MethodHead &&
		slices.ContainsFunc(spec.needs, isAdministrative)
	a.metrics.registerRoute(rt)
	return rt
}

// isAdministrative reports whether a permission concerns the ledger's operation, and not its data.
func isAdministrative(need access.Permission) bool {
	switch need {
	case access.Operate, access.AddMembers, access.BackUp, access.Administer, access.Provision, access.Expire:
		return true
	}
	return false
}

// addRoutes makes the API serve the declared routes. It panics if a declaration lacks a required
// audit event, or conflicts with another one.
func (a *API) addRoutes(specs []routeSpec) {
	for _, spec := range specs {
		if spec.pattern == unroutedPattern {
			for _, method := range append(knownMethods(), "") {
				a.fallbackRoutes[method] = a.newRoute(method, spec)
			}
			continue
		}
		method, path, _ := strings.Cut(spec.pattern, " ")
		a.addRoute(method, spec)
		if method == http.MethodGet {
			a.addRoute(http.MethodHead, spec)
			a.addRelayedRoutes(spec)
		}
		a.portPaths.add(path, spec)
		if spec.homeName != "" {
			a.homeLinks[spec.homeName] = cmp.Or(spec.homePath, pathTemplate(path))
		}
	}
}

// addRoute adds one method of a route to the router.
func (a *API) addRoute(method string, spec routeSpec) {
	rt := a.newRoute(method, spec)
	rt.auditEvent = auditEventOf(spec)
	// ServeHTTP finds the routes of single keys without the router.
	switch rt.path {
	case "/v1/kv/*key":
		a.keyRoutes[method] = rt
	case erasablePrefix + "*key":
		a.erasable = rt
	}
	a.router.Handle(method, rt.path, func(w http.ResponseWriter, r *http.Request, ps httprouter.Params) {
		raw := ""
		if len(ps) > 0 {
			raw = strings.TrimPrefix(ps[0].Value, "/") // a catch-all parameter starts with a slash
		}
		a.serve(rt, raw, w, r)
	})
}
