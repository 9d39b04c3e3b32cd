package httpapi

import (
	"slices"

	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/payments/terms"
	"github.com/scribe-ledger/scribe/internal/security/access"
)

// Groups of query parameters that several routes share.
const (
	freshParams     = "consistency max_staleness"
	versionParams   = "seq as_of_seq as_of_time"
	conditionParams = "from_time to_time op where filter unreadable_times unreadable_paths json subject_id"
	filterParams    = "prefix keys_only " + conditionParams
	receiptParams   = "wait since prove view"
	pageParams      = "limit cursor"
)

// declareRoutes returns the declarations of all routes. It creates the state that the routes of a
// handler type share and registers its metrics, so it must be called only once for an API.
func (a *API) declareRoutes() []routeSpec {
	kv := kvHandler{opt: &a.opt, chunkPool: &a.chunkPool, keyChanges: new(keyChangeCache), writes: newWriteLimits()}
	subjects := subjectHandler{closing: a.closing}
	return slices.Concat(
		kv.routes(),
		listHandler{}.routes(),
		newStreamHandler(a.closing, &a.opt, a.budget, kv.writes.writers).routes(kv),
		proofHandler{opt: &a.opt, evidence: a.evidence}.routes(),
		indexHandler{}.routes(),
		accountsHandler{opt: &a.opt}.routes(),
		subjects.routes(),
		tenantHandler{subjects: subjects}.routes(),
		keysHandler{}.routes(),
		adminHandler{opt: &a.opt, closing: a.closing,
			backups: newConcurrencyLimit("backups", maxBackups, a.opt.Registerer)}.routes(),
		clusterHandler{opt: &a.opt}.routes(),
		healthHandler{opt: &a.opt, metrics: a.metrics, budget: a.budget,
			inFlight: &a.inFlight, draining: &a.draining, homeLinks: a.homeLinks}.routes(),
		a.ownRoutes(),
	)
}

func (h kvHandler) routes() []routeSpec {
	on := bind(h.withBackend)
	return []routeSpec{
		{pattern: "GET /v1/kv/*key", class: classKVGet, handler: on(kvHandler.getKey),
			needs: anyOf(access.ReadStored), brief: true, common: true, homeName: "kv",
			params: paramNames("proof stored", versionParams, freshParams)},
		// Writes are not audited, because the ledger itself records them.
		{pattern: "PUT /v1/kv/*key", class: classKVPut, handler: on(kvHandler.putKey),
			needs: anyOf(access.Write), audit: notAudited, writes: true, brief: true, common: true,
			params: paramNames(receiptParams)},
		{pattern: "PUT /v1/erasable/*key", class: classKVPut, handler: on(kvHandler.putErasable),
			needs: anyOf(access.Write), audit: notAudited, writes: true, brief: true, common: true,
			params: paramNames(receiptParams)},
		{pattern: "DELETE /v1/kv/*key", class: classKVDelete, handler: on(kvHandler.deleteKey),
			needs: anyOf(access.Write), audit: notAudited, writes: true, common: true,
			params: paramNames(receiptParams)},
		{pattern: "POST /v1/batch", class: classBatch, handler: on(kvHandler.writeBatch),
			needs: anyOf(access.Write), audit: notAudited, writes: true, batch: true, common: true, homeName: "batch",
			params: paramNames(receiptParams)},
		{pattern: "POST /v1/transfers", class: classBatch, handler: on(kvHandler.decideTransfers),
			needs: anyOf(access.Write), audit: notAudited, writes: true, common: true,
			params: paramNames("prove since view")},
		{pattern: "PATCH /v1/terms/*key", class: classBatch, handler: on(kvHandler.changeTerms),
			needs: anyOf(access.Write), audit: notAudited, writes: true, level: terms.Level,
			params: paramNames("prove since view")},
		// The route reports only the caller's own writes.
		{pattern: "GET /v1/idempotency/*key", class: classEntries, handler: on(kvHandler.getOutcome),
			needs: anyOf(access.Write)},
		{pattern: "GET /v1/proof/access", class: classVerify, handler: on(kvHandler.proveAccess),
			needs: anyOf(access.Inspect), common: true,
			params: paramNames("if_limited", freshParams)},
		{pattern: "GET /v1/admin/reconcile", class: classAdmin, handler: on(kvHandler.listKeyedWrites),
			needs: anyOf(access.Administer), audit: AuditAdmin,
			params: paramNames("from key")},
		{pattern: "POST /v1/admin/reconcile", class: classBatch, handler: on(kvHandler.writeReconciled),
			needs: anyOf(access.Administer), audit: AuditAdmin, writes: true, batch: true},
	}
}

