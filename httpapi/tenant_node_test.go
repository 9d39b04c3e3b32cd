package httpapi_test

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// olderSegments makes a node write segments without a subject index, as ledgers below feature level 7
// did, until end is called.
type olderSegments struct{ hasEnded atomic.Bool }

func (s *olderSegments) apply(o *node.Options, _ *httpapi.Options) {
	o.Ledger.IsAtFloor = s.hasEnded.Load
}

func (s *olderSegments) end() { s.hasEnded.Store(true) }

// seal writes the last segment without a subject index.
func (s *olderSegments) seal(admin *caller) {
	admin.want(200, "POST /v1/admin/seal")
	s.end()
}

func startTenants(t *testing.T, changes ...func(*node.Options, *httpapi.Options)) (admin, shop, clinic *caller) {
	admin = startNode(t, changes...).as("root", "admin", "")
	return admin, admin.addTenant("shop"), admin.addTenant("clinic")
}

// addTenant returns a writer of a new tenant. The values that are already under its prefix keep their
// subjects, which belong to no tenant.
func (c *caller) addTenant(name string) *caller {
	c.t.Helper()
	return c.as(name, "writer", `,"tenant":"`+name+`","manage_subjects":true`)
}

func (c *caller) adminByID(status int, action, id string) reply {
	c.t.Helper()
	return c.want(status, "POST /v1/admin/subjects/"+action+` {"subject_id":"`+id+`"}`)
}

func TestTenantKeyOptions(t *testing.T) {
	admin, shop, _ := startTenants(t)
	shop.want(200, "GET /v1/whoami").has(`"prefixes":["shop/"],"tenant":"shop","manage_subjects":true`).lacks("expires")
	admin.want(201, `POST /v1/admin/keys {"name":"log","tenant":"log","append_only":true}`).has(`"role":"writer"`)
	admin.want(200, "GET /v1/admin/keys").has(`"tenant":"log","append_only":true`).lacks("expires")
	admin.as("plain", "reader", `,"prefixes":["p/"]`)
	admin.want(200, "GET /v1/kv/scribe/audit/keys/plain").has(`"extracts":true`)
	admin.as("app", "writer", `,"tenant":"shop"`).admin(403, "erase", "ann").has("manage_subjects")
	shop.want(403, "POST /v1/admin/subjects/replay {}")
	for _, fields := range []string{`"tenant":"","role":"writer"`, `"tenant":"a/b"`, `"tenant":"scribe"`, `"tenant":"a","role":"admin"`,
		`"tenant":"a","neighbor_proofs":true`, `"role":"admin","append_only":true`, `"role":"writer","manage_subjects":true`} {
		admin.want(400, `POST /v1/admin/keys {"name":"x",`+fields+`}`)
	}
}

