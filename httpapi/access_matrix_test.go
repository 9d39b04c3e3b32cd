package httpapi

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/security/access"
)

// everybody marks a request that needs no access key.
const everybody = "everybody"

// anyKey lists all access keys in a keyring.
const anyKey = inspectorsAndOperators + " backup expirer monitor provisioner"

const inspectorsAndOperators = "reader reader-own writer writer-own auditor auditor-own confirmer maintainer operator admin"

// accessMatrix specifies the externally visible access rules of a protected ledger: each request
// with the access keys that are allowed. Other keys get 403, and a missing or invalid key gets 401.
// Every GET is also tested as HEAD.
var accessMatrix = []struct{ request, body, in string }{
	{"GET /v1/kv/own/1", "", "reader reader-own writer writer-own confirmer admin"},
	{"GET /own%2F1", "", "reader reader-own writer writer-own confirmer admin"},
	{"GET /v1/kv/foreign/1", "", "reader writer confirmer admin"},
	{"GET /v1/kv/foreign/none", "", "reader writer confirmer admin"},
	{"GET /v1/kv/foreign/1?seq=999", "", "reader writer confirmer admin"},
	{"GET /foreign%2F1", "", "reader writer confirmer admin"},
	{"GET /v1/kv/own", "", "reader writer confirmer admin"},
	{"PUT /v1/kv/own/2", "v", "writer writer-own admin"},
	{"PUT /own%2F2", "v", "writer writer-own admin"},
	{"PUT /v1/kv/foreign/2", "v", "writer admin"},
	{"PUT /foreign%2F2", "v", "writer admin"},
	{"PUT /v1/kv/scribe/audit/members/1", "v", ""},
	{"PUT /v1/kv/scribe%2Faudit%2fkeys/reader", "v", ""},
	{"PUT /v1/erasable/own/2", "v", "writer writer-own admin"},
	{"DELETE /v1/kv/own/2", "", "writer writer-own admin"},
	{"DELETE /v1/kv/foreign/2", "", "writer admin"},
	{"DELETE /v1/kv/scribe/audit/keys/reader", "", ""},
	{"POST /v1/batch", `{"ops":[{"op":"put","key":"own/3","value":"v"}]}`, "writer writer-own admin"},
	{"POST /v1/batch", `{"ops":[{"op":"put","key":"own/3","value":"v"},{"op":"delete","key":"foreign/none"}]}`, "writer admin"},
	{"POST /v1/batch", `{"ops":[{"op":"put","key":"own/3","value":"v"},{"op":"put","key":"scribe/audit/x","value":"v"}]}`, ""},

	{"GET /v1/history/own/1?values=1", "", "reader reader-own writer writer-own auditor auditor-own confirmer admin"},
	{"GET /v1/history/foreign/1?values=1", "", "reader writer auditor confirmer admin"},
	{"GET /v1/history/foreign/none", "", "reader writer auditor confirmer admin"},
	{"POST /v1/get", `{"keys":["own/1"]}`, "reader reader-own writer writer-own confirmer admin"},
	{"POST /v1/get", `{"keys":["own/1","foreign/none"]}`, "reader writer confirmer admin"},
	{"GET /v1/range", "", "reader reader-own writer writer-own auditor auditor-own confirmer admin"},
	{"GET /v1/range?reverse=1&prefix=o", "", "reader reader-own writer writer-own auditor auditor-own confirmer admin"},
	{"GET /v1/entries", "", "reader reader-own writer writer-own auditor auditor-own confirmer admin"},
	{"GET /v1/entries?where=a:1", "", "reader reader-own writer writer-own confirmer admin"},
	{"GET /v1/range?where=a:1", "", "reader reader-own writer writer-own confirmer admin"},
	{"POST /v1/transfers", "{}", "writer writer-own admin"}, // TestCallerLearnsNothingOfOtherKeys checks the prefixes.
	{"PATCH /v1/terms/own/3", `{"min":0}`, "writer writer-own admin"},
	{"PATCH /v1/terms/foreign/3", `{"min":0}`, "writer admin"},
	{"GET /v1/accounts", "", inspectorsAndOperators},
	{"GET /v1/units/own/3", "", "reader reader-own writer writer-own auditor auditor-own confirmer admin"},
	{"GET /v1/units/foreign/3", "", "reader writer auditor confirmer admin"},
	{"PUT /v1/accounts", "{}", "admin"},
	{"DELETE /v1/accounts?records=t/", "", "admin"},
	{"GET /v1/index", "", inspectorsAndOperators},
	{"GET /v1/index/none", "", "reader reader-own writer writer-own confirmer admin"},
	{"HEAD /v1/watch", "", "reader reader-own writer writer-own auditor auditor-own confirmer admin"},
	{"POST /v1/subjects/erased", `{"subjects":["ann"]}`, "writer writer-own admin"},
	{"POST /v1/subjects/records", `{"subject_id":"00112233445566778899aabbccddeeff"}`, "reader reader-own writer writer-own auditor auditor-own confirmer admin"},
	{"POST /v1/stream", "", "writer writer-own admin"},
	{"GET /v1/idempotency/none", "", "writer writer-own admin"},
	{"GET /verify/own/1", "", "reader reader-own writer writer-own auditor auditor-own confirmer admin"},
	{"GET /verify/foreign/1", "", "reader writer auditor confirmer admin"},
	{"GET /verify/foreign/none", "", "reader writer auditor confirmer admin"},
	{"GET /v1/proof/consistency?from=1", "", "reader reader-own writer writer-own auditor auditor-own confirmer admin"},
	{"GET /v1/proof/latest/own/1", "", "reader writer auditor confirmer admin"},
	{"GET /v1/proof/latest/foreign/none", "", "reader writer auditor confirmer admin"},
	{"GET /v1/proof/history/own/1", "", "reader writer auditor confirmer admin"},
	{"GET /v1/proof/access", "", "reader reader-own writer writer-own auditor auditor-own confirmer admin"},
	{"GET /v1/proof/range?prefix=own/", "", "reader writer auditor confirmer admin"},
	{"GET /v1/proof/evidence?neighbors=1&prefix=own/", "", "reader writer auditor confirmer admin"},
	{"GET /v1/proof/evidence?neighbors=1&prefix=own/&values=1", "", "reader writer confirmer admin"},
	{"GET /v1/proof/evidence?prefix=own/&extract=1", "", "reader reader-own writer writer-own auditor auditor-own confirmer admin"},
	{"GET /v1/proof/index/none", "", "reader writer confirmer admin"},
	{"POST /v1/proof/state", "x", "reader writer auditor confirmer admin"},
	{"POST /v1/proof/answer", "x", "reader writer auditor confirmer admin reader-own writer-own auditor-own"},
	{"POST /v1/proof/audit", "x", "reader writer auditor confirmer admin reader-own writer-own auditor-own"},
	{"POST /v1/audits", "x", "reader writer confirmer admin"},
	{"GET /v1/audits", "", inspectorsAndOperators},
	{"GET /v1/proof/erasure/none", "", "reader reader-own writer writer-own auditor auditor-own confirmer admin"},
	{"POST /v1/proof/erasure", "{}", "reader reader-own writer writer-own auditor auditor-own confirmer admin"},
	{"GET /checkpoint", "", "reader reader-own writer writer-own auditor auditor-own confirmer admin"},
	{"GET /checkpoint/key", "", everybody},
	{"GET /checkpoint/key/changes", "", "reader reader-own writer writer-own auditor auditor-own confirmer admin"},
	{"POST /v1/admin/signing/rotate", "", "admin"},
	{"GET /tile/0/000.p/1", "", "reader reader-own writer writer-own auditor auditor-own confirmer admin"},
	{"GET /tile/9/000", "", "reader reader-own writer writer-own auditor auditor-own confirmer admin"},
	{"GET /tile/entries/000.p/1", "", "reader writer auditor confirmer admin"},
	{"GET /tile/entries/x009/000", "", "reader writer auditor confirmer admin"},
	{"GET /v1/manifest", "", "reader writer auditor maintainer operator confirmer admin"},
	{"GET /v1/segments", "", "reader writer auditor maintainer operator confirmer admin"},

	{"POST /v1/admin/seal", "", "maintainer operator admin"},
	{"POST /v1/admin/compact", "", "maintainer operator admin"},
	{"POST /v1/admin/tier", "", "maintainer operator admin"},
	{"GET /v1/admin/tier", "", "maintainer operator admin"},
	{"POST /v1/admin/scrub", "", "maintainer operator admin"},
	{"POST /v1/admin/backup", "", "backup admin"},
	{"POST /v1/admin/backup/complete", "", "backup admin"},
	{"POST /v1/admin/indexes", "{}", "admin"},
	{"DELETE /v1/admin/indexes/none", "", "admin"},
	{"GET /v1/admin/subjects", "", "backup admin"},
	{"GET /v1/admin/keystore/backup", "", "backup admin"},
	{"POST /v1/admin/subjects/describe", "{}", "admin"},
	{"POST /v1/admin/subjects/erase", "{}", "admin"},
	{"POST /v1/admin/subjects/plaintext", "{}", "admin"},
	{"POST /v1/admin/subjects/hold", "{}", "admin"},
	{"POST /v1/admin/subjects/release", "{}", "admin"},
	{"POST /v1/admin/subjects/replay", "{}", "admin"},
	{"POST /v1/admin/revocations", "{}", "admin"},
	{"POST /v1/admin/keystore/restore", "{}", "admin"},
	{"POST /v1/admin/keystore/rotate", "{}", "admin"},
	{"POST /v1/admin/keystore/sweep", "{}", "admin"},
	{"GET /v1/admin/stores", "", "admin"},
	{"POST /v1/admin/stores/take", "", "admin"},
	{"POST /v1/admin/checklist", "", "admin"},
	{"POST /v1/admin/keystore/loss", "{}", "admin"},
	{"GET /v1/openapi.yaml", "", anyKey},
	{"GET /v1/admin/keys", "", "provisioner admin"},
	{"POST /v1/admin/keys", `{"name":"x","tenant":"x","expires":"2000-01-01T00:00:00Z"}`, "provisioner admin"},
	{"POST /v1/admin/keys/nobody/rotate", "", "provisioner admin"},
	{"DELETE /v1/admin/keys/nobody", "", "provisioner admin"},
	{"GET /v1/admin/tenants", "", "provisioner admin"},
	{"POST /v1/admin/tenants", "{}", "provisioner admin"},
	{"GET /v1/admin/tenants/nobody", "", "provisioner admin"},
	{"POST /v1/admin/tenants/nobody/close", "", "provisioner admin"},
	{"POST /v1/admin/tenants/nobody/hold", "", "admin"},
	{"POST /v1/admin/tenants/nobody/release", "", "admin"},
	{"POST /v1/admin/tenants/nobody/retention", `{"months":1}`, "admin"},
	{"POST /v1/admin/expiry", "{}", "expirer admin"},
	{"POST /v1/admin/expiry/resume", "", "admin"},
	{"GET /cluster/status", "", "maintainer operator admin"},
	{"GET /cluster/members", "", "maintainer operator admin"},
	{"GET /cluster/relay/1/health", "", "maintainer operator admin"},
	{"GET /cluster/diagnosis", "", "maintainer operator admin"},
	{"GET /cluster/leader", "", "maintainer operator admin"},
	{"POST /cluster/join", `{"node_id":4,"raft_addr":"h:1"}`, "operator admin"},
	{"POST /cluster/leave", `{"node_id":4}`, "maintainer operator admin"},
	{"POST /cluster/failover", "", "admin"},
	{"POST /cluster/upgrade/confirm", "", "maintainer operator admin"},
	{"POST /cluster/promote", `{"node_id":4}`, "maintainer operator admin"},
	{"POST /cluster/demote", `{"node_id":4}`, "maintainer operator admin"},
	{"GET /v1/admin/tail/00", "", "admin"},
	{"GET /v1/admin/failback", "", "admin"},
	{"POST /v1/admin/failback", "{}", "admin"},
	{"GET /v1/admin/reconcile", "", "admin"},
	{"POST /v1/admin/reconcile", "{}", "admin"},
	{"POST /cluster/transfer", `{"node_id":4}`, "maintainer operator admin"},
	{"GET /metrics", "", "monitor maintainer operator admin"},
	{"GET /v1/admin/debug/log", "", "maintainer operator admin"},
	{"GET /metrics/prometheus", "", "monitor maintainer operator admin"},

	{"GET /v1/whoami", "", anyKey + " anonymous"},
	{"GET /health", "", everybody},
	{"GET /readyz", "", everybody},
	{"GET /livez", "", everybody},
	{"GET /", "", anyKey},
	{"OPTIONS /v1/kv/own/1", "", anyKey},
	{"PATCH /v1/kv/own/1", "", anyKey},
	{"GET /v1/nothing", "", anyKey},
	{"GET /debug/pprof/", "", anyKey},
	{"BREW /v1/kv/own/1", "", anyKey},
}