func (h listHandler) routes() []routeSpec {
	on := bind(h.withBackend)
	return []routeSpec{
		{pattern: "POST /v1/get", class: classGetMany, handler: on(listHandler.getMany),
			needs: anyOf(access.ReadStored), audit: notAudited, homeName: "get",
			params: paramNames("as_of_seq as_of_time json max_value_size", freshParams)},
		// A result reveals the values of fields.
		{pattern: "GET /v1/index/:name", class: classQuery, handler: on(listRoute(listHandler.queryIndex).serve),
			needs: anyOf(access.ReadStored), homeName: "query",
			params: paramNames("eq from to history uncovered reverse as_of_seq as_of_time",
				filterParams, pageParams, freshParams)},

		// These lists omit values unless the role can read them.
		{pattern: "GET /v1/history/*key", class: classHistory, handler: on(listRoute(listHandler.listHistory).serve),
			needs: anyOf(access.Inspect), homeName: "history",
			params: paramNames("before reverse values as_of_seq as_of_time", conditionParams, pageParams, freshParams)},
		{pattern: "GET /v1/range", class: classRange, handler: on(listRoute(listHandler.listRange).serve),
			needs: anyOf(access.Inspect), homeName: "range",
			params: paramNames("start end reverse as_of_seq as_of_time index_rows", filterParams, pageParams, freshParams)},
		{pattern: "GET /v1/entries", class: classEntries, handler: on(listRoute(listHandler.listEntries).serve),
			needs: anyOf(access.Inspect), homeName: "entries",
			params: paramNames("from stored index_rows", filterParams, pageParams, freshParams)},
	}
}

// routes declares watches and write streams. kv serves a stream whose body is a list of writes.
func (h streamHandler) routes(kv kvHandler) []routeSpec {
	on := bind(h.withBackend)
	writeList, readStream := bind(kv.withBackend)(kvHandler.writeList), on(streamHandler.serveStream)
	serveStream := func(c *call) error {
		if isWriteList(c) {
			return writeList(c)
		}
		return readStream(c)
	}
	return []routeSpec{
		// A watch omits values unless the role can read them.
		{pattern: "GET /v1/watch", class: classWatch, handler: on(streamHandler.serveWatch),
			needs: anyOf(access.Inspect), homeName: "watch",
			params: paramNames("from until whole_batches erasures expiries cursor stored index_rows",
				filterParams, freshParams)},
		{pattern: "POST /v1/stream", class: classStream, handler: serveStream,
			needs: anyOf(access.Write), audit: notAudited, writes: true, homeName: "stream",
			params: paramNames("stop_on_error", receiptParams)},
	}
}

