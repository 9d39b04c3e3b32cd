package httpapi

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/julienschmidt/httprouter"

	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/internal/security/access"
)

// API is the HTTP handler. It is safe for concurrent use and holds nothing that needs closing.
type API struct {
	opt     Options
	router  *httprouter.Router
	budget  *quota.Budget
	metrics *metrics
	fixed   fixedHeaders
	ids     requestIDs

	// keyed serves keys, and other everything that has no route; both by method, with "" for
	// the methods that are not named. Read only once New is done.
	keyed map[string]*route
	other map[string]*route

	needs     map[string][]access.Need // routeNeeds
	callers   callers
	origins   *origins
	preflight *route // of what a browser asks before the request of a page

	draining atomic.Bool     // the server is about to shut down
	closing  context.Context // done once the server shuts down
	close    context.CancelFunc

	calls    sync.Pool // of *call
	pieces   sync.Pool // of *[readPiece]byte
	inFlight atomic.Int64
	synced   atomic.Pointer[authBackend] // the backend that has passed a read barrier since it started; nil if none
}

// route is one handler under one method.
type route struct {
	class   class
	method  string
	handler func(*call) error
	writes  bool // a failure may leave an entry behind
	batch   bool // a failure names one of several operations
	brief   bool // answers at once, or waits on nothing that a passed read deadline would end
	metrics *routeMetrics
	path    string // as the router has it; empty for what has no route
	probe   bool   // is always answered, whoever has asked how often
	mends   bool   // changes nothing but copies that are damaged, and so may go on without a majority
	offline bool   // is for a node without a leader, and so goes by the keys that the node knew last

	params []string // of the query

	needs    []access.Need // of whoever asks, one of them
	public   bool          // nobody is asked who it is
	operates bool          // changes the cluster, the node or the keys
}

// New returns the handler for opt.Backend. It registers its metrics once; a second API on the same Registerer is a
// mistake in the wiring, and panics as prometheus.MustRegister does.
func New(opt Options) *API { return newAPI(opt, routeNeeds()) }

func newAPI(opt Options, needs map[string][]access.Need) *API {
	opt = opt.withDefaults()
	a := &API{
		opt:    opt,
		needs:  needs,
		router: httprouter.New(),
		budget: quota.NewBudget(opt.MaxInflightBytes, opt.BudgetWait),
		fixed:  newFixedHeaders(),
		ids:    newRequestIDs(),
		keyed:  make(map[string]*route),
		other:  make(map[string]*route),
	}
	a.calls.New = func() any { return new(call) }
	a.pieces.New = func() any { return new([readPiece]byte) }
	a.metrics = newMetrics(a)
	a.callers = newCallers(opt, a.metrics)
	a.closing, a.close = context.WithCancel(context.Background())
	a.origins = newOrigins(opt.Origins)
	a.preflight = &route{class: classOther, method: http.MethodOptions, handler: servePreflight}
	a.prepare(a.preflight, []access.Need{access.Nothing})
	// Lookup alone is used, and it neither redirects nor cleans; the switches say so to whoever reads this.
	a.router.RedirectTrailingSlash = false
	a.router.RedirectFixedPath = false
	a.router.HandleMethodNotAllowed = false
	a.router.HandleOPTIONS = false
	a.routes()
	return a
}

