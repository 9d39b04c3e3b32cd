package httpapi_test

import (
	"fmt"
	"reflect"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestTenantKeepsItsPrefixesWithoutAccessKeys(t *testing.T) {
	root := startNode(t).as("root", "admin", "")
	root.as("old", "writer", `,"tenant":"org-1","prefixes":["acme/"]`).put("acme/1", "v", "ann")
	root.as("second", "writer", `,"tenant":"org-1","prefixes":["more/"]`)
	root.want(200, "GET /v1/admin/tenants/org-1").has(`"prefixes":["acme/","more/"]`, `"keys":["old","second"]`)
	root.want(200, "DELETE /v1/admin/keys/old")
	root.want(200, "DELETE /v1/admin/keys/second")
	root.want(404, "DELETE /v1/admin/keys/tenants%2Forg-1")
	root.want(200, "GET /v1/admin/keys").lacks("org-1")
	root.want(200, "GET /v1/admin/tenants").has(`{"name":"org-1","prefixes":["acme/","more/"],"closed":false,"keys":[]}`)
	root.want(400, `POST /v1/admin/keys {"name":"new","tenant":"org-2","prefixes":["acme/x"]}`).has("org-1")
	root.want(409, `POST /v1/admin/tenants {"name":"more"}`).has("tenant_conflict", "org-1")
	root.as("back", "reader", `,"tenant":"org-1","prefixes":["acme/"]`).wantValue("acme/1", "v", "ann")
}

func TestProvisionerManagesOnlyItsOwnTenants(t *testing.T) {
	root := startNode(t).as("root", "admin", "")
	signup, rival := root.as("signup", "provisioner", ""), root.as("rival", "provisioner", "")
	root.want(201, "PUT /v1/kv/deleted/1")
	root.want(200, "DELETE /v1/kv/deleted/1")
	root.as("service", "writer", `,"prefixes":["billing/eu/"]`)
	root.as("former", "admin", "")
	root.want(200, "DELETE /v1/admin/keys/former")
	for range 2 {
		signup.want(201, `POST /v1/admin/tenants {"name":"acme","prefixes":["b/","a/"],"exist_ok":true}`).has(`"prefixes":["a/","b/"]`, `"created_by":"signup"`)
	}
	for _, body := range []string{`{"name":"deleted"}`, `{"name":"billing"}`, `{"name":"acme"}`, `{"name":"x","prefixes":["a"],"partial_prefix":true}`, `{"name":"scribe"}`} {
		signup.want(409, "POST /v1/admin/tenants "+body)
	}
	for _, body := range []string{`{}`, `{"name":"a/b"}`, `{"name":"x","prefixes":[""]}`, `{"name":"x","prefix":"x/"}`} {
		signup.want(400, "POST /v1/admin/tenants "+body)
	}
	for range 2 { // A tenant can reuse the name of its own revoked access key.
		signup.as("app", "writer", `,"tenant":"acme"`).want(201, "PUT /v1/kv/b/1")
		signup.want(200, "POST /v1/admin/keys/app/rotate")
		signup.want(200, "GET /v1/admin/keys").has(`"app"`).lacks("root", "rival")
		rival.want(200, "GET /v1/admin/keys").lacks("app")
		rival.want(404, "POST /v1/admin/keys/app/rotate")
		rival.want(404, "DELETE /v1/admin/keys/app")
		signup.want(200, "DELETE /v1/admin/keys/app")
	}
	for fields, status := range map[string]int{`"name":"x","role":"admin"`: 403, `"name":"x","role":"admin","tenant":"acme"`: 400,
		`"name":"x","tenant":"acme","prefixes":["c/"]`: 403, `"name":"x","tenant":"acme","certificate":true`: 403,
		`"name":"x","tenant":"new"`: 404, `"name":"former","tenant":"acme"`: 409, `"name":"root","tenant":"acme"`: 409} {
		signup.want(status, "POST /v1/admin/keys {"+fields+"}")
	}
	for _, request := range []string{"GET /v1/admin/tenants/acme", "POST /v1/admin/tenants/acme/close", `POST /v1/admin/keys {"name":"x","tenant":"acme"}`} {
		rival.want(404, request)
	}
	rival.want(409, `POST /v1/admin/tenants {"name":"acme","prefixes":["b/","a/"]}`)
	rival.want(200, "GET /v1/admin/tenants").lacks("acme")
	signup.want(404, "POST /v1/admin/keys/root/rotate")
	signup.want(404, "DELETE /v1/admin/keys/rival")
	signup.want(403, "GET /v1/kv/b/1")
}

func TestClosingErasesATenantExceptForHolds(t *testing.T) {
	root := startNode(t).as("root", "admin", "")
	earlier := root.put("acme/earlier", "v", "old")
	signup := root.connect(client.Options{Key: root.as("signup", "provisioner", "").secret}, nil)
	c := root.connect(client.Options{Key: root.secret}, nil)
	for _, name := range []string{"acme", "globex"} {
		if _, err := c.CreateTenant(t.Context(), name); err != nil {
			t.Fatal(err)
		}
	}
	acme, globex := root.as("acme", "writer", `,"tenant":"acme","manage_subjects":true`), root.as("globex", "writer", `,"tenant":"globex"`)
	const subjects = 1100 // more than one request examines
	ops := []client.BatchOp{{Op: client.OpPut, Key: "acme/plain"}}
	for i := range 2 * subjects {
		ops = append(ops, client.BatchOp{Op: client.OpPut, Key: fmt.Sprint("acme/", i), Subject: fmt.Sprint("user-", i%subjects)})
	}
	if _, err := acme.connect(client.Options{Key: acme.secret}, nil).Batch(t.Context(), ops, ""); err != nil {
		t.Fatal(err)
	}
	held := acme.put("acme/held", "v", "user-7")
	acme.admin(200, "hold", "user-7")
	globex.put("globex/1", "v", "user-1")
	if _, err := signup.CloseTenant(t.Context(), "acme"); !client.IsCode(err, client.CodeTenantNotFound) {
		t.Fatalf("another provisioner got %v", err)
	}

	want := client.TenantClosure{Erased: subjects - 1, Held: []string{held}, OtherSubjects: []string{earlier}, Unencrypted: 1,
		Plaintext: client.Plaintext{Examples: []client.PlaintextVersion{}}}
	for range 2 {
		got, err := c.CloseTenant(t.Context(), "acme")
		want.Remains = got.Remains // which has a test of its own
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("got %+v, %v, want %+v", got, err, want)
		}
		want.Erased = 0
	}
	readable := slices.DeleteFunc(root.list("GET /v1/range?prefix=acme/&limit=10000"), func(e entry) bool { return e.Subject == "" })
	if len(readable) != 4 {
		t.Errorf("readable: %v", readable)
	}
	acme.want(401, "GET /v1/kv/acme/plain")
	globex.wantValue("globex/1", "v", "user-1")
	root.want(403, "PUT /v1/kv/acme/late").has("closed")
	root.want(200, `POST /v1/stream {"op":"put","key":"acme/late","value":""}`, sendsLines).has("closed")
	root.want(200, "DELETE /v1/kv/acme/plain")
	root.want(409, `POST /v1/admin/keys {"name":"again","tenant":"acme"}`)

	root.want(200, `POST /v1/admin/subjects/release {"subject":"user-7","tenant":"acme"}`)
	root.want(200, `POST /v1/admin/subjects/erase {"subject_id":"`+earlier+`"}`)
	if got, err := c.CloseTenant(t.Context(), "acme"); err != nil || got.Erased != 1 || !got.Complete {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestClosingReachesThePrefixOfAKeyRevokedWithoutARecord(t *testing.T) {
	admin, _, clinic := startTenants(t)
	admin.as("old", "writer", `,"tenant":"shop","prefixes":["2025/"]`).put("2025/1", "v", "ann")
	// Ledgers below feature level 8 did not record the prefixes of a revoked access key.
	revoke := func(keys *access.Table) (access.Change, error) { return keys.Revoke("old") }
	testkit.NoError(t, admin.node.ChangeKeys(t.Context(), "root", revoke))
	admin.as("heir", "writer", `,"tenant":"clinic","prefixes":["2025/c/"]`).put("2025/c/1", "v", "ann")
	clinic.put("clinic/1", "v", "ann")
	if got, err := admin.client().CloseTenant(t.Context(), "shop"); err != nil || got.Erased != 1 || !got.Complete {
		t.Errorf("got %+v, %v", got, err)
	}
	admin.want(410, "GET /v1/kv/2025/1")
	admin.wantValue("2025/c/1", "v", "ann")
}

func TestTenantsHoldCoversEarlierValuesUnderItsPrefixes(t *testing.T) {
	var older olderSegments
	admin := startNode(t, older.apply).as("root", "admin", "")
	earlier := admin.put("shop/1", "v", "ann")
	older.seal(admin)
	shop, clinic := admin.addTenant("shop"), admin.addTenant("clinic")
	shop.put("shop/2", "v", "ann")
	clinic.put("clinic/1", "v", "ann")
	shop.admin(200, "hold", "ann")
	clinic.admin(200, "hold", "ann")
	admin.adminByID(409, "erase", earlier).has("legal_hold", "in the tenant shop")
	admin.admin(409, "erase", "ann")
	admin.admin(200, "hold", "ann")
	shop.admin(200, "release", "ann").has(`"hold":true`)
	admin.admin(200, "release", "ann")
	admin.adminByID(200, "erase", earlier)
	admin.want(404, `POST /v1/subjects/records {"subject":"ann","tenant":"Shop"}`).has("tenant_not_found")
}

func TestSignUpCanTellThatANameIsTaken(t *testing.T) {
	root := startNode(t).as("root", "admin", "")
	signup, rival := root.as("signup", "provisioner", ""), root.as("rival", "provisioner", "")
	const create = `POST /v1/admin/tenants {"name":"acme","if_absent":true,"creation_id":"first"}`
	for range 2 {
		signup.want(201, create).lacks("existed")
	}
	rival.want(409, create).has("tenant_exists")
	signup.want(409, `POST /v1/admin/tenants {"name":"acme","if_absent":true}`).has("tenant_exists")
	signup.want(409, `POST /v1/admin/tenants {"name":"acme"}`).has("tenant_exists", "exist_ok")
	signup.want(409, `POST /v1/admin/tenants {"name":"acme","creation_id":"another"}`).has("tenant_exists")
	signup.want(201, `POST /v1/admin/tenants {"name":"acme","exist_ok":true}`).has(`"existed":true`)
	rival.want(409, `POST /v1/admin/tenants {"name":"acme","exist_ok":true}`).has("tenant_conflict", "exist_ok accepts only")
	signup.want(400, `POST /v1/admin/tenants {"name":"new","if_absent":true,"exist_ok":true}`)
	for range 2 {
		signup.want(201, `POST /v1/admin/tenants {"name":"retried","creation_id":"one"}`).lacks("existed")
		signup.want(201, `POST /v1/admin/tenants {"name":"keyed"}`, "Idempotency-Key: one").lacks("existed")
	}
	signup.want(409, `POST /v1/admin/tenants {"name":"keyed"}`, "Idempotency-Key: two").has("tenant_exists")
	if _, err := signup.client().CreateTenantIfAbsent(t.Context(), "acme"); !client.IsCode(err, client.CodeTenantExists) {
		t.Errorf("a second sign-up got %v", err)
	}
}

func TestEveryDestructionOfKeysNamesTheFieldsInClear(t *testing.T) {
	r := startRetention(t)
	for _, x := range [][2]string{{"former", ""}, {"search", ""}, {"patients", "clinic/"}} {
		_, err := r.admin.client().AddIndex(t.Context(), client.IndexDefinition{Name: x[0], Prefix: x[1],
			Fields: []client.IndexField{{Path: "actor"}}, Clear: []string{"actor"}})
		testkit.NoError(t, err)
	}
	testkit.Eventually(t, time.Minute, func() string {
		if x := r.admin.node.Ledger().Indexes().Building(); x != nil {
			return "the end of the backfill of " + x.Name
		}
		return ""
	})
	r.admin.want(200, "DELETE /v1/admin/indexes/former")
	r.shop.put("shop/1", `{"actor":"ann"}`, "ann")
	for _, response := range []reply{
		r.shop.admin(200, "erase", "ann"),
		r.job.want(200, "POST /v1/admin/expiry"),
		r.admin.want(200, "POST /v1/admin/tenants/shop/close"),
	} {
		response.has(`"clear_fields":{"search":["actor"]},"dropped_indexes":[1]`, "keys, sizes, times").lacks("patients")
	}
}

func TestClosingLeavesNoValueThatWasInFlight(t *testing.T) {
	root := startNode(t).as("root", "admin", "")
	for round := range 20 {
		name := fmt.Sprint("tenant-", round)
		root.want(201, `POST /v1/admin/tenants {"name":"`+name+`"}`)
		var started, writers sync.WaitGroup
		for writer := range 8 {
			started.Add(1)
			c := root.client()
			writers.Go(func() {
				var err error
				for n := 0; err == nil; n++ {
					key := fmt.Sprintf("%s/%d/%d", name, writer, n)
					_, err = c.Put(t.Context(), key, []byte("v"), client.PutOptions{Subject: key})
					if n == 0 {
						started.Done()
					}
				}
				if !client.IsCode(err, client.CodeForbidden) {
					t.Error(err)
				}
			})
		}
		started.Wait()
		closure, err := root.client().CloseTenant(t.Context(), name)
		writers.Wait()
		readable := slices.DeleteFunc(root.list("GET /v1/range?prefix="+name+"/"), func(e entry) bool { return e.Erased })
		if err != nil || !closure.Complete || len(readable) > 0 {
			t.Fatalf("got %+v, %v, and can read %v", closure, err, readable)
		}
	}
}
