package httpapi

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

const keysPath = "/v1/admin/keys"

// TestKeyRoutes takes a ledger from unprotected to having several access keys.
func TestKeyRoutes(t *testing.T) {
	m := newModel()
	api := New(Options{Backend: serving(m)})
	post := func(path, body string, header string) reply {
		return doRequest(api, "POST "+path, body, header, jsonType)
	}
	secretIn := func(p reply) string {
		t.Helper()
		secret, _ := p.decodeJSON(t)["key"].(string)
		if _, err := access.HashSecret(secret); err != nil || p.header.Get("Cache-Control") != "no-store" {
			t.Fatalf("%d %s: %v", p.status, p.body, err)
		}
		return secret
	}
	if p := doRequest(api, "GET "+keysPath, "").wantStatus(t, 200); strings.TrimSpace(p.body) != `{"keys":[]}` {
		t.Error(p.body)
	}
	post(keysPath, `{"name":"a","role":"writer"}`, "").wantProblem(t, 409, codeKeyConflict)
	post(keysPath, `{"name":"a","role":"admin","reserved_prefix":"x"}`, "").wantProblem(t, 400, codeBadRequest)
	root := bearer(secretIn(post(keysPath, `{"name":"root","role":"Admin","reserved_prefix":"own/records/","certificate":true}`, "").wantStatus(t, 201)))
	post(keysPath, `{"name":"second","role":"admin"}`, "").wantProblem(t, 401, codeUnauthenticated)
	doRequest(api, "PUT /v1/kv/own/records/x", "v", root).wantProblem(t, 403, codeForbidden)

	p := post(keysPath, `{"name":"orders","role":"writer","prefixes":["orders/","b/"],"expires":"2099-01-31T10:00:00+01:00"}`, root).wantStatus(t, 201)
	orders := bearer(secretIn(p))
	if !strings.HasPrefix(p.body, `{"name":"orders","role":"writer","prefixes":["orders/","b/"],"expires":"2099-01-31T10:00:00+01:00","certificate":false,"key":`) {
		t.Error(p.body)
	}
	doRequest(api, "PUT /v1/kv/orders/1", "v", orders).wantStatus(t, 201)
	post(keysPath, `{"name":"Orders","role":"reader"}`, root).wantProblem(t, 409, codeKeyConflict)
	post(keysPath, `{"name":"x","role":"reader"}`, orders).wantProblem(t, 403, codeForbidden)
	if p := post(keysPath, `{"name":"machine","role":"reader","certificate":true}`, root).wantStatus(t, 201); strings.Contains(p.body, `"key"`) {
		t.Errorf("a certificate-only access key has a secret: %s", p.body)
	}

	fresh := post(keysPath+"/Orders/rotate", `{"overlap":"1h"}`, root).wantStatus(t, 200)
	if until, err := time.Parse(time.RFC3339, fmt.Sprint(fresh.decodeJSON(t)["previous_expires"])); err != nil || time.Until(until) > time.Hour ||
		time.Until(until) < 59*time.Minute {
		t.Errorf("%s, %v", fresh.body, err)
	}
	for _, header := range []string{orders, bearer(secretIn(fresh))} {
		doRequest(api, "GET /v1/kv/orders/1", "", header).wantStatus(t, 200)
	}
	last := bearer(secretIn(post(keysPath+"/orders/rotate", `{"overlap":"0s"}`, root).wantStatus(t, 200)))
	doRequest(api, "GET /v1/kv/orders/1", "", orders).wantProblem(t, 401, codeUnauthenticated)
	doRequest(api, "GET /v1/kv/orders/1", "", last).wantStatus(t, 200)
	secretIn(post(keysPath+"/orders/rotate", "", root).wantStatus(t, 200)) // default overlap of one day
	doRequest(api, "GET /v1/kv/orders/1", "", last).wantStatus(t, 200)

	list := doRequest(api, "GET "+keysPath, "", root).wantStatus(t, 200)
	if strings.Contains(list.body, "sha256") || strings.Contains(list.body, "scribe_") || strings.Count(list.body, `"name"`) != 3 {
		t.Error(list.body)
	}
	if p := doRequest(api, "DELETE "+keysPath+"/ORDERS", "", root).wantStatus(t, 200); strings.TrimSpace(p.body) != `{"name":"orders"}` {
		t.Error(p.body)
	}
	doRequest(api, "GET /v1/kv/orders/1", "", last).wantProblem(t, 401, codeUnauthenticated)
	for _, request := range []string{"DELETE " + keysPath + "/orders", "POST " + keysPath + "/orders/rotate", "DELETE " + keysPath + "/%6Frders"} {
		doRequest(api, request, "", root).wantProblem(t, 404, codeKeyUnknown)
	}
	doRequest(api, "DELETE "+keysPath+"/r%6Fot", "", root).wantProblem(t, 409, codeKeyConflict)
	if e := m.log[len(m.log)-1]; string(e.Key) != "own/records/keys/orders" || e.Principal != "root" {
		t.Errorf("the last entry is %+v", e.Record)
	}
}

