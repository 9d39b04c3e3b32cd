package httpapi

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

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
	About     string     `json:"about,omitempty"` // the access key or node that was changed
	Status    int        `json:"status"`
	Outcome   string     `json:"outcome"` // "ok", or the problem code
}

// Values of AuditEvent.Event.
const (
	AuditRefused = "refused" // 401, 403 or 429
	AuditKey     = "key"     // access keys were listed or changed
	AuditMember  = "member"  // the membership or the leader was changed
	AuditAdmin   = "admin"   // any other administrative operation
)

// auditRequest reports a finished call to Options.Audit, if the call is auditable.
func (a *API) auditRequest(c *call) {
	if a.opt.Audit == nil {
		return
	}
	event := AuditAdmin
	switch {
	case c.resp.status == http.StatusUnauthorized, c.resp.status == http.StatusForbidden, c.resp.status == http.StatusTooManyRequests:
		event = AuditRefused
	case slices.Contains(c.req.route.needs, access.Administer) && c.req.route.path != "/v1/admin/backup":
		event = AuditKey
	case !c.req.route.administrative:
		return
	case strings.HasPrefix(c.req.route.path, "/cluster/"):
		event = AuditMember
	}
	e := AuditEvent{Time: c.req.start.UTC(), Event: event, Address: c.req.clientAddr(),
		RequestID: access.Redact(string(c.req.id)), Method: c.req.route.method,
		Route: c.req.route.path, About: access.Redact(c.auth.subject), Status: c.resp.status, Outcome: "ok"}
	if c.auth.principal != nil {
		e.Principal = c.auth.principal.Name
	}
	switch {
	case c.resp.status == 0:
		e.Outcome = "aborted"
	case c.resp.code != "":
		e.Outcome = c.resp.code
	}
	a.opt.Audit(e)
}