// routes fills the router. Every GET is a HEAD as well.
func (a *API) routes() {
	opt := &a.opt
	kv := bind(kvHandler{opt: opt, pieces: &a.pieces})
	lists := bind(listHandler{})
	proofs := bind(proofHandler{opt: opt})
	streams := bind(newStreamHandler(a.closing, opt, a.budget))
	cluster := bind(clusterHandler{})
	admin := bind(adminHandler{opt: opt, closing: a.closing, backups: newSeats("backups", maxBackups, opt.Registerer)})
	keys := bind(keysHandler{})
	health := bind(healthHandler{opt: opt, metrics: a.metrics, budget: a.budget, inFlight: &a.inFlight, draining: &a.draining})

	get := func(path string, cl class, h func(*call) error) {
		a.add(path, &route{class: cl, method: http.MethodGet, handler: h})
		a.add(path, &route{class: cl, method: http.MethodHead, handler: h})
	}
	for _, rt := range []*route{
		{class: classKVGet, method: http.MethodGet, handler: kv(kvHandler.getKey), brief: true},
		{class: classKVGet, method: http.MethodHead, handler: kv(kvHandler.getKey)},
		{class: classKVPut, method: http.MethodPut, handler: kv(kvHandler.putKey), writes: true, brief: true},
		{class: classKVDelete, method: http.MethodDelete, handler: kv(kvHandler.deleteKey), writes: true},
	} {
		a.add("/v1/kv/*key", rt)
		a.keyed[rt.method] = rt
	}
	get("/v1/history/*key", classHistory, lists(listHandler.listHistory))
	get("/v1/range", classRange, lists(listHandler.listRange))
	get("/v1/entries", classEntries, lists(listHandler.listEntries))
	a.add("/v1/batch", &route{class: classBatch, method: http.MethodPost, handler: kv(kvHandler.writeBatch),
		writes: true, batch: true})
	get("/v1/watch", classWatch, streams(streamHandler.serveWatch))
	a.add("/v1/stream", &route{class: classStream, method: http.MethodPost, handler: streams(streamHandler.serveStream), writes: true})
	get("/verify/*key", classVerify, proofs(proofHandler.proveInclusion))
	get("/v1/proof/consistency", classConsistency, proofs(proofHandler.proveConsistency))
	get("/v1/proof/latest/*key", classLatestProof, proofs(proofHandler.proveLatest))
	get("/v1/proof/range", classRangeProof, proofs(proofHandler.proveRange))
	get("/v1/manifest", classManifest, admin(adminHandler.getManifest))
	get("/v1/segments", classManifest, admin(adminHandler.listSegments))
	a.add("/v1/admin/seal", &route{class: classAdmin, method: http.MethodPost, handler: admin(adminHandler.runSeal)})
	a.add("/v1/admin/compact", &route{class: classAdmin, method: http.MethodPost, handler: admin(adminHandler.runCompaction)})
	a.add("/v1/admin/tier", &route{class: classAdmin, method: http.MethodPost, handler: admin(adminHandler.runTiering)})
	get("/v1/admin/tier", classAdmin, admin(adminHandler.getTierStatus))
	a.add("/v1/admin/scrub", &route{class: classAdmin, method: http.MethodPost, handler: admin(adminHandler.runScrub), mends: true})
	a.add("/v1/admin/backup", &route{class: classAdmin, method: http.MethodPost, handler: admin(adminHandler.sendBackup)})
	for _, method := range []string{http.MethodGet, http.MethodHead} {
		a.add("/v1/admin/tail/:cluster", &route{class: classAdmin, method: method, handler: admin(withRejoiner(adminHandler.sendTail)), offline: true})
		a.add("/v1/admin/failback", &route{class: classAdmin, method: method, handler: admin(withRejoiner(adminHandler.serveFailback)), offline: true})
	}
	a.add("/v1/admin/failback", &route{class: classAdmin, method: http.MethodPost, handler: admin(withRejoiner(adminHandler.serveFailback)), offline: true})
	get("/v1/admin/debug/:part", classAdmin, admin(adminHandler.getDebugPart))
	get("/v1/admin/keys", classAdmin, keys(keysHandler.listKeys))
	a.add("/v1/admin/keys", &route{class: classAdmin, method: http.MethodPost, handler: keys(keysHandler.addKey), writes: true})
	a.add("/v1/admin/keys/:name", &route{class: classAdmin, method: http.MethodDelete, handler: keys(keysHandler.revokeKey), writes: true})
	a.add("/v1/admin/keys/:name/rotate", &route{class: classAdmin, method: http.MethodPost, handler: keys(keysHandler.rotateKey), writes: true})
	get("/cluster/status", classCluster, cluster(clusterHandler.getStatus))
	get("/cluster/members", classCluster, cluster(clusterHandler.getMembers))
	get("/cluster/leader", classCluster, cluster(clusterHandler.getLeader))
	for path, handler := range map[string]func(*call) error{
		"/cluster/join": cluster(clusterHandler.addMember), "/cluster/leave": cluster(clusterHandler.removeMember),
		"/cluster/promote": cluster(clusterHandler.promoteMember), "/cluster/demote": cluster(clusterHandler.demoteMember), "/cluster/transfer": cluster(clusterHandler.transferLeadership),
		"/cluster/upgrade/confirm": cluster(clusterHandler.confirmUpgrade),
	} {
		a.add(path, &route{class: classCluster, method: http.MethodPost, handler: handler, writes: true})
	}
	a.add("/cluster/failover", &route{class: classCluster, method: http.MethodPost, handler: cluster(clusterHandler.startFailover), offline: true})
	get("/checkpoint", classCheckpoint, proofs(proofHandler.getCheckpoint))
	get("/checkpoint/key", classCheckpoint, proofs(proofHandler.getVerifierKeys))
	get("/checkpoint/key/changes", classCheckpoint, proofs(proofHandler.getKeyChanges))
	a.add("/v1/admin/signing/rotate", &route{class: classAdmin, method: http.MethodPost, handler: keys(keysHandler.rotateSigningKey), writes: true})
	get("/tile/*tile", classTile, proofs(proofHandler.getTile))
	get("/health", classHealth, health(healthHandler.getHealth))
	get("/livez", classHealth, health(healthHandler.getLiveness))
	get("/readyz", classHealth, health(healthHandler.getReadiness))
	get("/metrics", classMetrics, health(healthHandler.getMetricsSummary))
	get("/metrics/prometheus", classMetrics, health(healthHandler.getMetricsText))
	get("/v1/openapi.yaml", classIndex, serveOpenAPI)
	get("/", classIndex, health(healthHandler.getIndex))
	for _, method := range append(knownMethods(), "") {
		rt := &route{class: classOther, method: method, handler: a.serveUnrouted}
		a.prepare(rt, a.needs[unroutedNeeds])
		a.other[method] = rt
	}
}

