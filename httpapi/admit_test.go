package httpapi

import (
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// late is a node that learns of the newest entries with its first barrier.
type late struct {
	*model
	learn func()
}

func (b *late) Barrier(ctx context.Context) error {
	if b.learn != nil {
		b.learn()
		b.learn = nil
	}
	return b.model.Barrier(ctx)
}

// TestKeysChangeDuringARead: what a read sees of a ledger that was protected, or whose key was revoked, after the request was let in is
// not answered, on no route that reads.
func TestKeysChangeDuringARead(t *testing.T) {
	for _, target := range []string{"/v1/kv/a", "/v1/kv/large", "/v1/kv/none", "/v1/history/a?values=1", "/v1/range", "/v1/entries", "/verify/a",
		"/v1/proof/consistency?from=1", "/v1/proof/latest/a", "/v1/proof/range", "/checkpoint", "/tile/0/000.p/1", "/tile/entries/000.p/1"} {
		for _, accept := range []string{"Accept: */*", "Accept: application/x-ndjson"} {
			m := newModel()
			m.put("a", "written later")
			m.put("large", strings.Repeat("written later", 10_000))
			m.signs(t)
			ring := keyring{}
			b := &late{m, func() { maps.Copy(ring, protect(t, m)) }}
			api := New(Options{Backend: Always(b)})
			p := ask(api, "GET "+target, "", accept)
			p.problem(t, 401, codeUnauthenticated)
			if strings.Contains(p.body, "written") || p.header.Get("Etag")+p.header.Get("Accept-Ranges")+p.header.Get("X-Scribe-Seq") != "" {
				t.Errorf("%s tells %v %s", target, p.header, p.body)
			}
			reader := bearer(ring["reader"])
			before := ask(api, "GET "+target, "", accept, reader)
			b.learn = func() { // of another key's end
				ring.revoke(t, m, "writer")
			}
			if p := ask(api, "GET "+target, "", accept, reader); p.status != before.status || p.status == 401 {
				t.Errorf("%s: the end of another key makes it %d %s", target, p.status, p.body)
			}
			b.learn = func() { ring.revoke(t, m, "reader") }
			ask(api, "GET "+target, "", accept, reader).problem(t, 401, codeUnauthenticated)
			if n := api.inFlight.Load() + api.budget.Held() + int64(m.opened); n != 0 {
				t.Errorf("%s leaves something open", target)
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

// TestStartedBehindTheKeys: a node that does not know yet that its ledger is protected finds out before it does what an operator asks.
func TestStartedBehindTheKeys(t *testing.T) {
	for _, request := range []string{"POST /cluster/leave", "POST /cluster/join", "POST /cluster/transfer", "POST /v1/admin/seal",
		"POST /v1/admin/tier"} {
		m := newModel()
		api := New(Options{Backend: Always(&late{m, func() { protect(t, m) }})})
		ask(api, request, `{"node_id":4}`).problem(t, 401, codeUnauthenticated)
		if len(m.changed)+len(m.evicts) > 0 || m.sealed > 0 {
			t.Errorf("%s was done", request)
		}
	}
}

// TestProtectedBeforeAWrite: a write that was sent to an open ledger, and comes to a protected one, is refused by the log.
func TestProtectedBeforeAWrite(t *testing.T) {
	m := newModel()
	api := New(Options{Backend: Always(m)})
	m.fail = ledger.ErrAnonymous
	ask(api, "PUT /v1/kv/a", "v").problem(t, 401, codeUnauthenticated)
	m.fail = ledger.ErrReserved
	ask(api, "DELETE /v1/kv/a", "").problem(t, 403, codeForbidden)
}

// TestCutOff: a node that may not judge by the keys it knows serves nobody, and says so to everybody.
func TestCutOff(t *testing.T) {
	m := newModel()
	ring := protect(t, m)
	m.keysErr = &nodeapi.Unavailable{Reason: nodeapi.NoLeader, Detail: "why"}
	api := New(Options{Backend: Always(m)})
	for _, request := range []string{"GET /v1/kv/a", "PUT /v1/kv/a", "GET /metrics", "GET /", "POST /v1/admin/seal"} {
		ask(api, request, "", bearer(ring["admin"])).problem(t, 503, codeNoLeader)
	}
	ask(api, "GET /livez", "").wants(t, 200)
	if !Protected(m) {
		t.Error("it is said to be open")
	}
	if p := ask(api, "GET /health", ""); strings.Contains(p.body, "term") {
		t.Errorf("/health: %s", p.body)
	}
}

// TestHealthTells: everybody may know whether a node serves, and its operators why not.
func TestHealthTells(t *testing.T) {
	m := newModel()
	api := New(Options{Backend: Always(m), Access: func() Access { return Access{Open: "ports"} }})
	names := func(request string, headers ...string) []string {
		return slices.Sorted(maps.Keys(ask(api, request, "", headers...).json(t)))
	}
	open := names("GET /health")
	if len(open) < 7 || Protected(m) {
		t.Errorf("an open ledger tells %q", open)
	}
	ring := protect(t, m)
	vitals := []string{"leader", "node_id", "role", "status"}
	for _, header := range []string{"X: y", bearer(ring["reader"]), bearer("wrong"), basic("admin:x")} {
		if got := names("GET /health", header); !slices.Equal(got, vitals) {
			t.Errorf("/health tells %q with %s", got, header)
		}
		if got := names("GET /readyz", header); !slices.Equal(got, vitals) {
			t.Errorf("/readyz tells %q with %s", got, header)
		}
	}
	if got := names("GET /health", bearer(ring["operator"])); !slices.Equal(got, open) {
		t.Errorf("an operator is told %q", got)
	}
	if m.awaited != 0 {
		t.Errorf("probes have waited for a leader %d times", m.awaited)
	}
	if ask(api, "GET /v1/kv/a", ""); m.awaited == 0 {
		t.Error("a read is judged by the keys of a node that has just started")
	}
	m.status.Fault = "the disk at /data is gone"
	for _, request := range []string{"GET /health", "GET /readyz"} {
		if p := ask(api, request, "").wants(t, 503); strings.Contains(p.body, "/data") {
			t.Errorf("%s tells everybody %s", request, p.body)
		}
		if p := ask(api, request, "", bearer(ring["operator"])).wants(t, 503); !strings.Contains(p.body, "/data") {
			t.Errorf("%s tells an operator %s", request, p.body)
		}
	}
}

// TestWhoWroteIt: the principal is in receipts, entries and histories, so that whoever has a receipt can compute its leaf hash.
func TestWhoWroteIt(t *testing.T) {
	m := newModel()
	ring := protect(t, m)
	api := New(Options{Backend: Always(m)})
	p := ask(api, "PUT /v1/kv/a", "value", bearer(ring["writer"])).wants(t, 201)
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
		t.Error("the leaf hash is of another principal")
	}
	if p := ask(api, "POST /v1/batch", `{"ops":[{"op":"put","key":"a","value":"b"}]}`, bearer(ring["admin"]), jsonType); !strings.Contains(
		p.wants(t, 201).body, `"principal":"admin"`) {
		t.Error(p.body)
	}
	for _, target := range []string{"/v1/history/a", "/v1/entries?from=8"} {
		var who []string
		for _, e := range ask(api, "GET "+target, "", bearer(ring["auditor"])).list(t).Entries {
			who = append(who, e.Principal)
		}
		if slices.Sort(who); !slices.Equal(who, []string{"admin", "writer"}) {
			t.Errorf("%s tells %q", target, who)
		}
	}
}

// TestIdempotencyKeysHaveOwners: a retry of the same principal is one, and another's request under the same key is none.
func TestIdempotencyKeysHaveOwners(t *testing.T) {
	m := newModel()
	ring := protect(t, m)
	api := New(Options{Backend: Always(m)})
	const idem = "Idempotency-Key: 1"
	first := ask(api, "PUT /v1/kv/own/a", "v", bearer(ring["writer"]), idem).wants(t, 201)
	if again := ask(api, "PUT /v1/kv/own/a", "v", bearer(ring["writer"]), idem).wants(t, 201); again.body != first.body {
		t.Errorf("a retry is answered %s, not %s", again.body, first.body)
	}
	ask(api, "PUT /v1/kv/own/a", "w", bearer(ring["writer"]), idem).problem(t, 422, codeIdempotency)
	for _, name := range []string{"writer-own", "admin"} {
		if p := ask(api, "PUT /v1/kv/own/a", "v", bearer(ring[name]), idem).wants(t, 201); p.header.Get("X-Scribe-Seq") == first.header.Get("X-Scribe-Seq") {
			t.Errorf("%s gets the receipt of writer", name)
		}
	}
	ask(api, "POST /v1/batch", `{"ops":[{"op":"put","key":"own/a","value":"w"}]}`, bearer(ring["writer-own"]), idem, jsonType).
		problem(t, 422, codeIdempotency)
}

// TestBatchNamesTheForbidden: the operation that is not allowed is named, and none is applied.
func TestBatchNamesTheForbidden(t *testing.T) {
	m := newModel()
	ring := protect(t, m)
	api := New(Options{Backend: Always(m)})
	size := m.NextSeq()
	for bad, at := range map[string]float64{"foreign/x": 1, access.DefaultPrefix + "x": 1} {
		body := `{"ops":[{"op":"put","key":"own/a","value":"v"},{"op":"put","key":"` + bad + `","value":"v"}]}`
		if got := ask(api, "POST /v1/batch", body, bearer(ring["writer-own"]), jsonType).problem(t, 403, codeForbidden)["op_index"]; got != at {
			t.Errorf("%s: op %v", bad, got)
		}
	}
	if m.NextSeq() != size {
		t.Error("something was applied")
	}
}

// TestLogsKeepNoSecret: whatever goes wrong, no line has a secret in it.
func TestLogsKeepNoSecret(t *testing.T) {
	var log bytes.Buffer
	m := newModel()
	ring := protect(t, m)
	api := New(Options{Backend: Always(m), Logger: slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug}))})
	m.put("a", "v")
	m.onGet = func() { panic("planted") }
	for _, header := range []string{bearer(ring["reader"]), basic("reader:" + ring["reader"]), basic("x:" + ring["reader"])} {
		ask(api, "GET /v1/kv/a", "", header)
	}
	m.onGet = nil
	m.fail = &nodeapi.Unavailable{Reason: nodeapi.NoLeader, Detail: "why"}
	ask(api, "GET /v1/kv/a", "", bearer(ring["reader"])).wants(t, 503)
	if text := log.String(); strings.Contains(text, "scribe_") || strings.Contains(text, "Basic") || !strings.Contains(text, "principal=reader") {
		t.Errorf("the log:\n%s", text)
	}
}

// TestScrubWithoutMajority: a node that has started without the others mends its copies. It changes nothing that only operators of a
// protected ledger may change before it knows whether the ledger is one.
func TestScrubWithoutMajority(t *testing.T) {
	r := newRig(t, nil)
	r.model.fail = &nodeapi.Unavailable{Reason: nodeapi.NoLeader}
	r.do("POST", "/v1/admin/scrub", "").wants(t, 200)
	r.do("POST", "/v1/admin/compact", "").wants(t, 503)
	r.do("POST", "/cluster/leave", `{"node_id":4}`).wants(t, 503)
	if r.model.changed != nil {
		t.Errorf("changed: %q", r.model.changed)
	}
}
