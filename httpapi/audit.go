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
func (c *call) audit() {
	if c.api.opt.Audit == nil {
		return
	}
	event := AuditAdmin
	switch {
	case c.status == http.StatusUnauthorized, c.status == http.StatusForbidden, c.status == http.StatusTooManyRequests:
		event = AuditRefused
	case slices.Contains(c.route.needs, access.Administer) && c.route.path != "/v1/admin/backup":
		event = AuditKey
	case !c.route.operates:
		return
	case strings.HasPrefix(c.route.path, "/cluster/"):
		event = AuditMember
	}
	e := AuditEvent{Time: c.start.UTC(), Event: event, Address: c.address(), RequestID: access.Redact(string(c.id)), Method: c.route.method,
		Route: c.route.path, About: access.Redact(c.about), Status: c.status, Outcome: "ok"}
	if c.who != nil {
		e.Principal = c.who.Name
	}
	switch {
	case c.status == 0:
		e.Outcome = "aborted"
	case c.code != "":
		e.Outcome = c.code
	}
	c.api.opt.Audit(e)
}