// checkMatrix sends every request with every access key and returns the violations. If route is
// set, that route requires needs instead of its declared permissions. The check then starts with
// the requests that resemble the route, and stops at the first violation.
func checkMatrix(t testing.TB, route string, needs []access.Permission) (wrong []string) {
	rows := slices.Clone(accessMatrix)
	if route != "" {
		like, _, _ := strings.Cut(strings.ReplaceAll(route, ":", "*"), "*")
		slices.SortStableFunc(rows, func(a, b struct{ request, body, in string }) int {
			return boolInt(strings.HasPrefix(b.request, like)) - boolInt(strings.HasPrefix(a.request, like))
		})
	}
	m := newModel()
	for _, key := range []string{"foreign/1", "own/1", "own/2", "foreign/2", "own"} {
		m.put(key, "value of "+key)
	}
	m.appendSegment()
	ring := protectModel(t, m)
	m.sealed = uint64(len(m.log))
	m.status.Level = identity.Level // A route above the cluster's level checks no key.
	api := newAPIWithNeeds(m, route, needs)
	shown := map[string]string{"no key": "", "wrong key": bearer("scribe_" + strings.Repeat("a", 52))}
	for name, secret := range ring {
		shown[name] = bearer(secret)
	}
	for _, row := range rows {
		requests := []string{row.request}
		if path, ok := strings.CutPrefix(row.request, "GET "); ok {
			requests = append(requests, "HEAD "+path)
		}
		for _, request := range requests {
			for name, header := range shown {
				var headers []string
				if header != "" {
					headers = []string{header}
				}
				p := doRequest(api, request, row.body, append(headers, "Content-Type: application/json")...)
				want := "allowed"
				switch {
				case row.in == everybody || slices.Contains(strings.Fields(row.in), name):
				case header == "" && strings.HasSuffix(row.in, " anonymous"):
				case ring[name] == "":
					want = "401"
				default:
					want = "403"
				}
				got := "allowed"
				if p.status == http.StatusUnauthorized || p.status == http.StatusForbidden {
					got = fmt.Sprint(p.status)
				}
				if got != want {
					wrong = append(wrong, fmt.Sprintf("%s with %s: %s, want %s", request, name, got, want))
				}
				if leak := findLeak(name, ring, p); leak != "" {
					wrong = append(wrong, fmt.Sprintf("%s with %s leaks %s: %.300s", request, name, leak, p.body))
				}
				if route != "" && wrong != nil {
					return wrong
				}
			}
		}
	}
	return wrong
}