func (h proofHandler) routes() []routeSpec {
	on := bind(h.withBackend)
	return []routeSpec{
		{pattern: "GET /verify/*key", class: classVerify, handler: on(proofHandler.proveInclusion),
			needs: anyOf(access.Inspect), common: true, homeName: "verify",
			params: paramNames(versionParams, freshParams)},
		{pattern: "GET /v1/proof/consistency", class: classConsistency, handler: on(proofHandler.proveConsistency),
			needs: anyOf(access.Inspect), common: true, homeName: "consistency",
			params: paramNames("from to", freshParams)},
		{pattern: "GET /v1/proof/latest/*key", class: classLatestProof, handler: on(proofHandler.proveLatest),
			needs: anyOf(access.InspectNeighbors), common: true, homeName: "latest",
			params: paramNames("as_of since tail value", versionParams, freshParams)},
		{pattern: "GET /v1/proof/history/*key", class: classRangeProof, handler: on(proofHandler.proveHistory),
			needs:  anyOf(access.InspectNeighbors),
			params: paramNames("as_of limit", versionParams, freshParams)},
		{pattern: "GET /v1/proof/range", class: classRangeProof, handler: on(proofHandler.proveRange),
			needs: anyOf(access.InspectNeighbors), homeName: "complete",
			params: paramNames("prefix start end as_of as_of_seq as_of_time compact", pageParams, freshParams)},
		// Values require ReadStored. Evidence that is not an extract requires InspectNeighbors.
		{pattern: "GET /v1/proof/evidence", class: classEvidence, handler: on(proofHandler.proveEvidence),
			needs: anyOf(access.Inspect), homeName: "evidence",
			params: paramNames("extract neighbors total prefix partial_prefix start end history values as_of_time from_time to_time")},
		// Rows reveal values.
		{pattern: "GET /v1/proof/index/:name", class: classRangeProof, handler: on(proofHandler.proveIndex),
			needs: anyOf(access.ReadStored),
			params: paramNames("extract total eq from to history values as_of as_of_seq as_of_time",
				"limit reverse start end supplement view", freshParams)},
		// The tail can contain any key. Values require ReadStored.
		{pattern: "POST /v1/proof/state", class: classStateProof, handler: on(proofHandler.proveState),
			needs: anyOf(access.InspectAll), audit: notAudited, common: true,
			params: paramNames(freshParams, "following")},
		// Values and queries require ReadStored.
		{pattern: "POST /v1/proof/answer", class: classStateProof, handler: on(proofHandler.proveAnswer),
			needs: anyOf(access.Inspect), audit: notAudited, common: true,
			params: paramNames(freshParams, "values reservations ledger_tree")},

		{pattern: "POST /v1/proof/audit", class: classEvidence, handler: on(proofHandler.proveAudit),
			needs: anyOf(access.Inspect), audit: notAudited},
		{pattern: "GET /v1/audits", class: classVerify, handler: on(proofHandler.listAudits),
			needs:  anyOf(access.Inspect, access.Operate),
			params: paramNames(freshParams)},
		// The handler also requires ReadStored. The ledger itself records the principal.
		{pattern: "POST /v1/audits", class: classVerify, handler: on(proofHandler.recordAudit),
			needs: anyOf(access.InspectAll), audit: notAudited},

		{pattern: "GET /checkpoint", class: classCheckpoint, handler: on(proofHandler.getCheckpoint),
			needs: anyOf(access.Inspect), common: true, homeName: "checkpoint",
			params: paramNames("current as_of_time", freshParams)},
		{pattern: "GET /checkpoint/key", class: classCheckpoint, handler: on(proofHandler.getVerifierKeys),
			needs: anyOf(access.Nothing), common: true},
		{pattern: "GET /checkpoint/key/changes", class: classCheckpoint, handler: on(proofHandler.getKeyChanges),
			needs:  anyOf(access.Inspect),
			params: paramNames(freshParams)},
		// Entry bundles contain keys, and require InspectAll.
		{pattern: "GET /tile/*tile", class: classTile, handler: on(proofHandler.getTile),
			needs: anyOf(access.Inspect), homeName: "tiles", homePath: "/tile/{level}/{index}",
			params: paramNames(freshParams)},
	}
}

func (h accountsHandler) routes() []routeSpec {
	on := bind(h.withBackend)
	return []routeSpec{
		{pattern: "GET /v1/accounts", class: classManifest, handler: on(accountsHandler.listBooks),
			needs: anyOf(access.Inspect, access.Operate), params: paramNames(freshParams)},
		{pattern: "GET /v1/units/*key", class: classManifest, handler: on(accountsHandler.getUnit),
			needs: anyOf(access.Inspect), params: paramNames(freshParams)},
		{pattern: "PUT /v1/accounts", class: classAdmin, handler: on(accountsHandler.setBook),
			needs: anyOf(access.Administer), audit: AuditAdmin, writes: true, level: accounts.Level,
			params: paramNames("new_book")},
		{pattern: "DELETE /v1/accounts", class: classAdmin, handler: on(accountsHandler.dropBook),
			needs: anyOf(access.Administer), audit: AuditAdmin, writes: true, level: accounts.Level,
			params: paramNames("records")},
	}
}

