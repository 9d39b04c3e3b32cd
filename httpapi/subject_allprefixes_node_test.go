package httpapi_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// eraseAll erases a name with all_prefixes.
func (c *caller) eraseAll(status int, name string) reply {
	c.t.Helper()
	return c.want(status, `POST /v1/admin/subjects/erase {"subject":"`+name+`","all_prefixes":true}`)
}

// wantReads checks the status with which each key is read.
func (c *caller) wantReads(status int, keys ...string) {
	c.t.Helper()
	for _, key := range keys {
		c.want(status, "GET /v1/kv/"+key)
	}
}

func TestAllPrefixesErasesWhatGuestsWroteTo(t *testing.T) {
	admin, shop, clinic := startTenants(t)
	bank, job := admin.as("bank", "writer", `,"tenant":"bank"`), admin.as("job", "writer", "")
	ofShop, ofClinic := job.put("shop/1", "v", "ann"), job.put("clinic/1", "v", "ann")
	shop.put("shop/2", "v", "ann")
	bank.put("bank/1", "v", "ann")
	job.put("shop/bob", "v", "bob")

	admin.admin(409, "erase", "ann").has("subject_ambiguous", "all_prefixes")
	admin.want(400, `POST /v1/admin/subjects/hold {"subject":"ann","all_prefixes":true}`)
	admin.eraseAll(404, "cy")
	admin.wantReads(200, "shop/1", "clinic/1")

	verifying := admin.connect(client.Options{Key: admin.secret, Verifiers: admin.verifiers()}, nil)
	for range 2 { // The second call is a retry.
		r, err := verifying.EraseAllPrefixes(t.Context(), client.Subject{Name: "ann"})
		testkit.NoError(t, err)
		want := fmt.Sprint([]client.Subject{{ID: ofClinic, Tenant: "clinic"}, {ID: ofShop, Tenant: "shop"}})
		if !r.Complete || fmt.Sprint(r.Reached) != want || len(r.Left.Subjects) != 1 || r.Left.Subjects[0].Tenant != "bank" {
			t.Fatalf("got %+v, which leaves %+v", r, r.Left)
		}
		for _, s := range r.Reached {
			_, err := verifying.ErasureReceipt(t.Context(), s.ID)
			testkit.NoError(t, err)
		}
		admin.wantReads(410, "shop/1", "shop/2", "clinic/1")
		admin.wantReads(200, "bank/1", "shop/bob")
	}
	// A replay after a restore needs each of the subjects in this list.
	admin.want(200, "GET /v1/admin/subjects").has(ofShop, ofClinic)

	// Only the tenant has written to the subject since its erasure.
	clinic.put("clinic/2", "v", "ann")
	outside := job.put("z", "v", "ann")
	admin.eraseAll(200, "ann").has(`{"subject_id":"` + outside + `","erased_through":1`)
	admin.wantReads(410, "z")
	admin.wantReads(200, "clinic/2")
}

func TestAllPrefixesStaysWithinANamedTenant(t *testing.T) {
	admin, shop, _ := startTenants(t)
	admin.put("shop/1", "v", "ann")
	admin.put("clinic/1", "v", "ann")
	shop.eraseAll(200, "ann").lacks("clinic")
	admin.want(200, `POST /v1/admin/subjects/erase {"subject":"ann","tenant":"shop","all_prefixes":true}`)
	admin.wantReads(200, "clinic/1")
}

func TestOneHoldBlocksAllPrefixes(t *testing.T) {
	admin, shop, clinic := startTenants(t)
	bank := admin.as("bank", "writer", `,"tenant":"bank","manage_subjects":true`)
	keys := []string{"shop/1", "clinic/1", "z"}
	for _, key := range keys {
		admin.put(key, "v", "ann")
	}
	for _, holder := range []*caller{admin, shop, clinic} {
		holder.admin(200, "hold", "ann")
		admin.eraseAll(409, "ann").has("legal_hold")
		admin.wantReads(200, keys...)
		holder.admin(200, "release", "ann")
	}
	// The erasure does not reach this subject, so its hold does not matter.
	bank.put("bank/1", "v", "ann")
	bank.admin(200, "hold", "ann")
	admin.eraseAll(200, "ann")
	admin.wantReads(410, keys...)
}