func TestTenantsHaveSeparateSubjects(t *testing.T) {
	admin := startNode(t).as("root", "admin", "")
	shared := admin.put("shop/old", "o", "ann")
	shop, clinic := admin.addTenant("shop"), admin.addTenant("clinic")
	own, foreign := shop.put("shop/1", "s", "ann"), clinic.put("clinic/1", "c", "ann")
	// One command inherits two subjects of one name, and names a third.
	admin.want(201, batchOf(putOp("shop/1", "s2", ""), putOp("clinic/1", "c2", ""), putOp("z", "z", `,"subject":"ann"`)))
	shop.want(201, batchOf(putOp("shop/old", "o2", ""), putOp("shop/2", "a", `,"subject":"ann"`), putOp("shop/2", "b", "")))
	shop.stream("", []string{putOp("shop/3", "v", "")}, of("ann"))
	for key, id := range map[string]string{"shop/1": own, "shop/2": own, "shop/3": own, "clinic/1": foreign, "z": shared, "shop/old": shared} {
		admin.want(200, "GET /v1/kv/"+key).hasHeader("X-Scribe-Subject-Id", id).hasHeader("X-Scribe-Subject", "ann")
	}
	for _, action := range []string{"describe", "hold", "release", "erase"} {
		shop.adminByID(404, action, foreign)
		shop.adminByID(404, action, shared)
		shop.want(403, "POST /v1/admin/subjects/"+action+` {"subject":"ann","tenant":"clinic"}`)
	}
	shop.adminByID(200, "hold", own)
	shop.adminByID(200, "release", own)
	admin.adminByID(200, "hold", own)
	shop.adminByID(200, "hold", own)
	shop.adminByID(403, "release", own)
	shop.admin(409, "erase", "ann")
	admin.want(200, `POST /v1/admin/subjects/release {"subject":"ann","tenant":"shop"}`).has(own)
	backup := strings.Fields(admin.want(200, "GET /v1/admin/keystore/backup").body)
	retry := func() string { return shop.want(201, "PUT /v1/kv/shop/4 v", of("ann"), "Idempotency-Key: k").body }
	first := retry()

	verified := shop.connect(client.Options{Key: shop.secret, Verifiers: admin.verifiers()}, nil)
	_, err := verified.Put(t.Context(), "shop/5", []byte("v"), client.PutOptions{Subject: "ann"})
	testkit.NoError(t, err)
	if r, err := verified.Erase(t.Context(), client.Subject{Name: "ann"}); err != nil || r.SubjectID != own {
		t.Fatalf("got %+v, %v", r, err)
	}
	if again := retry(); again != first {
		t.Errorf("the retry got %s, want %s", again, first)
	}
	admin.loseObjects("")
	admin.want(200, "POST /v1/admin/keystore/restore ["+strings.Join(backup[:len(backup)-1], ",")+"]")
	shop.wantList("GET /v1/range", "shop/1! shop/2! shop/3! shop/4! shop/5! shop/old=o2@ann")
	clinic.wantValue("clinic/1", "c2", "ann")
	clinic.adminByID(200, "describe", foreign)
	shop.adminByID(200, "describe", own)

	shop.want(200, `POST /v1/subjects/erased {"subjects":["ann"]}`).has("true")
	clinic.want(200, `POST /v1/subjects/erased {"subjects":["ann"]}`).has("false")
	shop.want(409, batchOf(putOp("shop/6", "v", `,"subject":"ann"`)), "X-Scribe-Unless-Erased: 1").has(`"op_index":0`)
	clinic.want(201, "PUT /v1/kv/clinic/2 v", of("ann"), "X-Scribe-Unless-Erased: 1")
	clinic.want(404, "GET /v1/proof/erasure/"+own)
	clinic.want(200, "GET /v1/admin/subjects").has(`"subjects":[]`)

	admin.want(200, `POST /v1/admin/subjects/replay {"subject_id":"`+foreign+`","erased_through":1}`)
	clinic.want(200, "GET /v1/proof/erasure/"+foreign)
	clinic.lines("/v1/watch?from=0&erasures=1&op=delete")().has(foreign)
	admin.admin(200, "erase", "ann")
	shop.want(200, "GET /v1/proof/erasure/"+shared)
	clinic.want(404, "GET /v1/proof/erasure/"+shared)
	size := admin.node.Ledger().NextSeq()
	shop.want(200, askErasures(size, own)).has("erased_through")
	shop.want(200, askErasures(size, shared)).has("erased_through")
	clinic.want(200, askErasures(size, own, shared)).lacks("erased_through")
}

func TestTenantListsItsSubjectsInPages(t *testing.T) {
	_, shop, _ := startTenants(t)
	var ids []string
	for _, name := range strings.Fields("a b c d e") {
		ids = append(ids, shop.put("shop/"+name, "v", name))
		shop.admin(200, "hold", name)
	}
	slices.Sort(ids)
	shop.want(200, "GET /v1/admin/subjects?limit=2").has(ids[0], `"next":"`+ids[1]).lacks(ids[2:]...)
	shop.want(200, "GET /v1/admin/subjects?limit=3&cursor="+ids[1]).has(ids[2:]...).lacks(ids[0], ids[1], `"next`)
}

