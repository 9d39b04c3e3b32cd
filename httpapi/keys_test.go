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

// TestKeyRoutes walks from an open ledger to one with several keys.
func TestKeyRoutes(t *testing.T) {
	m := newModel()
	api := New(Options{Backend: Always(m)})
	post := func(path, body string, header string) reply { return ask(api, "POST "+path, body, header, jsonType) }
	secretIn := func(p reply) string {
		t.Helper()
		secret, _ := p.json(t)["key"].(string)
		if _, err := access.HashSecret(secret); err != nil || p.header.Get("Cache-Control") != "no-store" {
			t.Fatalf("%d %s: %v", p.status, p.body, err)
		}
		return secret
	}
	if p := ask(api, "GET "+keysPath, "").wants(t, 200); strings.TrimSpace(p.body) != `{"keys":[]}` {
		t.Error(p.body)
	}
	post(keysPath, `{"name":"a","role":"writer"}`, "").problem(t, 409, codeKeyConflict)
	post(keysPath, `{"name":"a","role":"admin","reserved_prefix":"x"}`, "").problem(t, 400, codeBadRequest)
	root := bearer(secretIn(post(keysPath, `{"name":"root","role":"Admin","reserved_prefix":"own/records/","certificate":true}`, "").wants(t, 201)))
	post(keysPath, `{"name":"second","role":"admin"}`, "").problem(t, 401, codeUnauthenticated)
	ask(api, "PUT /v1/kv/own/records/x", "v", root).problem(t, 403, codeForbidden)

	p := post(keysPath, `{"name":"orders","role":"writer","prefixes":["orders/","b/"],"expires":"2099-01-31T10:00:00+01:00"}`, root).wants(t, 201)
	orders := bearer(secretIn(p))
	if !strings.HasPrefix(p.body, `{"name":"orders","role":"writer","prefixes":["orders/","b/"],"expires":"2099-01-31T10:00:00+01:00","certificate":false,"key":`) {
		t.Error(p.body)
	}
	ask(api, "PUT /v1/kv/orders/1", "v", orders).wants(t, 201)
	post(keysPath, `{"name":"Orders","role":"reader"}`, root).problem(t, 409, codeKeyConflict)
	post(keysPath, `{"name":"x","role":"reader"}`, orders).problem(t, 403, codeForbidden)
	if p := post(keysPath, `{"name":"machine","role":"reader","certificate":true}`, root).wants(t, 201); strings.Contains(p.body, `"key"`) {
		t.Errorf("a certificate's key has a secret: %s", p.body)
	}

	fresh := post(keysPath+"/Orders/rotate", `{"overlap":"1h"}`, root).wants(t, 200)
	if until, err := time.Parse(time.RFC3339, fmt.Sprint(fresh.json(t)["previous_expires"])); err != nil || time.Until(until) > time.Hour ||
		time.Until(until) < 59*time.Minute {
		t.Errorf("%s, %v", fresh.body, err)
	}
	for _, header := range []string{orders, bearer(secretIn(fresh))} {
		ask(api, "GET /v1/kv/orders/1", "", header).wants(t, 200)
	}
	last := bearer(secretIn(post(keysPath+"/orders/rotate", `{"overlap":"0s"}`, root).wants(t, 200)))
	ask(api, "GET /v1/kv/orders/1", "", orders).problem(t, 401, codeUnauthenticated)
	ask(api, "GET /v1/kv/orders/1", "", last).wants(t, 200)
	secretIn(post(keysPath+"/orders/rotate", "", root).wants(t, 200)) // a day's overlap
	ask(api, "GET /v1/kv/orders/1", "", last).wants(t, 200)

	list := ask(api, "GET "+keysPath, "", root).wants(t, 200)
	if strings.Contains(list.body, "sha256") || strings.Contains(list.body, "scribe_") || strings.Count(list.body, `"name"`) != 3 {
		t.Error(list.body)
	}
	if p := ask(api, "DELETE "+keysPath+"/ORDERS", "", root).wants(t, 200); strings.TrimSpace(p.body) != `{"name":"orders"}` {
		t.Error(p.body)
	}
	ask(api, "GET /v1/kv/orders/1", "", last).problem(t, 401, codeUnauthenticated)
	for _, request := range []string{"DELETE " + keysPath + "/orders", "POST " + keysPath + "/orders/rotate", "DELETE " + keysPath + "/%6Frders"} {
		ask(api, request, "", root).problem(t, 404, codeKeyUnknown)
	}
	ask(api, "DELETE "+keysPath+"/r%6Fot", "", root).problem(t, 409, codeKeyConflict)
	if e := m.log[len(m.log)-1]; string(e.Key) != "own/records/keys/orders" || e.Principal != "root" {
		t.Errorf("the last entry is %+v", e.Record)
	}
}

