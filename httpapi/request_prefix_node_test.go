package httpapi_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/payments/transfer"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestPartialPrefixNeedsAConfirmation(t *testing.T) {
	root := startNode(t).as("root", "admin", "")
	root.want(201, "PUT /v1/kv/customers/42/order 1")

	// The arguments are a unique name, the end of the prefix, and the confirmation.
	for request, status := range map[string]int{
		`POST /v1/admin/keys {"name":"%[1]s","role":"reader","prefixes":["%[1]s/4%s"],"partial_prefix":%t}`:            201,
		`POST /v1/admin/keys {"name":"t%[1]s","tenant":"t%[1]s","prefixes":["t%[1]s/4%s"],"partial_prefix":%t}`:        201,
		`POST /v1/admin/tenants {"name":"u%[1]s","prefixes":["u%[1]s/4%s"],"partial_prefix":%t}`:                       201,
		`PUT /v1/accounts {"records":"r%[1]s/","accounts":[{"prefix":"w%[1]s/4%s","unit":"EUR"}],"partial_prefix":%t}`: 200,
		`GET /v1/proof/evidence?extract=1&prefix=%s/4%s&partial_prefix=%t`:                                             200,
	} {
		root.want(400, fmt.Sprintf(request, "a", "", false)).has(`"code":"unsafe_prefix"`, "also covers keys such as", "must be upgraded")
		root.want(status, fmt.Sprintf(request, "a", "", true))
		root.want(status, fmt.Sprintf(request, "b", "/", false))
	}

	root.want(400, "GET /v1/proof/evidence?extract=1").has("unsafe_prefix", "all keys")
	root.want(400, "GET /v1/proof/evidence?neighbors=1&prefix=").has("unsafe_prefix", "all keys")
	root.want(200, "GET /v1/proof/evidence?extract=1&partial_prefix=1").has("customers/42/order")
	root.want(200, "GET /v1/proof/evidence?extract=1&start=c&end=d").has("customers/42/order")
	root.wantList("GET /v1/range?prefix=customers/4", "customers/42/order=1")
}

func TestStoredPartialPrefixNeedsNoConfirmation(t *testing.T) {
	root := startNode(t).as("root", "admin", "")
	root.want(201, `POST /v1/admin/tenants {"name":"four","prefixes":["c/4"],"partial_prefix":true}`)
	root.want(201, `POST /v1/admin/tenants {"name":"four","prefixes":["c/4"],"exist_ok":true}`)
	root.as("inherits", "writer", `,"tenant":"four"`).want(201, "PUT /v1/kv/c/42 v")
	root.as("repeats", "writer", `,"tenant":"four","prefixes":["c/4"]`)
	root.want(200, "POST /v1/admin/keys/repeats/rotate")
	root.want(400, `POST /v1/admin/keys {"name":"new","tenant":"four","prefixes":["c/4/a"]}`).has("unsafe_prefix")

	const rules = `PUT /v1/accounts {"records":"t/","accounts":[{"prefix":"w/","unit":"EUR"},{"prefix":"w/bank",`
	root.want(200, rules+`"min":-5}],"partial_prefix":true}`)
	root.want(200, rules+`"min":-9}]}`)
	root.want(400, rules+`"min":-9},{"prefix":"w/shop","min":0}]}`).has("unsafe_prefix", "line 3")
	root.want(200, "GET /v1/accounts").has(`"-9"`).lacks("partial_prefix")
}

func TestIndexPrefixHasNoBlankAtAnEnd(t *testing.T) {
	root := startNode(t).as("root", "admin", "")
	const add = `POST /v1/admin/indexes {"name":"i","fields":[{"path":"n"}],"prefix":`
	root.want(400, add+`"orders/ "}`).has("unsafe_prefix", "with a blank").lacks("partial_prefix")
	root.want(201, add+`"orders"}`)
}

