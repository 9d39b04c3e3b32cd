package httpapi_test

import (
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// wantPlaintextError checks that err counts versions in plaintext, and has an example of each of keys.
func wantPlaintextError(t *testing.T, err error, count int, keys ...string) *client.PlaintextError {
	t.Helper()
	failure, ok := errors.AsType[*client.PlaintextError](err)
	if !ok {
		t.Fatalf("got %v, want a PlaintextError", err)
	}

	var got []string
	for _, version := range failure.Plaintext.Examples {
		got = append(got, version.Key)
	}
	slices.Sort(got)
	if failure.Plaintext.Count != count || !slices.Equal(got, slices.Sorted(slices.Values(keys))) {
		t.Errorf("got %+v, want %d versions with the examples %q", failure.Plaintext, count, keys)
	}
	return failure
}

// putOverPlaintext writes a key without a subject and then with one, whose id it returns.
func (c *caller) putOverPlaintext(key, name string) string {
	c.t.Helper()
	c.want(201, "PUT /v1/kv/"+key+" plain")
	return c.put(key, "v", name)
}

// With one key for each request, every key that has several of ann's versions is met again.
func TestPlaintextIsCountedOnceAcrossRequests(t *testing.T) {
	admin, shop := startShop(t, map[string]int{"privacy.maxPlaintextKeys": 1})
	id := putMixedVersions(admin, shop)
	admin.adminByID(200, "erase", id).has(`"next":`)

	verifying := admin.connect(client.Options{Key: admin.secret, Verifiers: admin.verifiers()}, nil)
	_, err := verifying.Erase(t.Context(), client.Subject{Name: "ann", Tenant: "shop"})
	keys := strings.Fields(mixedPlaintext)
	if failure := wantPlaintextError(t, err, len(keys), keys...); !failure.Receipt.Complete {
		t.Error("the receipt is not complete")
	}
	shop.wantReads(410, "shop/a")

	for _, cursor := range []string{"", "0.0", "x.0." + id, "0.x." + id, "0.0.x"} {
		admin.want(400, `POST /v1/admin/subjects/plaintext {"cursor":"`+cursor+`"}`).has("invalid cursor")
	}
}

func TestErasureCountsThePlaintextOfEachSubjectThatItReaches(t *testing.T) {
	admin, _, clinic := startTenants(t)
	admin.putOverPlaintext("staff/ann", "ann")
	admin.putOverPlaintext("shop/ann", "ann")
	clinic.putOverPlaintext("clinic/ann", "ann") // another person, because only the tenant has written her
	admin.putOverPlaintext("shop/bob", "bob")

	for range 2 {
		_, err := admin.client().EraseAllPrefixes(t.Context(), client.Subject{Name: "ann"})
		wantPlaintextError(t, err, 2, "shop/ann", "staff/ann")
		_, err = admin.client().Erase(t.Context(), client.Subject{Name: "bob"})
		wantPlaintextError(t, err, 1, "shop/bob")
	}
}

func TestTenantLearnsOnlyOfItsOwnPlaintext(t *testing.T) {
	admin, shop, clinic := startTenants(t)
	shop.putOverPlaintext("shop/a/ann", "ann")
	shop.putOverPlaintext("shop/b/ann", "ann")
	foreign := clinic.putOverPlaintext("clinic/ann", "ann")

	// The erasure reaches both folders, but the access key may list only one.
	narrow := admin.as("narrow", "writer", `,"tenant":"shop","prefixes":["shop/a/"],"manage_subjects":true`)
	_, err := narrow.client().Erase(t.Context(), client.Subject{Name: "ann"})
	wantPlaintextError(t, err, 2, "shop/a/ann")

	request := `POST /v1/admin/subjects/plaintext {"cursor":"0.0.` + foreign + `"}`
	narrow.want(200, request).has(`"count":0`).lacks("clinic/")
	admin.want(200, request).has(`"count":1`, "clinic/ann")
}

func TestErasureSearchesOlderSegmentsOnRequest(t *testing.T) {
	var segments olderSegments
	c := startNode(t, segments.apply)
	c.putOverPlaintext("old", "ann")
	segments.seal(c)

	ann := client.Subject{Name: "ann"}
	receipt, err := c.client().Erase(t.Context(), ann)
	testkit.NoError(t, err)
	if receipt.Plaintext.SearchedFrom == 0 {
		t.Error("the skipped segment was not reported")
	}

	_, err = c.client().EraseWithOptions(t.Context(), ann, client.EraseOptions{ScanOlder: true})
	wantPlaintextError(t, err, 1, "old")
}

func TestClosingFailsOnlyForPlaintextUnderKeysThatHadASubject(t *testing.T) {
	admin, shop, clinic := startTenants(t)
	putMixedVersions(admin, shop)
	shop.want(201, "PUT /v1/kv/shop/settings plain")
	clinic.want(201, "PUT /v1/kv/clinic/settings plain")
	clinic.put("clinic/ann", "v", "ann")

	closure, err := admin.client().CloseTenant(t.Context(), "clinic")
	if err != nil || closure.Unencrypted != 1 {
		t.Errorf("got %+v: %v", closure, err)
	}

	// The second closing finds the subjects erased.
	keys := strings.Fields(mixedPlaintext + "shop/bpbp shop/bpbp")
	for _, wantErased := range []int{2, 0} {
		_, err = admin.client().CloseTenant(t.Context(), "shop")
		if got := wantPlaintextError(t, err, len(keys), keys...).Closure; got.Erased != wantErased || !got.Complete {
			t.Errorf("got %+v, want %d erased subjects", got, wantErased)
		}
	}
}

func TestProvisionerLearnsNoKeyFromAClosing(t *testing.T) {
	admin := startNode(t).as("root", "admin", "")
	provisioner := admin.as("signup", "provisioner", "")
	provisioner.want(201, `POST /v1/admin/tenants {"name":"shop"}`)
	admin.putOverPlaintext("shop/ann", "ann")

	_, err := provisioner.client().CloseTenant(t.Context(), "shop")
	wantPlaintextError(t, err, 1)
}

// The plaintext is in an evicted segment, and the subject's value is not.
func TestPlaintextInTheColdTierIsFoundOrReportedAsUnchecked(t *testing.T) {
	var isDown atomic.Bool
	admin, shop, _ := startTenants(t, func(o *node.Options, _ *httpapi.Options) {
		cold := objstore.NewMem(objstore.MemOptions{Faults: func(r objstore.Request) (f objstore.Fault) {
			if r.Op == objstore.OpGet && isDown.Load() {
				f.Kind = objstore.Refused
			}
			return f
		}})
		o.Tier.Store, o.Tier.Ranges, o.Ledger.BlockCacheBytes = cold, objstore.NewRanges(cold, objstore.RangesOptions{}), -1
	})
	shop.want(201, "PUT /v1/kv/shop/ann plain")
	admin.want(200, "POST /v1/admin/seal")
	admin.want(200, "POST /v1/admin/tier?evict=1")
	shop.put("shop/ann", "v", "ann")
	ann := client.Subject{Name: "ann"}

	isDown.Store(true)
	_, err := shop.client().Erase(t.Context(), ann)
	if failure := wantPlaintextError(t, err, 0); failure.Plaintext.Incomplete == "" {
		t.Error("the failed search was not reported")
	}
	shop.wantReads(410, "shop/ann")

	isDown.Store(false)
	_, err = shop.client().Erase(t.Context(), ann)
	wantPlaintextError(t, err, 1, "shop/ann")
	_, err = admin.client().CloseTenant(t.Context(), "shop")
	wantPlaintextError(t, err, 1, "shop/ann")
}