func TestAppendOnly(t *testing.T) {
	admin := startNode(t).as("root", "admin", "")
	log := admin.as("log", "writer", `,"tenant":"t","append_only":true`)
	admin.want(201, "PUT /v1/kv/t/gone v")
	admin.want(200, "DELETE /v1/kv/t/gone")
	for range 2 {
		log.want(201, "PUT /v1/kv/t/a v", "Idempotency-Key: a")
		log.want(201, "PUT /v1/erasable/t/b v", of("ann"), "Idempotency-Key: b")
		log.want(201, batchOf(putOp("t/c", "v", "")), "Idempotency-Key: c")
		if got := log.stream("", []string{putOp("t/d", "v", `,"idempotency_key":"d"`)}); got != "ok" {
			t.Error(got)
		}
		admin.want(200, "POST /v1/admin/seal")
	}
	for _, key := range []string{"t/a", "t/b", "t/gone"} {
		log.want(403, "PUT /v1/kv/"+key+" w").has("append-only")
		log.want(403, "PUT /v1/erasable/"+key+" w", of("ann"))
		log.want(403, "PUT /v1/kv/"+key+" w", "If-Match: *", `If-None-Match: "1"`)
		log.want(403, "DELETE /v1/kv/"+key)
		log.want(403, batchOf(putOp("t/new", "w", ""), putOp(key, "w", ""))).has(`"op_index":1`)
	}
	log.want(403, batchOf(putOp("t/new", "v", ""), putOp("t/new", "w", ""))).has(`"op_index":1`)
	ops := []string{putOp("t/e", "v", ""), putOp("t/e", "w", ""), `{"op":"delete","key":"t/e"}`, putOp("t/f", "v", "")}
	if got := log.stream("", ops); got != "ok forbidden forbidden ok" {
		t.Error(got)
	}

	ifAbsent := client.PutOptions{If: client.IfAbsent()}
	log.whileBusy(client.Options{Verifiers: admin.verifiers()}, log.http.Transport.RoundTrip, func(b *busyClient) {
		for code, writes := range map[client.Code][]write{
			client.CodeForbidden:          {putOf("t/a", "w", client.PutOptions{}), putOf("t/gone", "w", ifAbsent), deleteOf("t/c", client.Condition{})},
			client.CodePreconditionFailed: {putOf("t/d", "w", ifAbsent)},
			"":                            {putOf("t/g", "v", ifAbsent)},
		} {
			for i, w := range writes {
				b.start(func() {
					if _, err := w(b.Client, b.t.Context(), fmt.Sprint(code, i)); client.Refused(err) || (code != "" || err != nil) && !client.IsCode(err, code) {
						b.t.Errorf("write %d: got %v, want %q", i, err, code)
					}
				})
			}
		}
		if b.callers.Wait(); !slices.Contains(b.requests, sharedWrite) {
			b.t.Errorf("no write was shared: %q", b.requests)
		}
	})
	log.wantList("GET /v1/range", "t/a=v t/b=v@ann t/c=v t/d=v t/e=v t/f=v t/g=v")
}

func TestAdminPutKeepsTheTenantsSubject(t *testing.T) {
	admin, shop, _ := startTenants(t)
	own := shop.put("shop/1", "v", "ann")
	for _, key := range []string{"shop/2", "shop/3", "shop/4"} {
		shop.put(key, "v", "ann")
	}
	shop.want(200, "DELETE /v1/kv/shop/2")
	retry := func() string { return admin.want(201, "PUT /v1/kv/shop/1 w", of("ann"), "Idempotency-Key: k").body }
	first := retry()
	const ann = `,"subject":"ann"`
	admin.want(201, batchOf(putOp("shop/2", "w", ann), putOp("shop/2", "x", ""), putOp("shop/new", "w", ann)))
	admin.stream("", []string{putOp("shop/3", "w", "")}, of("ann"))
	admin.put("shop/4", "w", "bob")
	shop.admin(200, "describe", "bob")
	shop.admin(200, "erase", "ann")
	shop.wantList("GET /v1/range", "shop/1! shop/2! shop/3! shop/4=w@bob shop/new!")

	admin.put("shop/1", "x", "bob")
	if again := retry(); again != first {
		t.Errorf("the retry got %s, want %s", again, first)
	}
	admin.want(422, "PUT /v1/kv/shop/1 w", of("bob"), "Idempotency-Key: k")
	admin.want(409, batchOf(putOp("shop/2", "y", ann)), "X-Scribe-Unless-Erased: 1").has(`"op_index":0`)
	if id := admin.put("shop/2", "y", "ann"); id != own {
		t.Errorf("after the erasure, the subject is %s, want %s", id, own)
	}
}