func TestNewAccountHasAVisibleEnd(t *testing.T) {
	admin := startNode(t).as("root", "admin", "")
	admin.want(201, batchOf(addOp("w/old ", "5", "")))
	admin.want(200, `PUT /v1/accounts {"records":"t/","accounts":[{"prefix":"w/","unit":"EUR"},{"prefix":"w/","suffix":"/eur","min":0}]}`)

	for _, account := range []string{"w/ann/eur ", "w/ann/eur\n", "w/ann/eur\u200b"} {
		overdraft := []transfer.Add{{Key: account, Amount: "-5"}, {Key: "w/shop", Amount: "5"}}
		admin.want(409, batchOf(paymentOps("t/1", overdraft)...)).has(`"rule":"account_name"`)
	}
	admin.want(409, batchOf(addOp("w/new ", "0", ""))).breaks("account_name", "w/new ")

	admin.want(201, batchOf(paymentOps("t/1", move("w/old ", "w/a b", 5))...))
}

func TestTenantOwnsAWholeBookOrNothingOfIt(t *testing.T) {
	root := startBook(t)
	for _, prefixes := range []string{`"t/w/ann/"`, `"t/w/"`, `"t/pay/"`, `"t/pay/acme/","t/w/acme/"`} {
		root.want(409, `POST /v1/admin/tenants {"name":"acme","prefixes":[`+prefixes+`]}`).has("tenant_conflict", "a part of the book")
		root.want(409, `POST /v1/admin/keys {"name":"acme","tenant":"acme","prefixes":[`+prefixes+`]}`).has("a part of the book")
	}
	root.as("ann", "reader", `,"prefixes":["t/w/ann/"]`)
	root.want(201, `POST /v1/admin/tenants {"name":"acme","prefixes":["t/notes/"]}`)
	root.want(409, `POST /v1/admin/keys {"name":"more","tenant":"acme","prefixes":["t/w/acme/"]}`).has("a part of the book")
	root.want(200, "GET /cluster/status").lacks("split_books")

	// A stored tenant that cuts through the book is reported, still gets access keys, and can get the rest.
	root.addUnchecked(access.Key{Name: "old", Role: access.Writer, Tenant: "old", Prefixes: []string{"t/w/"}, Certificate: true}, time.Now())
	root.want(200, "GET /cluster/status").has(`"split_books":[{"records":"t/pay/","tenant":"old"}]`)
	root.as("again", "reader", `,"tenant":"old","prefixes":["t/w/ann/"]`)
	root.as("rest", "writer", `,"tenant":"old","prefixes":["t/pay/"]`)
	root.want(200, "GET /cluster/status").lacks("split_books")
}

func TestClosedTenantAcceptsOnlyVoids(t *testing.T) {
	admin := startBook(t)
	admin.want(201, `POST /v1/admin/tenants {"name":"t"}`)
	backend := admin.as("backend", "writer", `,"open_tenants":true`)
	reservation := transfer.Record{Hold: &transfer.Hold{Action: transfer.Reserve, Timeout: "60"},
		Adds: transfer.ReservationAdds(move(annEUR, shopEUR, 40)[0])}
	admin.want(201, batchOf(recordOps("t/pay/1", reservation)...))
	admin.want(201, batchOf(recordOps("t/pay/2", reservation)...))
	admin.want(200, "POST /v1/admin/tenants/t/close")

	closing := func(key, action string, payments ...transfer.Add) []string {
		request := transfer.Request{Key: key, Hold: &transfer.Hold{Action: action}, Adds: payments}
		record, err := request.NewRecord(transfer.Basis{Payer: annEUR, Amount: reservation.Reserved()})
		testkit.NoError(t, err)
		return recordOps(request.RecordKey(), *record)
	}
	void, note := closing("t/pay/1", transfer.Void), putOp("t/note", "x", "")
	admin.want(403, batchOf(closing("t/pay/1", transfer.Capture, transfer.Add{Key: shopEUR, Amount: "40"})...)).has("closed")
	admin.want(403, batchOf(recordOps("t/pay/3", reservation)...)).has("closed")
	admin.want(403, batchOf(append(void, note)...)).has("closed")
	admin.want(409, batchOf(void[0], void[1], note)).has("record_adds")
	admin.want(409, batchOf(closing("t/no-book", transfer.Void)...)).has("book_required")

	admin.want(201, batchOf(void...))
	backend.want(201, batchOf(closing("t/pay/2", transfer.Void)...))
	admin.wantList("GET /v1/range?prefix="+annEUR, annEUR+"=100 "+annEUR+transfer.HeldSuffix+"=0")
	admin.want(200, dropWalletRules)
}