// prepare gives a route its metrics, and says who may use it.
func (a *API) prepare(rt *route, needs []access.Need) {
	a.metrics.prepare(rt)
	rt.needs = needs
	rt.public = slices.Contains(needs, access.Nothing)
	rt.operates = rt.method != http.MethodGet && rt.method != http.MethodHead &&
		(slices.Contains(needs, access.Operate) || slices.Contains(needs, access.Administer))
}

func (a *API) add(path string, rt *route) {
	rt.path, rt.probe = path, path == "/livez" || path == "/readyz"
	rt.params = paramsOf(rt.method, path)
	a.prepare(rt, a.needsOf(rt.method, path))
	a.router.Handle(rt.method, path, func(w http.ResponseWriter, r *http.Request, ps httprouter.Params) {
		raw := ""
		if len(ps) > 0 {
			raw = strings.TrimPrefix(ps[0].Value, "/") // with which a catch-all begins
		}
		a.serve(rt, raw, w, r)
	})
}

// knownMethods are those that the metrics name; what a client makes up is counted as other.
func knownMethods() []string {
	return []string{http.MethodGet, http.MethodHead, http.MethodPut, http.MethodPost, http.MethodDelete,
		http.MethodOptions, http.MethodPatch, http.MethodConnect, http.MethodTrace}
}

// ServeHTTP routes by the raw path of the request's target.
func (a *API) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	path, _ := splitTarget(r)
	if a.origins.asks(r) {
		a.serve(a.preflight, path, w, r)
		return
	}
	if key, ok := keyOf(path); ok { // before the router, which allocates
		if rt := a.keyed[r.Method]; rt != nil {
			a.serve(rt, key, w, r)
			return
		}
	}
	if handle, params, _ := a.router.Lookup(r.Method, path); handle != nil {
		handle(w, r, params)
		return
	}
	rt := a.other[r.Method]
	if rt == nil {
		rt = a.other[""]
	}
	a.serve(rt, path, w, r)
}

// keyOf returns the raw key of a path that names one, in either form.
func keyOf(path string) (rawKey string, ok bool) {
	if rawKey, ok = strings.CutPrefix(path, "/v1/kv/"); ok {
		return rawKey, true
	}
	return shortForm(path)
}

// shortForm returns the raw key of a path with a single segment that is no reserved word, in either spelling: a word
// is not made into a key by percent-encoding it.
func shortForm(path string) (rawKey string, ok bool) {
	if len(path) < 2 || path[0] != '/' {
		return "", false
	}
	segment := path[1:]
	if strings.IndexByte(segment, '/') >= 0 || reserved(segment) {
		return "", false
	}
	if strings.IndexByte(segment, '%') >= 0 {
		if plain, ok := unescape(nil, segment); ok && reserved(string(plain)) {
			return "", false
		}
	}
	return segment, true
}

// unrouted answers what no route takes: OPTIONS, 405 where another method is served, else 404.
func (a *API) serveUnrouted(c *call) error {
	allow := a.allowed(c.req.rawKey)
	switch {
	case allow == "":
		return noRoute()
	case c.req.Method == http.MethodOptions:
		c.resp.head.add("Allow", allow)
		c.resp.send(http.StatusNoContent, nil)
		return nil
	}
	return &problem{status: http.StatusMethodNotAllowed, code: codeMethodNotAllowed, allow: allow,
		detail: "this path takes " + allow}
}

// allowed lists the methods that are served at a path; "" when there is none.
func (a *API) allowed(path string) string {
	_, short := shortForm(path)
	var methods []string
	for _, method := range knownMethods() {
		if handle, _, _ := a.router.Lookup(method, path); handle != nil || short && a.keyed[method] != nil {
			methods = append(methods, method)
		}
	}
	if methods == nil {
		return ""
	}
	return strings.Join(append(methods, http.MethodOptions), ", ")
}
