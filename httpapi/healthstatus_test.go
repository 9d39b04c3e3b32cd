package httpapi

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/base/condition"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

func TestStatusFollowsConditions(t *testing.T) {
	tier := func(code condition.Code) func(*model, *Access) {
		return func(m *model, _ *Access) { m.tiered = nodeapi.TierStatus{Store: "s", Problem: "p", Code: code} }
	}
	certificate := func(code condition.Code) func(*model, *Access) {
		return func(_ *model, a *Access) { a.Cluster = Certificate{Problem: "p", Code: code} }
	}
	for name, c := range map[string]struct {
		arrange func(*model, *Access)
		code    condition.Code // empty if the node stays ok
	}{
		"store unavailable":     {tier(condition.StoreUnavailable), condition.StoreUnavailable},
		"unlisted tier problem": {tier("new"), "new"},
		"no shared store":       {tier(condition.StoreIsPrivate), ""},
		"sweep held":            {tier(condition.SweepHeld), ""},
		"certificate expired":   {certificate(condition.CertificateExpired), condition.CertificateExpired},
		"certificate expiring":  {certificate(condition.CertificateExpiring), ""},
		"missing object behind an informational condition": {func(m *model, a *Access) {
			tier(condition.SweepHeld)(m, a)
			m.status.Damaged = []nodeapi.Damage{{What: "object", Problem: "p", Code: condition.Corrupt}}
		}, condition.Corrupt},
		"signing stalled": {func(m *model, _ *Access) { m.signatures.Problem = "p" }, condition.NotSigned},
		"signing not available before an upgrade": {func(m *model, _ *Access) {
			m.signatures.Problem, m.signatures.AwaitsUpgrade = "p", true
		}, ""},
	} {
		m, access := newModel(), Access{}
		c.arrange(m, &access)
		api := New(Options{Backend: Always(m), Access: func() Access { return access }})
		for _, route := range []string{"/health", "/readyz", "/cluster/status"} {
			got := doRequest(api, "GET "+route, "").wantStatus(t, 200).decodeJSON(t)
			if c.code == "" && got["status"] != "ok" || c.code != "" && (got["status"] != "degraded" || got["code"] != string(c.code)) {
				t.Errorf("%s: %s has status %v and code %v, want code %q", name, route, got["status"], got["code"], c.code)
			}
		}
	}
}
