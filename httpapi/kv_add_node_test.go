package httpapi_test

import (
	"math/big"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/scribe-ledger/scribe/client"
)

func addOp(key, amount, rest string) string {
	return `{"op":"add","key":"` + key + `","amount":` + amount + rest + `}`
}

func TestAddsAreExactAndAtomic(t *testing.T) {
	const largest = "170141183460469231731687303715884105727"
	c := startNode(t)
	c.want(201, batchOf(addOp("a", "100", ""), putOp("b", ` +07\n`, ""), putOp("text", "1.5", ""), putOp("huge", largest+"0", ""),
		putOp("long", strings.Repeat("0", 40_000), ""), addOp("max", largest, ""))).has(`"balances":["100","` + largest + `"]`)
	c.want(200, "POST /v1/admin/seal")
	transfer := batchOf(`{"op":"check","key":"c","if_none_match":"*"}`, addOp("b", "60", ""), addOp("a", `"-60"`, `,"min":0`))
	for range 2 {
		c.want(201, transfer, "Idempotency-Key: t").has(`"balances":["67","40"]`)
		c.want(409, transfer).has("bound_violated", `"op_index":2,"key":"a","balance":"40"`)
		c.want(201, batchOf(addOp("b", "1", "")))
	}
	c.wantValue("b", "69", "")
	c.want(201, batchOf(addOp("a", "1", ""), addOp("a", "1", `,"max":42`), `{"op":"delete","key":"a"}`, addOp("a", "-3", ""),
		putOp("text", "8", ""), addOp("text", "1", ""), putOp("text", "", ""))).has(`["41","42","-3","9"]`)
	for key, code := range map[string]string{"text": "not_an_integer", "long": "not_an_integer", "huge": "integer_overflow",
		"max": "integer_overflow", "b": "bound_violated"} {
		c.want(409, batchOf(addOp(key, "1", `,"max":69`))).has(code, `"key":"`+key)
	}
	c.want(412, batchOf(addOp("a", "1", `,"if_none_match":"*"`)))
	c.want(412, batchOf(addOp("text", "1", ""), putOp("a", "1", `,"if_none_match":"*"`))).has(`"op_index":1`)
	c.want(409, batchOf(addOp("text", "1", ""), addOp("max", "1", ""))).has("not_an_integer", `"op_index":0`)
	for _, op := range []string{addOp("a", "1.0", ""), addOp("a", `"1,000"`, ""), addOp("a", largest+"0", ""), addOp("a", "null", ""),
		addOp("a", "1", `,"min":null`), addOp("a", "1", `,"min":2,"max":1`), addOp("a", "1", `,"value":"1"`),
		addOp("a", "1", `,"subject":"s"`), putOp("a", "1", `,"min":0`)} {
		c.want(400, batchOf(op))
	}
	if got := c.stream("", []string{addOp("a", "1", "")}); got != "bad_request" {
		t.Errorf("an add in a stream has the result %q", got)
	}
	c.wantValue("a", "-3", "")
}

func TestAddsWithSubjectsAndTenants(t *testing.T) {
	admin, shop, clinic := startTenants(t)
	payment := func(amount string) string { return batchOf(addOp("shop/b", amount, ""), putOp("shop/r", "7", "")) }
	for range 2 {
		shop.want(201, payment("5"), of("ann"), "Idempotency-Key: p").has(`["5"]`)
	}
	shop.want(422, payment("6"), of("ann"), "Idempotency-Key: p")
	shop.wantValue("shop/b", "5", "")
	shop.want(409, batchOf(addOp("shop/r", "1", ""))).has("add_to_subject")
	shop.want(200, "DELETE /v1/kv/shop/r")
	shop.want(409, batchOf(addOp("shop/r", "1", ""))).has("add_to_subject")
	shop.want(409, batchOf(putOp("shop/n", "1", `,"subject":"ann"`), addOp("shop/n", "1", ""))).has("add_to_subject", `"op_index":1`)
	clinic.want(403, batchOf(addOp("shop/b", "0", `,"min":9`))).lacks("balance")
	admin.as("log", "writer", `,"tenant":"shop","append_only":true`).want(403, batchOf(addOp("shop/b", "1", "")))
}

