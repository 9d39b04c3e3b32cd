package httpapi

import (
	"net/http"
	"net/netip"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/logflow"
	"github.com/scribe-ledger/scribe/internal/security/access"
)

// An AuditEvent describes a request that was rejected, or an administrative request. The only
// fields that a client controls are the request ID, which is printable ASCII, and the name of an
// access key. Secrets in those fields are redacted.
type AuditEvent struct {
	Time      time.Time  `json:"time"`
	Event     string     `json:"event"` // one of the Audit constants
	Principal string     `json:"principal,omitempty"`
	Address   netip.Addr `json:"address,omitzero"`
	RequestID string     `json:"request_id"`
	Method    string     `json:"method"`
	Route     string     `json:"route"`
	About     string     `json:"about,omitempty"` // the access key, index, node or subject id that was changed
	Status    int        `json:"status"`
	Outcome   string     `json:"outcome"` // "ok", "aborted", or the problem code
}

// Values of AuditEvent.Event.
const (
	AuditRefused = "refused" // 401, 403 or 429
	AuditKey     = "key"     // access keys or tenants were listed or changed
	AuditMember  = "member"  // the membership or the leader was changed
	AuditAdmin   = "admin"   // any other administrative operation
)

// notAudited is the event of a route whose requests are audited only if they are rejected.
const notAudited = ""

// routeAuditEvents returns the audit event of each route, indexed like routePermissions. It must
// list every route under /v1/admin/ and /cluster/, and every route with a method other than GET.
func routeAuditEvents() map[string]string {
	return map[string]string{
		"GET /v1/admin/keys":                 AuditKey,
		"POST /v1/admin/keys":                AuditKey,
		"DELETE /v1/admin/keys/:name":        AuditKey,
		"POST /v1/admin/keys/:name/rotate":   AuditKey,
		"GET /v1/admin/tenants":              AuditKey,
		"POST /v1/admin/tenants":             AuditKey,
		"GET /v1/admin/tenants/:name":        AuditKey,
		"POST /v1/admin/tenants/:name/close": AuditKey,

		"POST /v1/admin/tenants/:name/hold":      AuditKey,
		"POST /v1/admin/tenants/:name/release":   AuditKey,
		"POST /v1/admin/tenants/:name/retention": AuditKey,

		"POST /cluster/join":      AuditMember,
		"POST /cluster/leave":     AuditMember,
		"POST /cluster/promote":   AuditMember,
		"POST /cluster/demote":    AuditMember,
		"POST /cluster/transfer":  AuditMember,
		"POST /cluster/failover":  AuditMember,
		"POST /v1/admin/failback": AuditMember,

		"POST /cluster/upgrade/confirm":  AuditAdmin,
		"POST /v1/admin/seal":            AuditAdmin,
		"POST /v1/admin/compact":         AuditAdmin,
		"POST /v1/admin/tier":            AuditAdmin,
		"POST /v1/admin/stores/take":     AuditAdmin,
		"POST /v1/admin/checklist":       AuditAdmin,
		"POST /v1/admin/scrub":           AuditAdmin,
		"POST /v1/admin/backup/complete": AuditAdmin,
		"POST /v1/admin/backup":          AuditAdmin,
		"POST /v1/admin/signing/rotate":  AuditAdmin,
		"POST /v1/admin/indexes":         AuditAdmin,
		"DELETE /v1/admin/indexes/:name": AuditAdmin,
		"GET /v1/admin/stores":           AuditAdmin,
		"GET /v1/admin/failback":         AuditAdmin,
		"GET /v1/admin/tail/:cluster":    AuditAdmin,
		"GET /v1/admin/reconcile":        AuditAdmin,
		"POST /v1/admin/reconcile":       AuditAdmin,

		"GET /v1/admin/subjects":           AuditAdmin,
		"POST /v1/admin/subjects/describe": AuditAdmin,
		"POST /v1/admin/subjects/erase":    AuditAdmin,
		"POST /v1/admin/subjects/hold":     AuditAdmin,
		"POST /v1/admin/subjects/release":  AuditAdmin,
		"POST /v1/admin/subjects/replay":   AuditAdmin,
		"GET /v1/admin/keystore/backup":    AuditAdmin,
		"POST /v1/admin/keystore/restore":  AuditAdmin,
		"POST /v1/admin/keystore/rotate":   AuditAdmin,
		"POST /v1/admin/keystore/sweep":    AuditAdmin,
		"POST /v1/admin/keystore/loss":     AuditAdmin,

		"POST /v1/admin/expiry":        AuditAdmin,
		"POST /v1/admin/expiry/resume": AuditAdmin,

		// the ledger itself records writes
		"PUT /v1/erasable/*key": notAudited,
		"PUT /v1/kv/*key":       notAudited,
		"DELETE /v1/kv/*key":    notAudited,
		"POST /v1/batch":        notAudited,
		"POST /v1/stream":       notAudited,

		"POST /v1/get":              notAudited, // a read
		"POST /v1/audits":           notAudited, // The ledger keeps the principal.
		"POST /v1/proof/audit":      notAudited,
		"POST /v1/proof/answer":     notAudited,
		"POST /v1/proof/extract":    notAudited,
		"POST /v1/proof/state":      notAudited,
		"POST /v1/proof/erasure":    notAudited,
		"POST /v1/subjects/erased":  notAudited,
		"POST /v1/subjects/records": notAudited,

		// these change nothing and return no values
		"GET /v1/admin/tier":         notAudited,
		"GET /v1/admin/debug/:part":  notAudited,
		"GET /cluster/status":        notAudited,
		"GET /cluster/members":       notAudited,
		"GET /cluster/relay/*target": notAudited,
		"GET /cluster/diagnosis":     notAudited,
		"GET /cluster/leader":        notAudited,
	}
}

// auditEventOf returns the audit event of a route. It panics if routeAuditEvents must list the
// route but does not, so that no event is named by default.
func auditEventOf(method, path string) string {
	if method == http.MethodHead {
		method = http.MethodGet
	}
	event, listed := routeAuditEvents()[method+" "+path]
	if !listed && (method != http.MethodGet || strings.HasPrefix(path, "/v1/admin/") || strings.HasPrefix(path, "/cluster/")) {
		panic("httpapi: routeAuditEvents does not list " + method + " " + path)
	}
	return event
}

// maxAuditSubject limits the length of AuditEvent.About.
const maxAuditSubject = 256

// auditRequest reports a finished call to Options.Audit, if the call is auditable. aborted
// indicates that the response was cut off.
func (a *API) auditRequest(c *call, aborted bool) {
	if a.opt.Audit == nil {
		return
	}
	event := c.req.route.auditEvent
	switch c.resp.status {
	case http.StatusUnauthorized, http.StatusForbidden, http.StatusTooManyRequests:
		event = AuditRefused
	}
	if event == notAudited {
		return
	}
	e := AuditEvent{Time: c.req.start.UTC(), Event: event, Address: c.req.clientAddr(),
		RequestID: access.Redact(string(c.req.id)), Method: c.req.route.method,
		Route: c.req.route.path, About: logflow.Truncate(access.Redact(c.auth.subject), maxAuditSubject),
		Status: c.resp.status, Outcome: "ok"}
	if c.auth.principal != nil {
		e.Principal = c.auth.principal.Name
	}
	switch {
	case aborted || c.resp.status == 0:
		e.Outcome = "aborted"
	case c.resp.code != "":
		e.Outcome = c.resp.code
	}
	a.opt.Audit(e)
}