func TestAdminBulkUpdateCreatesNoSubjects(t *testing.T) {
	admin, shop, _ := startTenants(t)
	var ops []string
	for i := range 300 {
		ops = append(ops, putOp(fmt.Sprint("shop/", i), "v", fmt.Sprintf(`,"subject":"c%d"`, i%2)))
	}
	shop.want(201, batchOf(ops...))
	admin.want(201, batchOf(ops...))
	if keys := admin.objects("subjects/"); len(keys) != 2 {
		t.Errorf("got the keys %q", keys)
	}
}

func TestNamesakesStayWithinPrefixes(t *testing.T) {
	admin := startNode(t).as("root", "admin", "")
	find := func(c *caller, fields string) reply {
		return c.want(200, `POST /v1/admin/subjects/describe {"namesakes":true,`+fields+`}`)
	}
	const ann, none = `"subject":"ann"`, `"namesakes":{"subjects":[]}`
	shared := admin.put("clinic/0", "v", "ann")
	admin.put("z", "v", "ann")
	admin.put("bank/b", "v", "bob")
	admin.put("shop/0", "v", "ann")
	shop, clinic := admin.addTenant("shop"), admin.addTenant("clinic")
	foreign := clinic.put("clinic/1", "v", "ann")
	find(admin.addTenant("bank"), ann).has(none)
	shop.want(201, "PUT /v1/kv/shop/0 w")
	own := shop.put("shop/1", "v", "ann")
	for _, r := range []reply{find(shop, ann), find(shop, `"subject_id":"`+own+`"`), find(admin, ann+`,"tenant":"shop"`)} {
		r.has(shared+`","count":2,`, `"key":"shop/0"`).lacks("clinic", "incomplete")
	}
	find(admin.as("part", "reader", `,"tenant":"shop","manage_subjects":true,"prefixes":["shop/1"],"partial_prefix":true`), ann).has(none)
	find(admin, ann).has(own+`","tenant":"shop"`, foreign+`","tenant":"clinic"`)
	find(admin, ann+`,"tenant":"gone"`).has("incomplete")
	shop.want(404, `POST /v1/admin/subjects/describe {"namesakes":true,"subject_id":"`+foreign+`"}`)
	shop.want(400, `POST /v1/admin/subjects/erase {"namesakes":true,`+ann+`}`)
	admin.eraseAll(200, "ann")
	find(shop, ann).has(none)
}

func TestKeyDecidesTheTenant(t *testing.T) {
	admin := startNode(t).as("root", "admin", "")
	retry := func() string { return admin.want(201, "PUT /v1/kv/shop/old v", of("ann"), "Idempotency-Key: k").body }
	first := retry()
	shop := admin.addTenant("shop")
	admin.addTenant("clinic")
	if again := retry(); again != first {
		t.Errorf("the retry got %s, want %s", again, first)
	}
	admin.put("shop/1", "v", "ann")
	admin.want(201, batchOf(putOp("shop/2", "v", `,"subject":"ann"`), putOp("clinic/1", "v", `,"subject":"ann"`)))
	admin.stream("", []string{putOp("shop/3", "v", "")}, of("ann"))
	shop.admin(200, "erase", "ann").has(`"left":{"subjects":[{`, `"key":"shop/old"`).lacks("clinic", "incomplete")
	shop.wantList("GET /v1/range", "shop/1! shop/2! shop/3! shop/old=v@ann")

	const ask = `POST /v1/subjects/erased {"subjects":["ann","ann"],"keys":["shop/9",`
	admin.want(200, ask+`"clinic/9"]}`).has("[true,false]")
	shop.want(403, ask+`"clinic/9"]}`)
	admin.want(400, ask+`"a","b"]}`)
	admin.want(409, "PUT /v1/kv/shop/9 v", of("ann"), "X-Scribe-Unless-Erased: 1")
	admin.want(201, "PUT /v1/kv/clinic/9 v", of("ann"), "X-Scribe-Unless-Erased: 1")
}

