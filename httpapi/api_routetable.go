package httpapi

import "net/http"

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