func boolInt(b bool) int {
	if b {
		return 1
	}
	return 0
}

// findLeak describes anything in the response that the named access key is not allowed to see.
func findLeak(name string, ring keyring, p reply) string {
	role, _, bound := strings.Cut(name, "-")
	// the document names every field and is the same for all ledgers
	text := fmt.Sprint(p.header) + strings.TrimPrefix(p.body, openAPIText)
	secret := func(s string) bool { return strings.Contains(text, s) }
	seesKeys := role == "reader" || role == "writer" || role == "auditor" || role == "confirmer" || role == "admin"
	for _, s := range ring {
		if secret(s) {
			return "a secret"
		}
	}
	switch {
	case (bound || !seesKeys) && (secret("foreign") || secret("min_key") || secret("scribe/audit/keys")):
		return "keys of others"
	case !seesKeys && secret("own/"):
		return "keys"
	case role != "reader" && role != "writer" && role != "confirmer" && role != "admin" && secret("value of"):
		return "values"
	}
	return ""
}

// TestAccessMatrix tests every combination of role, route and prefix.
func TestAccessMatrix(t *testing.T) {
	for _, wrong := range checkMatrix(t, "", nil) {
		t.Error(wrong)
	}
}

// TestMatrixDetectsWrongPermissions substitutes every other permission into each route, and
// checks that the matrix detects each substitution that changes which access keys are allowed.
func TestMatrixDetectsWrongPermissions(t *testing.T) {
	var holders []*access.Principal
	for _, role := range access.Roles() {
		holders = append(holders, &access.Principal{Role: role})
		if role.CanHavePrefixes() {
			holders = append(holders, &access.Principal{Role: role, Prefixes: []string{"own/"}})
		}
	}
	lets := func(needs []access.Permission) (in string) {
		for _, who := range holders {
			in += fmt.Sprint(slices.ContainsFunc(needs, who.May))
		}
		return in + fmt.Sprint(slices.Contains(needs, access.Nothing))
	}
	injected := 0
	for route, spec := range declaredRoutes() {
		for hole := access.Permission(0); hole <= access.Provision; hole++ {
			needs := []access.Permission{hole}
			if lets(needs) == lets(spec.needs) {
				continue
			}
			injected++
			if checkMatrix(t, route, needs) == nil {
				t.Errorf("the matrix does not detect that %q requires permission %d", route, hole)
			}
		}
	}
	if injected < 200 {
		t.Errorf("only %d substitutions were tested", injected)
	}
}
