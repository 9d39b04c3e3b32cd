package httpapi

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/julienschmidt/httprouter"

	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/server/privacy"
)

// API is the HTTP handler. It is safe for concurrent use and does not need to be closed.
type API struct {
	opt       Options
	router    *httprouter.Router
	budget    *quota.Budget
	scans     *scanQueue
	coldReads *quota.Slots // see limit_coldreads.go
	evidence  *evidenceLimits
	metrics   *metrics
	fixed     fixedHeaders
	ids       requestIDs

	erasedRuns    erasedRuns
	ownOrigin     ownOrigin
	writerHistory privacy.WriterHistory

	// keyRoutes serves single keys, and fallbackRoutes serves paths that match no route. Both are
	// indexed by method, with "" for unknown methods. They are read-only after New returns.
	keyRoutes      map[string]*route
	fallbackRoutes map[string]*route
	relayedRoutes  map[string]*route // by path; see ServeRelayed
	portPaths      portPaths
	homeLinks      map[string]string // the paths that / lists, by name

	callers   callers
	logs      requestLogs
	origins   *corsPolicy
	preflight *route // serves CORS preflight requests
	erasable  *route // serves puts that require a subject
	console   *route // serves the files of the web console

	draining      atomic.Bool     // the server is about to shut down
	closing       context.Context // done once the server shuts down
	cancelClosing context.CancelFunc

	leases    leaseMonitor
	calls     sync.Pool // of *call
	chunkPool sync.Pool // of *[readChunkSize]byte
	inFlight  atomic.Int64
	admitted  atomic.Uint64 // numbers the requests
	// the backend that has passed a read barrier since it started; nil if none
	synced atomic.Pointer[Backend]
}

// New returns the handler for opt.Backend and registers its metrics. Like prometheus.MustRegister,
// it panics if another API has already used the same Registerer.
func New(opt Options) *API {
	a := newAPI(opt)
	a.addRoutes(a.declareRoutes())
	return a
}

// newAPI returns an API to which the routes have yet to be added.
func newAPI(opt Options) *API {
	opt = opt.withDefaults()
	a := &API{
		opt:            opt,
		router:         httprouter.New(),
		budget:         quota.NewBudget(opt.MaxInflightBytes, opt.BudgetWait),
		fixed:          newFixedHeaders(),
		ids:            newRequestIDs(),
		keyRoutes:      make(map[string]*route),
		fallbackRoutes: make(map[string]*route),
		relayedRoutes:  make(map[string]*route),
		homeLinks:      make(map[string]string),
	}
	a.leases.backend = opt.Backend
	a.calls.New = func() any { return new(call) }
	a.chunkPool.New = func() any { return new([readChunkSize]byte) }
	a.metrics = newMetrics(a)
	a.scans = newScanQueue(&a.opt)
	a.coldReads = quota.NewSlotsPerCaller(coldReadsPerCaller)
	a.evidence = newEvidenceLimits(opt.Registerer, opt.MaxRequestMemory)
	a.callers = newRateLimits(opt, a.metrics)
	a.closing, a.cancelClosing = context.WithCancel(context.Background())
	a.logs = newRequestLogs(&a.opt)
	a.origins = newCORSPolicy(opt.Origins)
	public := anyOf(access.Nothing)
	a.preflight = a.newRoute(http.MethodOptions, routeSpec{class: classOther, handler: servePreflight, needs: public, whileClosed: true})
	a.console = a.newRoute(http.MethodGet, routeSpec{class: classHome, handler: a.serveConsole, needs: public, whileClosed: true})
	// Only Lookup is used, which neither redirects nor cleans paths. These settings document that.
	a.router.RedirectTrailingSlash = false
	a.router.RedirectFixedPath = false
	a.router.HandleMethodNotAllowed = false
	a.router.HandleOPTIONS = false
	return a
}

// knownMethods returns the methods that have their own metric label. All others are counted as
// "other".
func knownMethods() []string {
	return []string{http.MethodGet, http.MethodHead, http.MethodPut, http.MethodPost, http.MethodDelete,
		http.MethodOptions, http.MethodPatch, http.MethodConnect, http.MethodTrace}
}

// ServeHTTP routes the request by the raw path of its target.
func (a *API) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	path, _ := splitTarget(r)
	if a.origins.isPreflight(r) {
		a.serve(a.preflight, path, w, r)
		return
	}
	if key, ok := keyFromPath(path); ok { // bypass the router, which allocates
		if rt := a.keyRoutes[r.Method]; rt != nil {
			a.serve(rt, key, w, r)
			return
		}
	}
	if key, ok := strings.CutPrefix(path, erasablePrefix); ok && r.Method == http.MethodPut {
		a.serve(a.erasable, key, w, r)
		return
	}
	if a.isConsoleRequest(r, path) {
		a.serve(a.console, path, w, r)
		return
	}
	if handle, params, _ := a.router.Lookup(r.Method, path); handle != nil {
		handle(w, r, params)
		return
	}
	rt := a.fallbackRoutes[r.Method]
	if rt == nil {
		rt = a.fallbackRoutes[""]
	}
	a.serve(rt, path, w, r)
}

// keyFromPath returns the undecoded key of a path of the form /v1/kv/{key} or /{key}.
func keyFromPath(path string) (rawKey string, ok bool) {
	if rawKey, ok = strings.CutPrefix(path, "/v1/kv/"); ok {
		return rawKey, true
	}
	return parseShortForm(path)
}

// parseShortForm returns the undecoded key of a single-segment path. Reserved words are not keys,
// even if they are percent-encoded.
func parseShortForm(path string) (rawKey string, ok bool) {
	if len(path) < 2 || path[0] != '/' {
		return "", false
	}
	segment := path[1:]
	if strings.IndexByte(segment, '/') >= 0 || isReservedWord(segment) {
		return "", false
	}
	if strings.IndexByte(segment, '%') >= 0 {
		if plain, ok := appendUnescaped(nil, segment); ok && isReservedWord(string(plain)) {
			return "", false
		}
	}
	return segment, true
}

// serveUnrouted handles requests that match no route. It serves OPTIONS requests. For other methods
// it returns 405 if the path exists, and 404 otherwise.
func (a *API) serveUnrouted(c *call) error {
	allow := a.allowedMethods(c.req.rawKey)
	switch {
	case allow == "":
		return noRoute()
	case c.req.Method == http.MethodOptions:
		c.resp.head.add("Allow", allow)
		c.resp.send(http.StatusNoContent, nil)
		return nil
	}
	return &problem{status: http.StatusMethodNotAllowed, code: codeMethodNotAllowed, allow: allow,
		detail: "this path supports only " + allow}
}

// allowedMethods returns the Allow header for path, or "" if no method is supported.
func (a *API) allowedMethods(path string) string {
	_, short := parseShortForm(path)
	var methods []string
	for _, method := range knownMethods() {
		if handle, _, _ := a.router.Lookup(method, path); handle != nil || (short && a.keyRoutes[method] != nil) {
			methods = append(methods, method)
		}
	}
	if methods == nil {
		return ""
	}
	return strings.Join(append(methods, http.MethodOptions), ", ")
}