func (h indexHandler) routes() []routeSpec {
	on := bind(h.withBackend)
	return []routeSpec{
		{pattern: "GET /v1/index", class: classManifest, handler: on(indexHandler.listIndexes),
			needs: anyOf(access.Inspect, access.Operate), homeName: "indexes",
			params: paramNames(freshParams)},
		{pattern: "POST /v1/admin/indexes", class: classAdmin, handler: on(indexHandler.addIndex),
			needs: anyOf(access.Administer), audit: AuditAdmin, writes: true},
		{pattern: "DELETE /v1/admin/indexes/:name", class: classAdmin, handler: on(indexHandler.dropIndex),
			needs: anyOf(access.Administer), audit: AuditAdmin, writes: true},
	}
}

func (h subjectHandler) routes() []routeSpec {
	on := bind(h.withBackend)
	return []routeSpec{
		{pattern: "POST /v1/subjects/erased", class: classGetMany, handler: on(subjectHandler.findErasedSubjects),
			needs: anyOf(access.Write), audit: notAudited},
		// The list omits values unless the role can read them.
		{pattern: "POST /v1/subjects/records", class: classEntries, handler: on(subjectHandler.listRecords),
			needs: anyOf(access.Inspect), audit: notAudited,
			params: paramNames("keys_only json indexed_only plaintext_keys", pageParams, freshParams)},
		{pattern: "GET /v1/proof/erasure/:id", class: classVerify, handler: on(subjectHandler.proveErasure),
			needs:  anyOf(access.Inspect),
			params: paramNames(freshParams)},
		{pattern: "POST /v1/proof/erasure", class: classRangeProof, handler: on(subjectHandler.proveErasures),
			needs: anyOf(access.Inspect), audit: notAudited,
			params: paramNames(freshParams)},

		{pattern: "GET /v1/admin/subjects", class: classAdmin, handler: on(subjectHandler.listSubjects),
			needs: anyOf(access.BackUp, access.ManageSubjects), audit: AuditAdmin,
			params: paramNames("held", pageParams, freshParams)},
		{pattern: "POST /v1/admin/subjects/describe", class: classAdmin, handler: on(subjectHandler.describeSubject),
			needs: anyOf(access.Administer, access.ManageSubjects), audit: AuditAdmin},
		{pattern: "POST /v1/admin/subjects/erase", class: classAdmin, handler: on(subjectHandler.eraseSubject),
			needs: anyOf(access.Administer, access.ManageSubjects), audit: AuditAdmin, writes: true, finishes: true},
		{pattern: "POST /v1/admin/subjects/plaintext", class: classAdmin, handler: on(subjectHandler.continuePlaintextSearch),
			needs: anyOf(access.Administer, access.ManageSubjects), audit: AuditAdmin, member: true},
		{pattern: "POST /v1/admin/subjects/hold", class: classAdmin, handler: on(subjectHandler.holdSubject),
			needs: anyOf(access.Administer, access.ManageSubjects), audit: AuditAdmin, writes: true, finishes: true},
		{pattern: "POST /v1/admin/subjects/release", class: classAdmin, handler: on(subjectHandler.releaseSubject),
			needs: anyOf(access.Administer, access.ManageSubjects), audit: AuditAdmin, writes: true, finishes: true},
		{pattern: "POST /v1/admin/subjects/replay", class: classAdmin, handler: on(subjectHandler.replaySubject),
			needs: anyOf(access.Administer), audit: AuditAdmin, writes: true, finishes: true},

		// The keys are wrapped, as in a backup.
		{pattern: "GET /v1/admin/keystore/backup", class: classAdmin, handler: on(subjectHandler.sendKeyStore),
			needs: anyOf(access.BackUp), audit: AuditAdmin},
		{pattern: "POST /v1/admin/keystore/restore", class: classAdmin, handler: on(subjectHandler.restoreKeyStore),
			needs: anyOf(access.Administer), audit: AuditAdmin, writes: true},
		{pattern: "POST /v1/admin/keystore/rotate", class: classAdmin, handler: on(subjectHandler.rotateMasterKey),
			needs: anyOf(access.Administer), audit: AuditAdmin, writes: true},
		{pattern: "POST /v1/admin/keystore/sweep", class: classAdmin, handler: on(subjectHandler.sweepKeyStore),
			needs: anyOf(access.Administer), audit: AuditAdmin, writes: true},
		{pattern: "POST /v1/admin/keystore/loss", class: classAdmin, handler: on(subjectHandler.recordKeyLoss),
			needs: anyOf(access.Administer), audit: AuditAdmin, writes: true,
			params: paramNames("dry_run whole_store")},
	}
}

