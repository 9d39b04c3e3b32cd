package httpapi

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
)

// AuditEvent tells of a request that was refused, or that changed or operated something. What a client can write into it is the request
// id, which is printable ASCII, and the name of a key. Secrets that were pasted there are left out.
type AuditEvent struct {
	Time      time.Time  `json:"time"`
	Event     string     `json:"event"` // one of those below
	Principal string     `json:"principal,omitempty"`
	Address   netip.Addr `json:"address,omitzero"`
	RequestID string     `json:"request_id"`
	Method    string     `json:"method"`
	Route     string     `json:"route"`
	About     string     `json:"about,omitempty"` // the key or the node that was changed
	Status    int        `json:"status"`
	Outcome   string     `json:"outcome"` // "ok", or the code of the problem
}

// What an AuditEvent tells of.
const (
	AuditRefused = "refused" // 401, 403 or 429
	AuditKey     = "key"     // keys were shown or changed
	AuditMember  = "member"  // the members or their leader were changed
	AuditAdmin   = "admin"   // another task of an operator
)

// audit tells of the call, if it is one to tell of, once it has been answered.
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
	case !c.req.route.operates:
		return
	case strings.HasPrefix(c.req.route.path, "/cluster/"):
		event = AuditMember
	}
	e := AuditEvent{Time: c.req.start.UTC(), Event: event, Address: c.req.clientAddr(), RequestID: access.Redact(string(c.req.id)), Method: c.req.route.method,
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