// TestKeyIsAskedForAgain: a client that has drawn the secret may repeat its request, as long as it is the same.
func TestKeyIsAskedForAgain(t *testing.T) {
	m := newModel()
	ring := protect(t, m)
	api := New(Options{Backend: Always(m)})
	secret := "scribe_" + strings.Repeat("c", 52)
	hash, err := access.HashSecret(secret)
	if err != nil {
		t.Fatal(err)
	}
	text, _ := hash.MarshalText()
	ask := func(path, body string) reply {
		return ask(api, "POST "+keysPath+path, strings.ReplaceAll(body, "HASH", string(text)), bearer(ring["admin"]), jsonType)
	}
	const body = `{"name":"new","role":"reader","prefixes":["a/"],"secret_sha256":"HASH"}`
	first := ask("", body).wants(t, 201)
	if strings.Contains(first.body, `"key"`) {
		t.Errorf("the server has a secret: %s", first.body)
	}
	size := m.NextSeq()
	if again := ask("", body).wants(t, 201); again.body != first.body || m.NextSeq() != size {
		t.Errorf("%s, then %s", first.body, again.body)
	}
	ask("", strings.Replace(body, "a/", "b/", 1)).problem(t, 409, codeKeyConflict)
	ask("", strings.Replace(body, "reader", "writer", 1)).problem(t, 409, codeKeyConflict)
	ask("", strings.Replace(body, "new", "newer", 1)).problem(t, 400, codeBadRequest) // two keys with one secret
	ask("/admin/rotate", `{"secret_sha256":"HASH"}`).wants(t, 400)
	ask("/new/rotate", `{"secret_sha256":"HASH","overlap":"0s"}`).wants(t, 200)
	if m.NextSeq() != size {
		t.Error("a rotation to the secret that it has changes the key")
	}
}

func TestBadKeyRequests(t *testing.T) {
	m := newModel()
	ring := protect(t, m)
	api := New(Options{Backend: Always(m)})
	size := m.NextSeq()
	for _, body := range []string{"", "{}", `{"name":"a"}`, `{"role":"reader"}`, `{"name":"a","role":"king"}`, `{"name":"a b","role":"reader"}`,
		`{"name":"a","role":"reader","prefix":"x"}`, `{"name":"a","role":"reader","prefixes":"x"}`, `{"name":"a","role":"reader","prefixes":[""]}`,
		`{"name":"a","role":"reader","expires":"tomorrow"}`, `{"name":"a","role":"reader","expires":"2001-01-01T00:00:00Z"}`,
		`{"name":"a","name":"b","role":"reader"}`, `{"name":"a","role":"reader"}x`, `{"name":"a","role":"reader","secret_sha256":"12"}`,
		`{"name":"a","role":"operator","prefixes":["x"]}`, `{"name":"a","role":"reader","overlap":"1h"}`,
		`{"name":"a","role":"reader","prefixes":[` + strings.Repeat(`"x",`, 40) + `"x"]}`} {
		ask(api, "POST "+keysPath, body, bearer(ring["admin"]), jsonType).problem(t, 400, codeBadRequest)
	}
	for _, body := range []string{`{"overlap":"1d"}`, `{"overlap":"-1h"}`, `{"overlap":5}`, `{"name":"x"}`} {
		ask(api, "POST "+keysPath+"/reader/rotate", body, bearer(ring["admin"]), jsonType).problem(t, 400, codeBadRequest)
	}
	ask(api, "POST "+keysPath, "{}", bearer(ring["admin"]), "Content-Type: text/plain").problem(t, 415, codeMediaType)
	if m.NextSeq() != size {
		t.Error("something was changed")
	}
}

