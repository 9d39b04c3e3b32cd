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

	erasedRuns erasedRuns
	ownOrigin  ownOrigin

	// keyRoutes serves single keys, and fallbackRoutes serves paths that match no route. Both are
	// indexed by method, with "" for unknown methods. They are read-only after New returns.
	keyRoutes      map[string]*route
	fallbackRoutes map[string]*route
	relayedRoutes  map[string]*route // by path; see ServeRelayed

	needs     map[string][]access.Permission // see routePermissions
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
	synced atomic.Pointer[authBackend]
}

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

// New returns the handler for opt.Backend and registers its metrics. Like prometheus.MustRegister,
// it panics if another API has already used the same Registerer.
func New(opt Options) *API { return newAPI(opt, routePermissions()) }

func newAPI(opt Options, needs map[string][]access.Permission) *API {
	opt = opt.withDefaults()
	a := &API{
		opt:            opt,
		needs:          needs,
		router:         httprouter.New(),
		budget:         quota.NewBudget(opt.MaxInflightBytes, opt.BudgetWait),
		fixed:          newFixedHeaders(),
		ids:            newRequestIDs(),
		keyRoutes:      make(map[string]*route),
		fallbackRoutes: make(map[string]*route),
		relayedRoutes:  make(map[string]*route),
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
	a.preflight = &route{class: classOther, method: http.MethodOptions, handler: servePreflight}
	a.prepareRoute(a.preflight, []access.Permission{access.Nothing})
	a.console = &route{class: classHome, method: http.MethodGet, handler: a.serveConsole}
	a.prepareRoute(a.console, []access.Permission{access.Nothing})
	// Only Lookup is used, which neither redirects nor cleans paths. These settings document that.
	a.router.RedirectTrailingSlash = false
	a.router.RedirectFixedPath = false
	a.router.HandleMethodNotAllowed = false
	a.router.HandleOPTIONS = false
	a.registerRoutes()
	return a
}

// registerRoutes adds all routes to the router. Every GET route also serves HEAD.
func (a *API) registerRoutes() {
	opt := &a.opt
	kv := bind(kvHandler{opt: opt, chunkPool: &a.chunkPool, keyChanges: new(keyChangeCache),
		writes: newWriteLimits()}.withBackend)
	lists := bind(listHandler{}.withBackend)
	proofs := bind(proofHandler{opt: opt, evidence: a.evidence}.withBackend)
	streams := bind(newStreamHandler(a.closing, opt, a.budget).withBackend)
	cluster := bind(clusterHandler{opt: opt}.withBackend)
	admin := bind(adminHandler{opt: opt, closing: a.closing,
		backups: newConcurrencyLimit("backups", maxBackups, opt.Registerer)}.withBackend)
	keys := bind(keysHandler{}.withBackend)
	indexes := bind(indexHandler{}.withBackend)
	subjects := bind(subjectHandler{closing: a.closing}.withBackend)
	tenants := bind(tenantHandler{subjects: subjectHandler{closing: a.closing}}.withBackend)
	health := bind(healthHandler{opt: opt, metrics: a.metrics, budget: a.budget,
		inFlight: &a.inFlight, draining: &a.draining}.withBackend)

	get := func(path string, cl routeClass, h func(*call) error) {
		a.addRoute(path, &route{class: cl, method: http.MethodGet, handler: h})
		a.addRoute(path, &route{class: cl, method: http.MethodHead, handler: h})
	}
	monitor := func(path string, cl routeClass, h func(*call) error) {
		a.addRoute(path, &route{class: cl, method: http.MethodGet, handler: h, lastKeys: lastKeysAlways})
		a.addRoute(path, &route{class: cl, method: http.MethodHead, handler: h, lastKeys: lastKeysAlways})
	}
	for _, rt := range []*route{
		{class: classKVGet, method: http.MethodGet, handler: kv(kvHandler.getKey), brief: true},
		{class: classKVGet, method: http.MethodHead, handler: kv(kvHandler.getKey)},
		{class: classKVPut, method: http.MethodPut, handler: kv(kvHandler.putKey), writes: true, brief: true},
		{class: classKVDelete, method: http.MethodDelete, handler: kv(kvHandler.deleteKey), writes: true},
	} {
		a.addRoute("/v1/kv/*key", rt)
		a.keyRoutes[rt.method] = rt
	}
	a.erasable = &route{class: classKVPut, method: http.MethodPut, handler: kv(kvHandler.putErasable), writes: true, brief: true}
	a.addRoute(erasablePrefix+"*key", a.erasable)
	get("/v1/history/*key", classHistory, lists(listRoute(listHandler.listHistory).serve))
	get("/v1/range", classRange, lists(listRoute(listHandler.listRange).serve))
	a.addRoute("/v1/get", &route{class: classGetMany, method: http.MethodPost, handler: lists(listHandler.getMany)})
	get("/v1/entries", classEntries, lists(listRoute(listHandler.listEntries).serve))
	get("/v1/index", classManifest, indexes(indexHandler.listIndexes))
	get("/v1/index/:name", classQuery, lists(listRoute(listHandler.queryIndex).serve))
	a.addRoute("/v1/admin/indexes",
		&route{class: classAdmin, method: http.MethodPost, handler: indexes(indexHandler.addIndex), writes: true})
	a.addRoute("/v1/admin/indexes/:name",
		&route{class: classAdmin, method: http.MethodDelete, handler: indexes(indexHandler.dropIndex), writes: true})
	a.addRoute("/v1/batch", &route{class: classBatch, method: http.MethodPost, handler: kv(kvHandler.writeBatch),
		writes: true, batch: true})
	get("/v1/idempotency/*key", classEntries, kv(kvHandler.getOutcome))
	get("/v1/watch", classWatch, streams(streamHandler.serveWatch))
	writeList, serveStream := kv(kvHandler.writeList), streams(streamHandler.serveStream)
	a.addRoute("/v1/stream", &route{class: classStream, method: http.MethodPost, writes: true, handler: func(c *call) error {
		if isWriteList(c) {
			return writeList(c)
		}
		return serveStream(c)
	}})
	get("/verify/*key", classVerify, proofs(proofHandler.proveInclusion))
	get("/v1/proof/consistency", classConsistency, proofs(proofHandler.proveConsistency))
	get("/v1/proof/latest/*key", classLatestProof, proofs(proofHandler.proveLatest))
	a.addRoute("/v1/proof/state", &route{class: classStateProof, method: http.MethodPost, handler: proofs(proofHandler.proveState)})
	a.addRoute("/v1/proof/answer", &route{class: classStateProof, method: http.MethodPost, handler: proofs(proofHandler.proveAnswer)})
	get("/v1/audits", classVerify, proofs(proofHandler.listAudits))
	a.addRoute("/v1/audits", &route{class: classVerify, method: http.MethodPost, handler: proofs(proofHandler.recordAudit)})
	a.addRoute("/v1/proof/audit", &route{class: classEvidence, method: http.MethodPost, handler: proofs(proofHandler.proveAudit)})
	get("/v1/proof/history/*key", classRangeProof, proofs(proofHandler.proveHistory))
	a.addRoute("/v1/proof/extract", &route{class: classStateProof, method: http.MethodPost, handler: proofs(proofHandler.proveScope)})
	get("/v1/proof/changes", classRangeProof, proofs(proofHandler.proveChanges))
	get("/v1/proof/access", classVerify, kv(kvHandler.proveAccess))
	get("/v1/proof/range", classRangeProof, proofs(proofHandler.proveRange))
	get("/v1/proof/evidence", classEvidence, proofs(proofHandler.proveEvidence))
	get("/v1/proof/index/:name", classRangeProof, proofs(proofHandler.proveIndex))
	get("/v1/proof/erasure/:id", classVerify, subjects(subjectHandler.proveErasure))
	a.addRoute("/v1/proof/erasure",
		&route{class: classRangeProof, method: http.MethodPost, handler: subjects(subjectHandler.proveErasures)})
	a.addRoute("/v1/subjects/erased",
		&route{class: classGetMany, method: http.MethodPost, handler: subjects(subjectHandler.findErasedSubjects)})
	a.addRoute("/v1/subjects/records", &route{class: classEntries, method: http.MethodPost, handler: subjects(subjectHandler.listRecords)})
	get("/v1/admin/subjects", classAdmin, subjects(subjectHandler.listSubjects))
	a.addRoute("/v1/admin/subjects/describe",
		&route{class: classAdmin, method: http.MethodPost, handler: subjects(subjectHandler.describeSubject)})
	get("/v1/admin/keystore/backup", classAdmin, subjects(subjectHandler.sendKeyStore))
	for path, method := range map[string]func(subjectHandler, *call) error{
		"/v1/admin/subjects/erase":   subjectHandler.eraseSubject,
		"/v1/admin/subjects/hold":    subjectHandler.holdSubject,
		"/v1/admin/subjects/release": subjectHandler.releaseSubject,
		"/v1/admin/subjects/replay":  subjectHandler.replaySubject,
		"/v1/admin/keystore/rotate":  subjectHandler.rotateMasterKey,
		"/v1/admin/keystore/restore": subjectHandler.restoreKeyStore,
		"/v1/admin/keystore/sweep":   subjectHandler.sweepKeyStore,
		"/v1/admin/keystore/loss":    subjectHandler.recordKeyLoss,
	} {
		a.addRoute(path, &route{class: classAdmin, method: http.MethodPost, handler: subjects(method), writes: true})
	}
	get("/v1/manifest", classManifest, admin(adminHandler.getManifest))
	get("/v1/segments", classManifest, admin(adminHandler.listSegments))
	a.addRoute("/v1/admin/seal", &route{class: classAdmin, method: http.MethodPost, handler: admin(adminHandler.runSeal)})
	a.addRoute("/v1/admin/compact",
		&route{class: classAdmin, method: http.MethodPost, handler: admin(adminHandler.runCompaction)})
	a.addRoute("/v1/admin/tier", &route{class: classAdmin, method: http.MethodPost, handler: admin(adminHandler.runTiering)})
	monitor("/v1/admin/tier", classAdmin, admin(adminHandler.getTierStatus))
	get("/v1/admin/stores", classAdmin, admin(adminHandler.inspectStores))
	a.addRoute("/v1/admin/stores/take", &route{class: classAdmin, method: http.MethodPost, handler: admin(adminHandler.takeStores)})
	a.addRoute("/v1/admin/checklist", &route{class: classAdmin, method: http.MethodPost, handler: admin(adminHandler.markChecklist)})
	a.addRoute("/v1/admin/scrub",
		&route{class: classAdmin, method: http.MethodPost, handler: admin(adminHandler.runScrub), repairs: true})
	a.addRoute("/v1/admin/backup", &route{class: classAdmin, method: http.MethodPost, handler: admin(adminHandler.sendBackup)})
	a.addRoute("/v1/admin/backup/complete", &route{class: classAdmin, method: http.MethodPost, handler: admin(adminHandler.confirmBackup)})
	for _, method := range []string{http.MethodGet, http.MethodHead} {
		a.addRoute("/v1/admin/tail/:cluster",
			&route{class: classAdmin, method: method, handler: admin(withRejoiner(adminHandler.sendTail)),
				lastKeys: lastKeysIfFenced})
		a.addRoute("/v1/admin/failback",
			&route{class: classAdmin, method: method, handler: admin(withRejoiner(adminHandler.serveFailback)), lastKeys: lastKeysWithoutLeader})
	}
	a.addRoute("/v1/admin/failback",
		&route{class: classAdmin, method: http.MethodPost,
			handler: admin(withRejoiner(adminHandler.serveFailback)), lastKeys: lastKeysWithoutLeader})
	get("/v1/admin/reconcile", classAdmin, kv(kvHandler.listKeyedWrites))
	a.addRoute("/v1/admin/reconcile", &route{class: classBatch, method: http.MethodPost, handler: kv(kvHandler.writeReconciled),
		writes: true, batch: true})
	monitor("/v1/admin/debug/:part", classAdmin, admin(adminHandler.getDebugPart))
	get("/v1/admin/keys", classAdmin, keys(keysHandler.listKeys))
	a.addRoute("/v1/admin/keys",
		&route{class: classAdmin, method: http.MethodPost, handler: keys(keysHandler.addKey), writes: true})
	a.addRoute("/v1/admin/keys/:name",
		&route{class: classAdmin, method: http.MethodDelete, handler: keys(keysHandler.revokeKey), writes: true})
	a.addRoute("/v1/admin/keys/:name/rotate",
		&route{class: classAdmin, method: http.MethodPost, handler: keys(keysHandler.rotateKey), writes: true})
	get("/v1/admin/tenants", classAdmin, tenants(tenantHandler.listTenants))
	get("/v1/admin/tenants/:name", classAdmin, tenants(tenantHandler.getTenant))
	for path, method := range map[string]func(tenantHandler, *call) error{
		"/v1/admin/tenants":                 tenantHandler.createTenant,
		"/v1/admin/tenants/:name/close":     tenantHandler.closeTenant,
		"/v1/admin/tenants/:name/hold":      tenantHandler.holdTenant,
		"/v1/admin/tenants/:name/release":   tenantHandler.releaseTenant,
		"/v1/admin/tenants/:name/retention": tenantHandler.setRetention,
		"/v1/admin/expiry":                  tenantHandler.expireValues,
		"/v1/admin/expiry/resume":           tenantHandler.resumeExpiry,
	} {
		a.addRoute(path, &route{class: classAdmin, method: http.MethodPost, handler: tenants(method), writes: true})
	}
	monitor("/cluster/status", classCluster, cluster(clusterHandler.getStatus))
	monitor("/cluster/members", classCluster, cluster(clusterHandler.getMembers))
	monitor("/cluster/leader", classCluster, cluster(clusterHandler.getLeader))
	monitor("/cluster/diagnosis", classCluster, a.getDiagnosis)
	monitor("/cluster/relay/*target", classCluster, a.relayRequest)
	for path, handler := range map[string]func(*call) error{
		"/cluster/join":            cluster(clusterHandler.addMember),
		"/cluster/leave":           cluster(clusterHandler.removeMember),
		"/cluster/promote":         cluster(clusterHandler.promoteMember),
		"/cluster/demote":          cluster(clusterHandler.demoteMember),
		"/cluster/transfer":        cluster(clusterHandler.transferLeadership),
		"/cluster/upgrade/confirm": cluster(clusterHandler.confirmUpgrade),
	} {
		a.addRoute(path, &route{class: classCluster, method: http.MethodPost, handler: handler, writes: true})
	}
	a.addRoute("/cluster/failover",
		&route{class: classCluster, method: http.MethodPost, handler: cluster(clusterHandler.startFailover), lastKeys: lastKeysWithoutLeader})
	get("/checkpoint", classCheckpoint, proofs(proofHandler.getCheckpoint))
	get("/checkpoint/key", classCheckpoint, proofs(proofHandler.getVerifierKeys))
	get("/checkpoint/key/changes", classCheckpoint, proofs(proofHandler.getKeyChanges))
	a.addRoute("/v1/admin/signing/rotate",
		&route{class: classAdmin, method: http.MethodPost, handler: keys(keysHandler.rotateSigningKey), writes: true})
	get("/tile/*tile", classTile, proofs(proofHandler.getTile))
	get("/health", classHealth, health(healthHandler.getHealth))
	get("/livez", classHealth, health(healthHandler.getLiveness))
	get("/readyz", classHealth, health(healthHandler.getReadiness))
	monitor("/metrics", classMetrics, health(healthHandler.getMetricsSummary))
	monitor("/metrics/prometheus", classMetrics, health(healthHandler.getMetricsText))
	get("/v1/whoami", classHome, keys(keysHandler.describeCaller))
	get("/v1/openapi.yaml", classHome, serveOpenAPI)
	get("/", classHome, health(healthHandler.getHome))
	for _, method := range append(knownMethods(), "") {
		rt := &route{class: classOther, method: method, handler: a.serveUnrouted}
		a.prepareRoute(rt, a.needs[unroutedPattern])
		a.fallbackRoutes[method] = rt
	}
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
