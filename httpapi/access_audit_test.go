package httpapi

import (
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/access"
)

// TestAuditEventNames sends a request to every route that needs an operator or admin, and checks
// the name of its event.
func TestAuditEventNames(t *testing.T) {
	members := []string{"join", "leave", "promote", "demote", "transfer", "failover", "failback"}
	for pattern, spec := range declaredRoutes() {
		needs := spec.needs
		isPrivileged := slices.Contains(needs, access.Administer) || slices.Contains(needs, access.BackUp)
		if spec.audit == "" && !isPrivileged {
			continue
		}
		method, path, _ := strings.Cut(pattern, " ")
		want := []string{AuditAdmin}
		switch {
		case strings.HasPrefix(path+"/", "/v1/admin/keys/"), strings.HasPrefix(path, "/v1/admin/tenants"), path == "/v1/admin/revocations":
			want = []string{AuditKey}
		case method == "POST" && slices.Contains(members, path[strings.LastIndex(path, "/")+1:]):
			want = []string{AuditMember}
		case slices.Contains(needs, access.Write), slices.Contains(needs, access.ReadStored), strings.HasPrefix(path, "/v1/proof/"), path == "/v1/audits",
			path == "/v1/subjects/records", method == "GET" && !isPrivileged:
			want = nil
		}
		m := newModel()
		ring := protectModel(t, m)
		var got []string
		api := New(Options{Backend: serving(m), Audit: func(e AuditEvent) { got = append(got, e.Event) }})
		if doRequest(api, pattern, "{}", bearer(ring["admin"])); !slices.Equal(got, want) {
			t.Errorf("%s is recorded as %q, want %q", pattern, got, want)
		}
	}
}

func TestRouteWithoutAuditEventIsRejected(t *testing.T) {
	for _, pattern := range []string{"POST /v1/new", "GET /v1/admin/new", "GET /cluster/new"} {
		func() {
			defer func() {
				if recover() == nil {
					t.Errorf("%s was added", pattern)
				}
			}()
			New(Options{Backend: serving(newModel())}).addRoutes([]routeSpec{{pattern: pattern}})
		}()
	}
}