// overtaken is a node where another change of the keys comes first.
type overtaken struct {
	*model
	first func()
}

func (b *overtaken) ChangeKeys(ctx context.Context, principal string, change func(*access.Table) (access.Change, error)) error {
	b.first()
	return b.model.ChangeKeys(ctx, principal, change)
}

// TestKeysAreJudgedByTheNewest: who was an admin when the request came, or found the ledger open, may be none when the change is made.
func TestKeysAreJudgedByTheNewest(t *testing.T) {
	m := newModel()
	api := New(Options{Backend: Always(&overtaken{m, func() { protect(t, m) }})})
	ask(api, "POST "+keysPath, `{"name":"mine","role":"admin"}`, jsonType).problem(t, 401, codeUnauthenticated)

	m = newModel()
	ring := protect(t, m)
	ring.add(t, m, strings.NewReader(strings.Repeat("random", 9)), access.Key{Name: "former", Role: access.Admin})
	api = New(Options{Backend: Always(&overtaken{m, func() { ring.revoke(t, m, "former") }})})
	ask(api, "POST "+keysPath, `{"name":"mine","role":"admin"}`, bearer(ring["former"]), jsonType).problem(t, 401, codeUnauthenticated)
	if m.keys.Key("mine") != nil {
		t.Error("the key was made")
	}
}

// TestKeyListIsNew: a node that lags lists what the others know.
func TestKeyListIsNew(t *testing.T) {
	m := newModel()
	ring := protect(t, m)
	api := New(Options{Backend: Always(&late{m, func() { ring.revoke(t, m, "reader") }})})
	if p := ask(api, "GET "+keysPath, "", bearer(ring["admin"])).wants(t, 200); strings.Contains(p.body, `"reader","role":"reader","prefixes":[]`) {
		t.Errorf("a revoked key is listed: %s", p.body)
	}
}

// TestMembersAreRecorded: a change of the members stands in the ledger before it is made, and is not made when it cannot.
func TestMembersAreRecorded(t *testing.T) {
	m := newModel()
	ring := protect(t, m)
	api := New(Options{Backend: Always(m)})
	m.changeErr = &nodeapi.ChangeError{Problem: nodeapi.Conflict, Reason: "why"}
	ask(api, "POST /cluster/leave", `{"node_id":4}`, bearer(ring["operator"]), jsonType, "X-Request-Id: scribe_"+strings.Repeat("a", 52)).problem(t, 409, codeMemberConflict)
	e := m.log[len(m.log)-1]
	var value map[string]any
	if err := json.Unmarshal(e.Value, &value); err != nil || string(e.Key) != "scribe/audit/members/4" || e.Principal != "operator" ||
		!maps.Equal(value, map[string]any{"asked": "leave", "node_id": 4.0, "request_id": "scribe_…"}) {
		t.Errorf("%+v %s, %v", e.Record, e.Value, err)
	}
	m.changeErr, m.changed = nil, nil
	size := m.NextSeq()
	ask(api, "POST /cluster/transfer", `{"node_id":4}`, bearer(ring["operator"]), jsonType).wants(t, 200)
	if m.NextSeq() != size {
		t.Error("a change of the leader is recorded as one of the members")
	}
	api = New(Options{Backend: Always(&unrecorded{m})})
	ask(api, "POST /cluster/leave", `{"node_id":4}`, bearer(ring["operator"]), jsonType).problem(t, 507, codeDiskFull)
	if !slices.Equal(m.changed, []string{"transfer 4"}) {
		t.Errorf("%q was done", m.changed)
	}
}

type unrecorded struct{ *model }

func (unrecorded) Record(context.Context, string, string, []byte) error {
	return &nodeapi.Unavailable{Reason: nodeapi.DiskFull, Detail: "why"}
}
