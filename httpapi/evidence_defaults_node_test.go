package httpapi_test

import (
	"bytes"
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestEvidenceHasNeighborsOnlyOnRequest(t *testing.T) {
	c := startNode(t)
	for _, key := range []string{"customers/41/debt", "customers/42/order", "customers/43/fraud"} {
		c.want(201, "PUT /v1/kv/"+key+" v")
	}

	const request = "GET /v1/proof/evidence?prefix=customers/42/"
	for _, form := range []string{"", "&extract=0", "&neighbors=0"} {
		c.want(400, request+form).has("extract=1", "neighbors=1")
	}
	c.want(400, request+"&extract=1&neighbors=1").has("exclude each other")
	c.want(400, "GET /v1/proof/index/i?extract=1&view=").has("extract and view exclude each other")

	for neighbors, want := range map[bool][]string{false: nil, true: {"customers/41/debt", "customers/43/fraud"}} {
		f, err := c.client().MakeEvidence(t.Context(), client.EvidenceOptions{Prefix: "customers/42/", Neighbors: neighbors})
		testkit.NoError(t, err)
		if !slices.Equal(f.NeighborKeys, want) {
			t.Errorf("with Neighbors %v, the file reveals %q", neighbors, f.NeighborKeys)
		}
	}
}

func TestEvidenceRejectsATotalOfNothing(t *testing.T) {
	c := startNode(t)
	c.want(201, "PUT /v1/kv/balances/ann 70")
	c.want(201, "PUT /v1/kv/balances/bob -12.50")
	c.want(201, `PUT /v1/kv/orders/1 {"note":"no amount"}`)
	c.put("orders/2", `{"amount":5}`, "ann")
	c.put("people/bob", `{"amount":5}`, "bob")
	c.admin(200, "erase", "bob")

	const request = "GET /v1/proof/evidence?extract=1&values=1"
	c.want(400, request+"&prefix=balances/&total=amount").has("nothing to total", "$")
	c.want(400, request+"&prefix=orders/&total=amount&total=amuont").has("amuont")

	for prefix, want := range map[string]client.EvidenceTotal{
		"balances/": {Path: "$", Sum: "57.50", Count: 2},
		"orders/":   {Path: "amount", Sum: "5", Count: 1},
		"people/":   {Path: "amount", Sum: "0"}, // only an erased value
		"nothing/":  {Path: "amount", Sum: "0"},
	} {
		display := &client.EvidenceDisplay{Totals: []string{want.Path}}
		f, err := c.client().MakeEvidence(t.Context(), client.EvidenceOptions{Prefix: prefix, Display: display})
		testkit.NoError(t, err)
		if !slices.Equal(f.Totals, []client.EvidenceTotal{want}) {
			t.Errorf("%s has the totals %+v, want %+v", prefix, f.Totals, want)
		}

		page, err := f.HTML()
		testkit.NoError(t, err)
		if want.Path == "$" && bytes.Contains(page, []byte(`name="scribe-page" content="11"`)) {
			t.Error("the page is one that cannot add up whole values")
		}
	}
}