func TestAppendOnlyWithAdds(t *testing.T) {
	admin := startNode(t).as("root", "admin", "")
	admin.want(400, `POST /v1/admin/keys {"name":"x","role":"writer","allow_adds":true}`).has("append-only")
	app := admin.as("app", "writer", `,"tenant":"t","append_only":true,"allow_adds":true`)
	admin.want(200, "POST /v1/admin/keys/app/rotate").has(`"append_only":true,"allow_adds":true`)
	app.want(200, "GET /v1/whoami").has(`"allow_adds":true`)
	app.want(403, `POST /v1/admin/keys {"name":"y","tenant":"t"}`)

	app.want(201, batchOf(addOp("t/a", "9", ""), addOp("t/a", "1", ""),
		putOp("t/b", "0", `,"content_type":"application/json;kind=balance"`), addOp("t/b", "1", ""))).has(`["9","10","1"]`)
	const exists = `,"if_match":"*"`
	payment := batchOf(putOp("t/p", "3", ""), addOp("t/a", "-3", `,"min":0`+exists), addOp("t/b", "3", exists))
	for range 2 {
		app.want(201, payment, "Idempotency-Key: p").has(`["7","4"]`)
		app.want(403, batchOf(addOp("t/a", "1", ""), addOp("t/p", "1", ""))).has("not a balance", `"op_index":1`)
		admin.want(200, "POST /v1/admin/seal")
	}
	app.want(403, payment).has(`"op_index":0`)
	app.want(409, batchOf(addOp("t/a", "-8", `,"min":0`))).has("bound_violated")
	app.want(403, batchOf(putOp("t/new", "1", ""), addOp("t/new", "1", ""))).has("not a balance")
	app.want(412, batchOf(addOp("t/typo", "1", exists)))
	app.want(412, batchOf(addOp("t/a", "0", `,"if_none_match":"*"`)))
	app.want(403, "PUT /v1/kv/t/a 100")
	app.want(403, "DELETE /v1/kv/t/a")
	for _, op := range []string{putOp("t/a", "100", ""), putOp("t/a", "100", exists), putOp("t/new", "100", ""), `{"op":"delete","key":"t/a"}`} {
		app.want(403, batchOf(addOp("t/new", "1", ""), op)).has(`"op_index":1`)
	}
	if got := app.stream("", []string{putOp("t/a", "100", ""), `{"op":"delete","key":"t/a"}`}); got != "forbidden forbidden" {
		t.Error(got)
	}
	app.whileBusyWithBatches(client.Options{Verifiers: admin.verifiers()}, app.http.Transport.RoundTrip, func(b *busyClient) {
		for code, op := range map[client.Code]client.BatchOp{"": addOf("t/a", 1), client.CodeForbidden: addOf("t/p", 1),
			client.CodeBoundViolated: {Op: client.OpAdd, Key: "t/b", Amount: big.NewInt(-5), Min: new(big.Int)}} {
			b.start(func() {
				if _, err := b.BatchProven(b.t.Context(), []client.BatchOp{op}, ""); client.Refused(err) || (code != "" || err != nil) && !client.IsCode(err, code) {
					b.t.Errorf("%s: got %v, want %q", op.Key, err, code)
				}
			})
		}
		if b.callers.Wait(); !slices.Contains(b.requests, sharedWrite) {
			b.t.Errorf("no write was shared: %q", b.requests)
		}
	})
	app.wantList("GET /v1/range", "t/a=8 t/b=4 t/p=3")
	admin.want(201, batchOf(addOp("t/p", "0", "")))
	app.want(201, batchOf(addOp("t/p", "1", "")))

	log := admin.as("log", "writer", `,"tenant":"t","append_only":true`)
	log.want(403, batchOf(addOp("t/c", "1", ""), addOp("t/c", "1", "")))
}

func TestConcurrentAddsAcrossSeals(t *testing.T) {
	c := startNode(t)
	c.awaitIndex(c.connect(client.Options{}, nil).AddIndex(t.Context(), byCustomer()))
	var wg sync.WaitGroup
	for worker := range 8 {
		wg.Go(func() {
			for i := range 25 {
				if c.want(201, batchOf(addOp("t/hot", "3", ""), addOp("t/hot", "-1", ""))); worker == 0 && i%8 == 0 {
					c.want(200, "POST /v1/admin/seal")
				}
			}
		})
	}
	wg.Wait()
	c.wantValue("t/hot", "400", "")
}