func TestAllPrefixesJudgesAWriterAsOfItsWrite(t *testing.T) {
	admin, _, _ := startTenants(t)
	recreate := func(name, fields string) *caller {
		admin.want(200, "DELETE /v1/admin/keys/"+name)
		return admin.as(name, "writer", fields)
	}
	admin.as("app", "writer", `,"tenant":"shop"`).put("shop/ann", "v", "ann")
	guest := recreate("app", "")
	guest.put("shop/ann", "v", "ann")
	guest.put("shop/bob", "v", "bob")
	guest.put("shop/cy", "v", "cy")
	admin.eraseAll(200, "cy")
	own := recreate("app", `,"tenant":"shop"`)
	own.put("shop/cy", "v", "cy")
	own.put("shop/di", "v", "di")

	admin.eraseAll(200, "ann")
	admin.eraseAll(200, "bob")
	admin.wantReads(410, "shop/ann", "shop/bob")

	recreate("app", "")
	admin.eraseAll(404, "cy")
	admin.eraseAll(404, "di")
	admin.wantReads(200, "shop/cy", "shop/di")
}

func TestAllPrefixesReportsAPendingErasure(t *testing.T) {
	admin, shop, _ := startTenants(t)
	admin.put("shop/1", "v", "ann")
	admin.put("clinic/1", "v", "ann")
	admin.put("z", "v", "ann")
	admin.setTakeover(time.Now().UTC().Truncate(time.Second))
	shop.admin(202, "erase", "ann")
	for range 2 {
		admin.eraseAll(202, "ann").has(`"destroyed_through":0`, `"destroy_at"`, `"receipt"`)
		admin.wantReads(410, "shop/1", "clinic/1", "z")
	}
	admin.setTakeover(time.Time{})
	admin.awaitDestruction()
	admin.eraseAll(200, "ann")
}

func TestAllPrefixesErasesNothingAfterAFailedSearch(t *testing.T) {
	admin, _, _ := startTenants(t)
	admin.put("shop/1", "v", "ann")
	admin.want(200, "POST /v1/admin/seal")
	admin.want(200, "POST /v1/admin/tier?evict=1")
	admin.put("z", "v", "ann")
	admin.isArchiveDown.Store(true)
	admin.eraseAll(502, "ann").has("nothing was erased")
	admin.wantReads(200, "z")
}

// A report lists at most 100 subjects, which must not limit the erasure.
func TestAllPrefixesInManyTenants(t *testing.T) {
	admin := startNode(t).as("root", "admin", "")
	var erased, kept []string
	for i := range 206 {
		name := fmt.Sprintf("t%03d", i)
		tenant, key := admin.as(name, "writer", `,"tenant":"`+name+`"`), name+"/1"
		if i%2 == 0 {
			tenant.put(key, "v", "ann")
			kept = append(kept, key)
		} else {
			admin.put(key, "v", "ann")
			erased = append(erased, key)
		}
	}
	admin.eraseAll(200, "ann").has("more tenants have a subject of this name")
	admin.wantReads(410, erased...)
	admin.wantReads(200, kept...)
}

func TestDescribeFindsTheWritersOfAName(t *testing.T) {
	admin, shop, clinic := startTenants(t)
	crm := admin.as("crm", "writer", `,"prefixes":["crm/","leads/"]`)
	crm.put("crm/1", "v", "ann")
	crm.put("leads/1", "v", "ann")
	admin.put("shop/1", "v", "ann")
	clinic.put("clinic/1", "v", "ann") // which an erasure without a tenant does not reach
	const describe = `POST /v1/admin/subjects/describe {"subject":"ann","writer_prefixes":true}`
	admin.want(200, describe).has(`{"prefixes":[{"prefix":"crm/","writers":["crm"]},{"prefix":"shop/","writers":["shop"]}]}`)
	shop.want(200, describe).has(`{"prefixes":[]}`)
	admin.admin(409, "erase", "ann").has("crm/ (crm), shop/ (shop)")
	admin.eraseAll(200, "ann")
	admin.want(200, describe).has(`{"prefixes":[]}`)
}