func TestNameWithoutTenant(t *testing.T) {
	admin, shop, clinic := startTenants(t)
	job := admin.as("job", "writer", "")
	own := shop.put("shop/1", "v", "ann")
	clinic.put("clinic/1", "v", "ann")
	for _, action := range []string{"describe", "erase"} {
		admin.admin(404, action, "ann").has("in the tenants clinic, shop").lacks("nothing was written")
	}
	admin.admin(404, "hold", "bob")
	admin.admin(200, "hold", "ann")
	admin.node.Subjects().ForgetAll()
	shop.admin(409, "release", "ann").has("legal_hold")
	shop.admin(200, "describe", "ann").has(`"hold":true`)
	shop.admin(409, "erase", "ann").has("legal_hold")
	admin.adminByID(409, "erase", own)
	admin.admin(200, "release", "ann")

	job.put("shop/2", "v", "ann")
	job.put("shop/b", "v", "bob")
	job.put("clinic/b", "v", "bob")
	job.put("z", "v", "bob")
	admin.want(200, "DELETE /v1/admin/keys/job")
	admin.admin(409, "erase", "bob").has("subject_ambiguous", "in the tenants clinic, shop")
	admin.admin(200, "describe", "ann").has(own+`","erased_through":0`, `"tenant":"clinic"`)
	for range 2 {
		r, err := admin.connect(client.Options{Key: admin.secret}, nil).Erase(t.Context(), client.Subject{Name: "ann"})
		if err != nil || r.SubjectID != own || r.Tenant != "shop" || len(r.Left.Subjects) != 1 || r.Left.Subjects[0].Key != "clinic/1" {
			t.Fatalf("got %+v, %v", r, err)
		}
	}
	shop.wantList("GET /v1/range", "shop/1! shop/2! shop/b=v@bob")
	clinic.admin(200, "erase", "bob").lacks(`"left`)
	shop.admin(200, "hold", "bob")
	admin.admin(409, "erase", "bob").has("legal_hold")
	admin.wantValue("z", "v", "bob")
	shop.admin(200, "release", "bob")
	admin.admin(200, "erase", "bob").lacks(`"left`)
	admin.want(410, "GET /v1/kv/z")
	admin.want(410, "GET /v1/kv/shop/b")
}

func TestNamesakesInOlderSegments(t *testing.T) {
	var older olderSegments
	admin := startNode(t, older.apply).as("root", "admin", "")
	shared := admin.put("shop/0", "v", "ann")
	shop := admin.addTenant("shop")
	admin.addTenant("clinic")
	shop.put("shop/1", "v", "ann")
	shop.put("shop/2", "v", "bob")
	older.seal(admin)
	admin.admin(404, "describe", "bob").has("in the tenant shop").lacks("clinic")
	shop.admin(200, "erase", "bob").lacks(`"left`)
	shop.admin(200, "erase", "ann").has(`"left":{"subjects":[],"incomplete":"segments from before`)
	admin.adminByID(200, "erase", shared)
	shop.want(200, "GET /v1/proof/erasure/"+shared)
	shop.admin(200, "erase", "ann").lacks(`"left`)
}

func TestNamesakesNeedNoHistory(t *testing.T) {
	admin, shop, clinic := startTenants(t)
	admin.want(200, "POST /v1/admin/seal") // Otherwise reading an access key would cache the next value.
	shop.put("shop/old", "v", "bob")
	admin.want(200, "POST /v1/admin/seal")
	admin.want(200, "POST /v1/admin/tier?evict=1")
	shop.put("shop/1", "v", "ann")
	foreign := clinic.put("clinic/1", "v", "ann")
	admin.isArchiveDown.Store(true)
	admin.admin(404, "describe", "ann").has("in the tenants clinic, shop")
	clinic.admin(200, "erase", "ann").lacks(`"left`)
	shop.want(404, "GET /v1/proof/erasure/"+foreign)
	admin.admin(502, "erase", "bob").has("cold_unavailable")
}
