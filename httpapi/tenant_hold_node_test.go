package httpapi_test

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
)

func TestTenantHoldStopsEveryErasure(t *testing.T) {
	admin, shop, clinic := startTenants(t)
	admin.want(404, "POST /v1/admin/tenants/Shop/hold")
	admin.want(200, "POST /v1/admin/tenants/shop/hold").has(`"hold":true`) // before the ledger's first subject
	ann := admin.put("shop/1", "v", "ann")
	admin.put("clinic/1", "v", "ann")
	bob := admin.put("shop/2", "v", "bob")
	admin.want(200, "POST /v1/admin/seal")

	shop.admin(409, "erase", "ann").has("legal_hold", "scribe tenant release")
	shop.admin(409, "release", "ann").has("legal_hold", "nothing was released", "scribe tenant release")
	shop.admin(200, "describe", "ann").has(`"tenant_hold":true`)
	shop.adminByID(409, "erase", ann)
	admin.adminByID(409, "erase", ann)
	admin.admin(409, "erase", "bob")
	admin.want(409, `POST /v1/admin/subjects/erase {"subject":"ann","all_prefixes":true}`)
	clinic.wantValue("clinic/1", "v", "ann")
	clinic.admin(200, "erase", "ann")
	admin.adminByID(404, "release", erasure.HoldMarker("shop").String())
	admin.want(200, "POST /v1/admin/tenants/shop/close").has(`"erased":0`, `"tenant_hold":true`, ann, bob)
	admin.wantList("GET /v1/range?prefix=shop/", "shop/1=v@ann shop/2=v@bob")

	admin.want(200, "POST /v1/admin/tenants/shop/release").lacks("hold")
	admin.want(200, "POST /v1/admin/tenants/shop/close").has(`"erased":2`)
}

func TestReleaseThatChangesNothingFailsUnderAnotherHold(t *testing.T) {
	admin, shop, _ := startTenants(t)
	admin.put("shop/1", "v", "ann")
	admin.admin(200, "hold", "ann")
	shop.admin(200, "describe", "ann").has(`"name_hold":true`).lacks("own_hold")
	shop.admin(409, "release", "ann").has("legal_hold", "nothing was released", "without a tenant")

	shop.admin(200, "hold", "ann")
	admin.admin(200, "release", "ann").has(`"hold":true`)
	shop.admin(200, "describe", "ann").has(`"own_hold":true`).lacks("name_hold")
	admin.admin(409, "release", "ann").has("nothing was released", "in the tenant shop")

	for range 2 { // A retry succeeds.
		shop.admin(200, "release", "ann").has(`"hold":false`)
	}
}

func TestLookupNamesTheTenantsWhereANameWasErased(t *testing.T) {
	admin, shop, _ := startTenants(t)
	ann := shop.put("shop/1", "v", "ann")
	const lookUp = `POST /v1/admin/subjects/describe {"subject":"ann","namesakes":true}`
	admin.want(200, lookUp).lacks("erased_namesakes")

	shop.admin(200, "erase", "ann")
	admin.want(200, lookUp).has(`"erased_namesakes":[{"subject_id":"`+ann, `"tenant":"shop"`)
	admin.admin(404, "describe", "ann").has("in the tenant shop are erased").lacks("nothing was written")
	admin.admin(404, "describe", "Ann").has("nothing was written")
}

func TestTenantHoldCoversSubjectsFromBeforeTheTenant(t *testing.T) {
	admin := startNode(t).as("root", "admin", "")
	ann := admin.put("acme/1", "v", "ann")
	admin.put("other/1", "v", "bob")
	admin.want(201, `POST /v1/admin/tenants {"name":"acme"}`)
	admin.want(200, "POST /v1/admin/tenants/acme/hold")
	admin.admin(409, "erase", "ann").has("the tenant acme")
	admin.adminByID(409, "erase", ann)
	admin.admin(200, "erase", "bob")
}

func TestReplayRestoresATenantHoldAndIsNotBlockedByIt(t *testing.T) {
	admin, shop, clinic := startTenants(t)
	marker := erasure.HoldMarker("shop").String()
	admin.want(200, `POST /v1/admin/subjects/replay {"subject_id":"`+marker+`","erased_through":0,"hold":true}`)
	ann := shop.put("shop/1", "v", "ann")
	shop.admin(409, "erase", "ann")
	admin.want(200, `POST /v1/admin/subjects/replay {"subject_id":"`+ann+`","erased_through":1}`)
	shop.want(410, "GET /v1/kv/shop/1")

	bob := clinic.put("clinic/1", "v", "bob")
	admin.adminByID(200, "hold", bob)
	admin.want(200, "GET /v1/admin/subjects?held=1").has(marker, `"tenant":"shop","marker":"tenant"`, bob, `"tenant":"clinic"`).lacks(ann)
	clinic.want(200, "GET /v1/admin/subjects?held=1").has(bob).lacks(marker)
}
