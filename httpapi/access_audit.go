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

// notAudited declares that a route's requests are audited only if they are rejected. It suits
// reads of data, writes that the ledger itself records, and reports of status, which change nothing
// and return no values.
const notAudited = "-"

// auditEventOf returns the audit event of a route, or "" if it has none. It panics if the route
// must declare an event but does not, so that no event is named by default.
func auditEventOf(spec routeSpec) string {
	method, path, _ := strings.Cut(spec.pattern, " ")
	mustDeclare := method != http.MethodGet || strings.HasPrefix(path, "/v1/admin/") || strings.HasPrefix(path, "/cluster/")
	if mustDeclare && spec.audit == "" {
		panic("httpapi: the route " + spec.pattern + " declares no audit event")
	}
	if spec.audit == notAudited {
		return ""
	}
	return spec.audit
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
	if event == "" {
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