// TestAddKeyIsIdempotent checks that a client that generated the secret can repeat an identical
// request.
func TestAddKeyIsIdempotent(t *testing.T) {
	m := newModel()
	ring := protectModel(t, m)
	api := New(Options{Backend: serving(m)})
	secret := "scribe_" + strings.Repeat("c", 52)
	hash, err := access.HashSecret(secret)
	if err != nil {
		t.Fatal(err)
	}
	text, _ := hash.MarshalText()
	ask := func(path, body string) reply {
		return doRequest(api, "POST "+keysPath+path, strings.ReplaceAll(body, "HASH", string(text)), bearer(ring["admin"]), jsonType)
	}
	const body = `{"name":"new","role":"reader","prefixes":["a/"],"secret_sha256":"HASH"}`
	first := ask("", body).wantStatus(t, 201)
	if strings.Contains(first.body, `"key"`) {
		t.Errorf("the server has a secret: %s", first.body)
	}
	size := m.NextSeq()
	if again := ask("", body).wantStatus(t, 201); again.body != first.body || m.NextSeq() != size {
		t.Errorf("%s, then %s", first.body, again.body)
	}
	ask("", strings.Replace(body, "a/", "b/", 1)).wantProblem(t, 409, codeKeyConflict)
	ask("", strings.Replace(body, "reader", "writer", 1)).wantProblem(t, 409, codeKeyConflict)
	// two access keys cannot share a secret
	ask("", strings.Replace(body, "new", "newer", 1)).wantProblem(t, 400, codeBadRequest)
	ask("/admin/rotate", `{"secret_sha256":"HASH"}`).wantStatus(t, 400)
	ask("/new/rotate", `{"secret_sha256":"HASH","overlap":"0s"}`).wantStatus(t, 200)
	if m.NextSeq() != size {
		t.Error("rotating to the current secret changed the access key")
	}
}

func TestBadKeyRequests(t *testing.T) {
	m := newModel()
	ring := protectModel(t, m)
	api := New(Options{Backend: serving(m)})
	size := m.NextSeq()
	for _, body := range []string{"", "{}", `{"name":"a"}`, `{"role":"reader"}`, `{"name":"a","role":"king"}`, `{"name":"a b","role":"reader"}`,
		`{"name":"a","role":"reader","prefix":"x"}`, `{"name":"a","role":"reader","prefixes":"x"}`, `{"name":"a","role":"reader","prefixes":[""]}`,
		`{"name":"a","role":"reader","expires":"tomorrow"}`, `{"name":"a","role":"reader","expires":"2001-01-01T00:00:00Z"}`,
		`{"name":"a","name":"b","role":"reader"}`, `{"name":"a","role":"reader"}x`, `{"name":"a","role":"reader","secret_sha256":"12"}`,
		`{"name":"a","role":"operator","prefixes":["x"]}`, `{"name":"a","role":"reader","overlap":"1h"}`,
		`{"name":"a","role":"reader","prefixes":[` + strings.Repeat(`"x",`, 40) + `"x"]}`} {
		doRequest(api, "POST "+keysPath, body, bearer(ring["admin"]), jsonType).wantProblem(t, 400, codeBadRequest)
	}
	for _, body := range []string{`{"overlap":"1d"}`, `{"overlap":"-1h"}`, `{"overlap":5}`, `{"name":"x"}`} {
		doRequest(api, "POST "+keysPath+"/reader/rotate", body, bearer(ring["admin"]), jsonType).wantProblem(t, 400, codeBadRequest)
	}
	doRequest(api, "POST "+keysPath, "{}", bearer(ring["admin"]), "Content-Type: text/plain").wantProblem(t, 415, codeMediaType)
	if m.NextSeq() != size {
		t.Error("something was changed")
	}
}