func (h tenantHandler) routes() []routeSpec {
	on := bind(h.withBackend)
	return []routeSpec{
		// A provisioner reaches only its own tenants and their keys.
		{pattern: "GET /v1/admin/tenants", class: classAdmin, handler: on(tenantHandler.listTenants),
			needs: anyOf(access.Provision), audit: AuditKey,
			params: paramNames(pageParams, freshParams)},
		{pattern: "POST /v1/admin/tenants", class: classAdmin, handler: on(tenantHandler.createTenant),
			needs: anyOf(access.Provision), audit: AuditKey, writes: true},
		{pattern: "GET /v1/admin/tenants/:name", class: classAdmin, handler: on(tenantHandler.getTenant),
			needs: anyOf(access.Provision, access.ReadRetention), audit: AuditKey},
		{pattern: "POST /v1/admin/tenants/:name/close", class: classAdmin, handler: on(tenantHandler.closeTenant),
			needs: anyOf(access.Provision), audit: AuditKey, writes: true,
			params: paramNames("cursor")},
		{pattern: "POST /v1/admin/tenants/:name/hold", class: classAdmin, handler: on(tenantHandler.holdTenant),
			needs: anyOf(access.Administer), audit: AuditKey, writes: true},
		{pattern: "POST /v1/admin/tenants/:name/release", class: classAdmin, handler: on(tenantHandler.releaseTenant),
			needs: anyOf(access.Administer), audit: AuditKey, writes: true},
		{pattern: "POST /v1/admin/tenants/:name/retention", class: classAdmin,
			handler: on(tenantHandler.setRetention),
			needs:   anyOf(access.Administer), audit: AuditKey, writes: true},

		{pattern: "POST /v1/admin/expiry", class: classAdmin, handler: on(tenantHandler.expireValues),
			needs: anyOf(access.Expire), audit: AuditAdmin, writes: true},
		{pattern: "POST /v1/admin/expiry/resume", class: classAdmin, handler: on(tenantHandler.resumeExpiry),
			needs: anyOf(access.Administer), audit: AuditAdmin, writes: true},
	}
}

func (h keysHandler) routes() []routeSpec {
	on := bind(h.withBackend)
	return []routeSpec{
		{pattern: "GET /v1/whoami", class: classHome, handler: on(keysHandler.describeCaller),
			needs: anyOf(access.Nothing), common: true, whileClosed: true},
		{pattern: "GET /v1/admin/keys", class: classAdmin, handler: on(keysHandler.listKeys),
			needs: anyOf(access.Provision), audit: AuditKey, homeName: "keys",
			params: paramNames(freshParams)},
		// In an unprotected ledger, anyone can create the first key.
		{pattern: "POST /v1/admin/keys", class: classAdmin, handler: on(keysHandler.addKey),
			needs: anyOf(access.Provision), audit: AuditKey, writes: true},
		{pattern: "DELETE /v1/admin/keys/:name", class: classAdmin, handler: on(keysHandler.revokeKey),
			needs: anyOf(access.Provision), audit: AuditKey, writes: true},
		{pattern: "POST /v1/admin/keys/:name/rotate", class: classAdmin, handler: on(keysHandler.rotateKey),
			needs: anyOf(access.Provision), audit: AuditKey, writes: true},
		{pattern: "POST /v1/admin/revocations", class: classAdmin, handler: on(keysHandler.replayRevocations),
			needs: anyOf(access.Administer), audit: AuditKey, writes: true},
		{pattern: "POST /v1/admin/signing/rotate", class: classAdmin, handler: on(keysHandler.rotateSigningKey),
			needs: anyOf(access.Administer), audit: AuditAdmin, writes: true},
	}
}