func TestErasureUnderSeveralWritersNeedsAllPrefixes(t *testing.T) {
	admin := startNode(t).as("root", "admin", "")
	shop := admin.as("shop", "writer", `,"prefixes":["shop/","orders/"]`)
	clinic := admin.as("clinic", "writer", `,"prefixes":["clinic/"]`)
	id := shop.put("shop/7", "v", "customer-7")
	clinic.put("clinic/7", "v", "customer-7")

	admin.admin(409, "erase", "customer-7").has("subject_ambiguous", "clinic/ (clinic), shop/ (shop)", "all_prefixes")
	admin.want(409, `POST /v1/admin/subjects/erase {"subject_id":"`+id+`"}`)
	admin.wantReads(200, "shop/7", "clinic/7")
	admin.eraseAll(200, "customer-7")
	admin.wantReads(410, "shop/7", "clinic/7")

	// Erased values, the prefixes of one writer, and keys under no writer's prefix make no name ambiguous.
	shop.put("shop/7", "v", "customer-7")
	shop.put("orders/7", "v", "customer-7")
	admin.put("notes/7", "v", "customer-7")
	admin.admin(200, "erase", "customer-7")

	// A replay repeats a decision that has been made.
	id = shop.put("shop/8", "v", "customer-8")
	clinic.put("clinic/8", "v", "customer-8")
	admin.want(200, `POST /v1/admin/subjects/replay {"subject_id":"`+id+`","erased_through":1}`)
	admin.wantReads(410, "shop/8", "clinic/8")
}

// A revoked access key is no longer in the key table, but the values that it wrote remain.
func TestErasureCountsRevokedWriters(t *testing.T) {
	admin := startNode(t).as("root", "admin", "")
	shop := admin.as("shop", "writer", `,"prefixes":["shop/"]`)
	shop.put("shop/6", "v", "customer-6")
	admin.admin(200, "erase", "customer-6") // The node has read the history of access keys up to here.

	clinic := admin.as("clinic", "writer", `,"prefixes":["clinic/"]`)
	shop.put("shop/7", "v", "customer-7")
	clinic.put("clinic/7", "v", "customer-7")
	for _, name := range []string{"clinic", "shop"} {
		admin.want(200, "DELETE /v1/admin/keys/"+name)
		admin.want(200, "POST /v1/admin/seal")
		admin.want(200, "POST /v1/admin/tier?evict=1")
		admin.admin(409, "erase", "customer-7").has("subject_ambiguous", "clinic/ (clinic), shop/ (shop)")
	}

	admin.as("job", "writer", `,"prefixes":["shop/","clinic/"]`)
	admin.want(200, "DELETE /v1/admin/keys/job")
	admin.admin(409, "erase", "customer-7")
	admin.wantReads(200, "shop/7", "clinic/7")
	admin.eraseAll(200, "customer-7")
}

func TestErasureAfterAnAccessKeyWasReplaced(t *testing.T) {
	admin := startNode(t).as("root", "admin", "")
	const prefixes = `,"prefixes":["shop/","orders/"]`
	admin.as("shop-1", "writer", prefixes).put("shop/7", "v", "customer-7")
	admin.as("shop-2", "writer", prefixes).put("orders/7", "v", "customer-7")
	admin.want(200, "DELETE /v1/admin/keys/shop-1")

	admin.admin(200, "erase", "customer-7")
	admin.wantReads(410, "shop/7", "orders/7")
}

func TestOneWriterErasesWhileTheArchiveIsDown(t *testing.T) {
	admin := startNode(t).as("root", "admin", "")
	shop := admin.as("shop", "writer", `,"prefixes":["shop/"]`)
	admin.want(200, "POST /v1/admin/seal")
	admin.want(200, "POST /v1/admin/tier?evict=1")
	shop.put("shop/7", "v", "customer-7")

	admin.isArchiveDown.Store(true)
	admin.admin(200, "erase", "customer-7")
	admin.wantReads(410, "shop/7")
}
