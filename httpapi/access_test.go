package httpapi

import (
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// staleUntilBarrier is a node that learns of the latest entries at its first barrier.
type staleUntilBarrier struct {
	*model
	learn func()
}

func (b *staleUntilBarrier) Barrier(ctx context.Context) error {
	if b.learn != nil {
		b.learn()
		b.learn = nil
	}
	return b.model.Barrier(ctx)
}

// TestKeysChangeDuringRead checks that no read route returns data if the ledger becomes protected,
// or the access key is revoked, after the request was admitted.
func TestKeysChangeDuringRead(t *testing.T) {
	for _, target := range []string{"/v1/kv/a", "/v1/kv/large", "/v1/kv/none", "/v1/history/a?values=1", "/v1/range", "/v1/entries", "/verify/a",
		"/v1/proof/consistency?from=1", "/v1/proof/latest/a", "/v1/proof/range", "/checkpoint", "/tile/0/000.p/1", "/tile/entries/000.p/1"} {
		for _, accept := range []string{"Accept: */*", "Accept: application/x-ndjson"} {
			m := newModel()
			m.put("a", "written later")
			m.put("large", strings.Repeat("written later", 10_000))
			m.enableSigning(t)
			ring := keyring{}
			b := &staleUntilBarrier{m, func() { maps.Copy(ring, protectModel(t, m)) }}
			api := New(Options{Backend: serving(b)})
			p := doRequest(api, "GET "+target, "", accept)
			p.wantProblem(t, 401, codeUnauthenticated)
			if strings.Contains(p.body, "written") || p.header.Get("Etag")+p.header.Get("Accept-Ranges")+p.header.Get("X-Scribe-Seq") != "" {
				t.Errorf("%s leaks %v %s", target, p.header, p.body)
			}
			reader := bearer(ring["reader"])
			before := doRequest(api, "GET "+target, "", accept, reader)
			b.learn = func() { // a different access key is revoked
				ring.revoke(t, m, "writer")
			}
			if p := doRequest(api, "GET "+target, "", accept, reader); p.status != before.status || p.status == 401 {
				t.Errorf("%s: revoking another access key results in %d %s", target, p.status, p.body)
			}
			b.learn = func() { ring.revoke(t, m, "reader") }
			doRequest(api, "GET "+target, "", accept, reader).wantProblem(t, 401, codeUnauthenticated)
			if n := api.inFlight.Load() + api.budget.Held() + int64(m.opened); n != 0 {
				t.Errorf("%s leaks a request, memory or an open value", target)
			}
		}
	}
}

func (ring keyring) revoke(t testing.TB, m *model, name string) {
	t.Helper()
	if err := m.ChangeKeys(t.Context(), "admin", func(table *access.Table) (access.Change, error) { return table.Revoke(name) }); err != nil {
		t.Fatal(err)
	}
}

// TestRestartedNodeSyncsBeforeAdminRequest checks that a node that does not yet know that its
// ledger is protected catches up before it runs an administrative request.
func TestRestartedNodeSyncsBeforeAdminRequest(t *testing.T) {
	for _, request := range []string{"POST /cluster/leave", "POST /cluster/join", "POST /cluster/transfer", "POST /v1/admin/seal",
		"POST /v1/admin/tier"} {
		m := newModel()
		api := New(Options{Backend: serving(&staleUntilBarrier{m, func() { protectModel(t, m) }})})
		doRequest(api, request, `{"node_id":4}`).wantProblem(t, 401, codeUnauthenticated)
		if len(m.changed)+len(m.evicts) > 0 || m.sealed > 0 {
			t.Errorf("%s was executed", request)
		}
	}
}

// TestProtectedBeforeWriteApplies checks that a write sent to an unprotected ledger is rejected if
// the ledger is protected by the time it is applied.
func TestProtectedBeforeWriteApplies(t *testing.T) {
	m := newModel()
	api := New(Options{Backend: serving(m)})
	m.fail = ledger.ErrAnonymous
	doRequest(api, "PUT /v1/kv/a", "v").wantProblem(t, 401, codeUnauthenticated)
	m.fail = ledger.ErrReserved
	doRequest(api, "DELETE /v1/kv/a", "").wantProblem(t, 403, codeForbidden)
}

// TestStaleKeyTableRejectsAll checks that a node that cannot trust its key table rejects every
// caller with the same error, except on the routes for monitoring.
func TestStaleKeyTableRejectsAll(t *testing.T) {
	m := newModel()
	ring := protectModel(t, m)
	m.keysErr = &nodeapi.Unavailable{Reason: nodeapi.NoLeader, Detail: "why"}
	api := New(Options{Backend: serving(m)})
	for _, request := range []string{"GET /v1/kv/a", "PUT /v1/kv/a", "GET /v1/manifest", "GET /", "POST /v1/admin/seal"} {
		doRequest(api, request, "", bearer(ring["admin"])).wantProblem(t, 503, codeNoLeader)
	}
	for _, request := range []string{"GET /metrics", "GET /cluster/status", "GET /health"} {
		if p := doRequest(api, request, "", bearer(ring["operator"])).wantStatus(t, 200); !strings.Contains(p.body, "term") {
			t.Errorf("%s shows an operator %s", request, p.body)
		}
	}
	doRequest(api, "GET /livez", "").wantStatus(t, 200)
	if !backendOf(m).IsProtected() {
		t.Error("the ledger is reported as unprotected")
	}
	if p := doRequest(api, "GET /health", ""); strings.Contains(p.body, "term") {
		t.Errorf("/health: %s", p.body)
	}
}

// TestHealthDetailRequiresOperator checks that anyone can see whether a node is serving, but only
// operators can see why not.
func TestHealthDetailRequiresOperator(t *testing.T) {
	m := newModel()
	api := New(Options{Backend: serving(m), Access: func() Access { return Access{Open: "ports"} }})
	names := func(request string, headers ...string) []string {
		return slices.Sorted(maps.Keys(doRequest(api, request, "", headers...).decodeJSON(t)))
	}
	open := names("GET /health")
	if len(open) < 7 || backendOf(m).IsProtected() {
		t.Errorf("an unprotected ledger reports %q", open)
	}
	ring := protectModel(t, m)
	vitals := []string{"leader", "node_id", "role", "status"}
	for _, header := range []string{"X: y", bearer(ring["reader"]), bearer("wrong"), basicAuth("admin:x")} {
		if got := names("GET /health", header); !slices.Equal(got, vitals) {
			t.Errorf("/health reports %q with %s", got, header)
		}
		if got := names("GET /readyz", header); !slices.Equal(got, vitals) {
			t.Errorf("/readyz reports %q with %s", got, header)
		}
	}
	if got := names("GET /health", bearer(ring["operator"])); !slices.Equal(got, open) {
		t.Errorf("an operator sees %q", got)
	}
	if m.awaited != 0 {
		t.Errorf("probes have waited for a leader %d times", m.awaited)
	}
	if doRequest(api, "GET /v1/kv/a", ""); m.awaited == 0 {
		t.Error("a read was authorized with the key table of a node that has just started")
	}
	m.status.Fault = "the disk at /data is gone"
	for _, request := range []string{"GET /health", "GET /readyz"} {
		if p := doRequest(api, request, "").wantStatus(t, 503); strings.Contains(p.body, "/data") {
			t.Errorf("%s shows anonymous callers %s", request, p.body)
		}
		if p := doRequest(api, request, "", bearer(ring["operator"])).wantStatus(t, 503); !strings.Contains(p.body, "/data") {
			t.Errorf("%s shows an operator %s", request, p.body)
		}
	}
}

// TestPrincipalIsReported checks that receipts, entries and histories include the principal, which
// a client needs to compute the leaf hash.
func TestPrincipalIsReported(t *testing.T) {
	m := newModel()
	ring := protectModel(t, m)
	api := New(Options{Backend: serving(m)})
	p := doRequest(api, "PUT /v1/kv/a", "value", bearer(ring["writer"])).wantStatus(t, 201)
	var rc struct {
		Seq       uint64
		Principal string
		LeafHash  string `json:"leaf_hash"`
	}
	if err := json.Unmarshal([]byte(p.body), &rc); err != nil || rc.Principal != "writer" {
		t.Fatalf("%s, %v", p.body, err)
	}
	r := m.log[rc.Seq].Record
	r.Principal = rc.Principal
	record, err := tlog.AppendRecord(nil, &r)
	if err != nil {
		t.Fatal(err)
	}
	if leaf := merkle.LeafHash(record); hex.EncodeToString(leaf[:]) != rc.LeafHash {
		t.Error("the leaf hash was computed with a different principal")
	}
	if p := doRequest(api, "POST /v1/batch", `{"ops":[{"op":"put","key":"a","value":"b"}]}`, bearer(ring["admin"]), jsonType); !strings.Contains(
		p.wantStatus(t, 201).body, `"principal":"admin"`) {
		t.Error(p.body)
	}
	for _, target := range []string{"/v1/history/a", "/v1/entries?from=" + strconv.FormatUint(rc.Seq, 10)} {
		var who []string
		for _, e := range doRequest(api, "GET "+target, "", bearer(ring["auditor"])).decodeList(t).Entries {
			who = append(who, e.Principal)
		}
		if slices.Sort(who); !slices.Equal(who, []string{"admin", "writer"}) {
			t.Errorf("%s reports principal %q", target, who)
		}
	}
}

// TestIdempotencyKeysAreScopedByPrincipal checks that an idempotency key deduplicates requests from
// the same principal only.
func TestIdempotencyKeysAreScopedByPrincipal(t *testing.T) {
	m := newModel()
	ring := protectModel(t, m)
	api := New(Options{Backend: serving(m)})
	const idem = "Idempotency-Key: 1"
	first := doRequest(api, "PUT /v1/kv/own/a", "v", bearer(ring["writer"]), idem).wantStatus(t, 201)
	if again := doRequest(api, "PUT /v1/kv/own/a", "v", bearer(ring["writer"]), idem).wantStatus(t, 201); again.body != first.body {
		t.Errorf("retry returned %s, want %s", again.body, first.body)
	}
	doRequest(api, "PUT /v1/kv/own/a", "w", bearer(ring["writer"]), idem).wantProblem(t, 422, codeIdempotency)
	for _, name := range []string{"writer-own", "admin"} {
		if p := doRequest(api, "PUT /v1/kv/own/a", "v", bearer(ring[name]), idem).wantStatus(t, 201); p.header.Get("X-Scribe-Seq") == first.header.Get("X-Scribe-Seq") {
			t.Errorf("%s gets the receipt of writer", name)
		}
	}
	doRequest(api, "POST /v1/batch", `{"ops":[{"op":"put","key":"own/a","value":"w"}]}`, bearer(ring["writer-own"]), idem, jsonType).
		wantProblem(t, 422, codeIdempotency)
}

// TestBatchReportsForbiddenOp checks that the forbidden operation is identified and that nothing is
// applied.
func TestBatchReportsForbiddenOp(t *testing.T) {
	m := newModel()
	ring := protectModel(t, m)
	api := New(Options{Backend: serving(m)})
	size := m.NextSeq()
	for bad, at := range map[string]float64{"foreign/x": 1, access.DefaultPrefix + "x": 1} {
		body := `{"ops":[{"op":"put","key":"own/a","value":"v"},{"op":"put","key":"` + bad + `","value":"v"}]}`
		if got := doRequest(api, "POST /v1/batch", body, bearer(ring["writer-own"]), jsonType).wantProblem(t, 403, codeForbidden)["op_index"]; got != at {
			t.Errorf("%s: op %v", bad, got)
		}
	}
	if m.NextSeq() != size {
		t.Error("something was applied")
	}
}

// TestLogsContainNoSecret checks that no failure writes a secret to the log.
func TestLogsContainNoSecret(t *testing.T) {
	var log bytes.Buffer
	m := newModel()
	ring := protectModel(t, m)
	api := New(Options{Backend: serving(m), Logger: slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug}))})
	m.put("a", "v")
	m.onGet = func() { panic("planted") }
	for _, header := range []string{bearer(ring["reader"]), basicAuth("reader:" + ring["reader"]), basicAuth("x:" + ring["reader"])} {
		doRequest(api, "GET /v1/kv/a", "", header)
	}
	m.onGet = nil
	m.fail = &nodeapi.Unavailable{Reason: nodeapi.NoLeader, Detail: "why"}
	doRequest(api, "GET /v1/kv/a", "", bearer(ring["reader"])).wantStatus(t, 503)
	if text := log.String(); strings.Contains(text, "scribe_") || strings.Contains(text, "Basic") || !strings.Contains(text, "principal=reader") {
		t.Errorf("the log:\n%s", text)
	}
}

// TestScrubWithoutMajority checks that a node started without a quorum can repair its copies, but
// runs no other administrative request until it knows whether the ledger is protected.
func TestScrubWithoutMajority(t *testing.T) {
	r := newTestServer(t, nil)
	r.model.fail = &nodeapi.Unavailable{Reason: nodeapi.NoLeader}
	r.do("POST", "/v1/admin/scrub", "").wantStatus(t, 200)
	r.do("POST", "/v1/admin/compact", "").wantStatus(t, 503)
	r.do("POST", "/cluster/leave", `{"node_id":4}`).wantStatus(t, 503)
	if r.model.changed != nil {
		t.Errorf("changed: %q", r.model.changed)
	}
}