func (h adminHandler) routes() []routeSpec {
	on := bind(h.withBackend)
	return []routeSpec{
		{pattern: "GET /v1/manifest", class: classManifest, handler: on(adminHandler.getManifest),
			needs: anyOf(access.InspectAll, access.Operate), homeName: "manifest", whileClosed: true},
		{pattern: "GET /v1/segments", class: classManifest, handler: on(adminHandler.listSegments),
			needs: anyOf(access.InspectAll, access.Operate), homeName: "segments", whileClosed: true},
		{pattern: "POST /v1/admin/seal", class: classAdmin, handler: on(adminHandler.runSeal),
			needs: anyOf(access.Operate), audit: AuditAdmin, homeName: "seal", member: true},
		{pattern: "POST /v1/admin/compact", class: classAdmin, handler: on(adminHandler.runCompaction),
			needs: anyOf(access.Operate), audit: AuditAdmin, homeName: "compact", member: true,
			params: paramNames("full")},
		{pattern: "POST /v1/admin/scrub", class: classAdmin, handler: on(adminHandler.runScrub),
			needs: anyOf(access.Operate), audit: AuditAdmin, repairs: true, homeName: "scrub", member: true},
		{pattern: "POST /v1/admin/tier", class: classAdmin, handler: on(adminHandler.runTiering),
			needs: anyOf(access.Operate), audit: AuditAdmin, homeName: "tier", member: true,
			params: paramNames("evict")},
		{pattern: "GET /v1/admin/tier", class: classAdmin, handler: on(adminHandler.getTierStatus),
			needs: anyOf(access.Operate), audit: notAudited, lastKeys: lastKeysAlways, whileClosed: true},
		{pattern: "GET /v1/admin/stores", class: classAdmin, handler: on(adminHandler.inspectStores),
			needs: anyOf(access.Administer), audit: AuditAdmin, member: true},
		{pattern: "POST /v1/admin/stores/take", class: classAdmin, handler: on(adminHandler.takeStores),
			needs: anyOf(access.Administer), audit: AuditAdmin, member: true,
			params: paramNames("discard_former")},
		{pattern: "POST /v1/admin/checklist", class: classAdmin, handler: on(adminHandler.markChecklist),
			needs: anyOf(access.Administer), audit: AuditAdmin, member: true,
			params: paramNames("mark")},

		// A backup contains all stored values and the hashes of all secrets.
		{pattern: "POST /v1/admin/backup", class: classAdmin, handler: on(adminHandler.sendBackup),
			needs: anyOf(access.BackUp), audit: AuditAdmin, homeName: "backup"},
		{pattern: "POST /v1/admin/backup/complete", class: classAdmin, handler: on(adminHandler.confirmBackup),
			needs: anyOf(access.BackUp), audit: AuditAdmin, member: true},

		{pattern: "GET /v1/admin/tail/:cluster", class: classAdmin, handler: on(withRejoiner(adminHandler.sendTail)),
			needs: anyOf(access.Administer), audit: AuditAdmin, lastKeys: lastKeysIfFenced, member: true,
			params: paramNames("from")},
		{pattern: "GET /v1/admin/failback", class: classAdmin, handler: on(withRejoiner(adminHandler.serveFailback)),
			needs: anyOf(access.Administer), audit: AuditAdmin, lastKeys: lastKeysWithoutLeader, member: true},
		{pattern: "POST /v1/admin/failback", class: classAdmin, handler: on(withRejoiner(adminHandler.serveFailback)),
			needs: anyOf(access.Administer), audit: AuditMember, lastKeys: lastKeysWithoutLeader, member: true},

		{pattern: "GET /v1/admin/debug/:part", class: classAdmin, handler: on(adminHandler.getDebugPart),
			needs: anyOf(access.Operate), audit: notAudited, lastKeys: lastKeysAlways, whileClosed: true,
			params: paramNames("seconds"),
			relayedTypes: map[string]string{
				"/v1/admin/debug/log":        "text/plain; charset=utf-8",
				"/v1/admin/debug/config":     "text/plain; charset=utf-8",
				"/v1/admin/debug/goroutines": "text/plain; charset=utf-8",
				"/v1/admin/debug/heap":       "application/octet-stream",
				"/v1/admin/debug/cpu":        "application/octet-stream",
			}},
	}
}