// racingKeyChange is a node on which another access key change is applied first.
type racingKeyChange struct {
	*model
	first func()
}

func (b *racingKeyChange) ChangeKeys(ctx context.Context, principal string, change func(*access.Table) (access.Change, error)) error {
	b.first()
	return b.model.ChangeKeys(ctx, principal, change)
}

// TestKeyChangeUsesLatestTable checks that a caller is rejected if it was an admin, or the ledger
// was unprotected, when the request arrived but not when the change is made.
func TestKeyChangeUsesLatestTable(t *testing.T) {
	m := newModel()
	api := New(Options{Backend: serving(&racingKeyChange{m, func() { protectModel(t, m) }})})
	doRequest(api, "POST "+keysPath, `{"name":"mine","role":"admin"}`, jsonType).wantProblem(t, 401, codeUnauthenticated)

	m = newModel()
	ring := protectModel(t, m)
	ring.addKey(t, m, strings.NewReader(strings.Repeat("random", 9)), access.Key{Name: "former", Role: access.Admin})
	api = New(Options{Backend: serving(&racingKeyChange{m, func() { ring.revoke(t, m, "former") }})})
	doRequest(api, "POST "+keysPath, `{"name":"mine","role":"admin"}`, bearer(ring["former"]), jsonType).wantProblem(t, 401, codeUnauthenticated)
	if m.keys.Key("mine") != nil {
		t.Error("the access key was created")
	}
}

// TestKeyListIsLinearizable checks that a lagging node lists the current access keys.
func TestKeyListIsLinearizable(t *testing.T) {
	m := newModel()
	ring := protectModel(t, m)
	api := New(Options{Backend: serving(&staleUntilBarrier{m, func() { ring.revoke(t, m, "reader") }})})
	if p := doRequest(api, "GET "+keysPath, "", bearer(ring["admin"])).wantStatus(t, 200); strings.Contains(p.body, `"reader","role":"reader","prefixes":[]`) {
		t.Errorf("a revoked key is listed: %s", p.body)
	}
}

// TestMembershipChangesAreRecorded checks that a membership change is recorded in the ledger before
// it is made, and is not made if recording fails.
func TestMembershipChangesAreRecorded(t *testing.T) {
	m := newModel()
	ring := protectModel(t, m)
	api := New(Options{Backend: serving(m)})
	m.changeErr = &nodeapi.ChangeError{Problem: nodeapi.Conflict, Reason: "why"}
	doRequest(api, "POST /cluster/leave", `{"node_id":4}`, bearer(ring["operator"]), jsonType, "X-Request-Id: scribe_"+strings.Repeat("a", 52)).wantProblem(t, 409, codeMemberConflict)
	e := m.log[len(m.log)-1]
	var value map[string]any
	if err := json.Unmarshal(e.Value, &value); err != nil || string(e.Key) != "scribe/audit/members/4" || e.Principal != "operator" ||
		!maps.Equal(value, map[string]any{"asked": "leave", "node_id": 4.0, "request_id": "scribe_…"}) {
		t.Errorf("%+v %s, %v", e.Record, e.Value, err)
	}
	m.changeErr, m.changed = nil, nil
	size := m.NextSeq()
	doRequest(api, "POST /cluster/transfer", `{"node_id":4}`, bearer(ring["operator"]), jsonType).wantStatus(t, 200)
	if m.NextSeq() != size {
		t.Error("a leadership transfer was recorded as a membership change")
	}
	api = New(Options{Backend: serving(&failingRecorder{m})})
	doRequest(api, "POST /cluster/leave", `{"node_id":4}`, bearer(ring["operator"]), jsonType).wantProblem(t, 507, codeDiskFull)
	if !slices.Equal(m.changed, []string{"transfer 4"}) {
		t.Errorf("%q was executed", m.changed)
	}
}

type failingRecorder struct{ *model }

func (failingRecorder) Record(context.Context, string, string, []byte) error {
	return &nodeapi.Unavailable{Reason: nodeapi.DiskFull, Detail: "why"}
}