func (h clusterHandler) routes() []routeSpec {
	on := bind(h.withBackend)
	return []routeSpec{
		{pattern: "GET /cluster/status", class: classCluster, handler: on(clusterHandler.getStatus),
			needs: anyOf(access.Operate), audit: notAudited, lastKeys: lastKeysAlways, homeName: "cluster", whileClosed: true,
			relayedTypes: map[string]string{"/cluster/status": mediaJSON}},
		{pattern: "GET /cluster/members", class: classCluster, handler: on(clusterHandler.getMembers),
			needs: anyOf(access.Operate), audit: notAudited, lastKeys: lastKeysAlways, whileClosed: true},
		{pattern: "GET /cluster/leader", class: classCluster, handler: on(clusterHandler.getLeader),
			needs: anyOf(access.Operate), audit: notAudited, lastKeys: lastKeysAlways, whileClosed: true},

		{pattern: "POST /cluster/join", class: classCluster, handler: on(clusterHandler.addMember),
			needs: anyOf(access.AddMembers), audit: AuditMember, writes: true},
		{pattern: "POST /cluster/leave", class: classCluster, handler: on(clusterHandler.removeMember),
			needs: anyOf(access.Operate), audit: AuditMember, writes: true},
		{pattern: "POST /cluster/promote", class: classCluster, handler: on(clusterHandler.promoteMember),
			needs: anyOf(access.Operate), audit: AuditMember, writes: true},
		{pattern: "POST /cluster/demote", class: classCluster, handler: on(clusterHandler.demoteMember),
			needs: anyOf(access.Operate), audit: AuditMember, writes: true},
		{pattern: "POST /cluster/transfer", class: classCluster, handler: on(clusterHandler.transferLeadership),
			needs: anyOf(access.Operate), audit: AuditMember, writes: true},
		{pattern: "POST /cluster/failover", class: classCluster, handler: on(clusterHandler.startFailover),
			needs: anyOf(access.Administer), audit: AuditMember, lastKeys: lastKeysWithoutLeader, member: true},
		{pattern: "POST /cluster/upgrade/confirm", class: classCluster, handler: on(clusterHandler.confirmUpgrade),
			needs: anyOf(access.Operate), audit: AuditAdmin, writes: true},
	}
}

func (h healthHandler) routes() []routeSpec {
	on := bind(h.withBackend)
	return []routeSpec{
		// /health and /readyz show more detail with access.Observe.
		{pattern: "GET /health", class: classHealth, handler: on(healthHandler.getHealth),
			needs: anyOf(access.Nothing), homeName: "health", whileClosed: true,
			params:       paramNames("probe_keys"),
			relayedTypes: map[string]string{"/health": mediaJSON}},
		{pattern: "GET /readyz", class: classHealth, handler: on(healthHandler.getReadiness),
			needs: anyOf(access.Nothing), probe: true, whileClosed: true},
		{pattern: "GET /livez", class: classHealth, handler: on(healthHandler.getLiveness),
			needs: anyOf(access.Nothing), probe: true, common: true, whileClosed: true},
		{pattern: "GET /metrics", class: classMetrics, handler: on(healthHandler.getMetricsSummary),
			needs: anyOf(access.Observe), lastKeys: lastKeysAlways, homeName: "metrics", whileClosed: true,
			relayedTypes: map[string]string{"/metrics": mediaJSON}},
		{pattern: "GET /metrics/prometheus", class: classMetrics, handler: on(healthHandler.getMetricsText),
			needs: anyOf(access.Observe), lastKeys: lastKeysAlways, whileClosed: true,
			relayedTypes: map[string]string{"/metrics/prometheus": "text/plain; charset=utf-8"}},
		{pattern: "GET /", class: classHome, handler: on(healthHandler.getHome),
			needs: anyOf(access.AnyKey), whileClosed: true},
	}
}

// ownRoutes returns the routes that belong to no handler type.
func (a *API) ownRoutes() []routeSpec {
	return []routeSpec{
		{pattern: "GET /cluster/diagnosis", class: classCluster, handler: a.getDiagnosis,
			needs: anyOf(access.Operate), audit: notAudited, lastKeys: lastKeysAlways, whileClosed: true},
		{pattern: "GET /cluster/relay/*target", class: classCluster, handler: a.relayRequest,
			needs: anyOf(access.Operate), audit: notAudited, lastKeys: lastKeysAlways, whileClosed: true,
			params: paramNames("seconds probe_keys")},
		{pattern: "GET /v1/openapi.yaml", class: classHome, handler: serveOpenAPI,
			needs: anyOf(access.AnyKey), homeName: "openapi", whileClosed: true},
		{pattern: unroutedPattern, class: classOther, handler: a.serveUnrouted,
			needs: anyOf(access.AnyKey), whileClosed: true},
	}
}
