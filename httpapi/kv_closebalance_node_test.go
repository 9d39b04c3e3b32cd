package httpapi_test

import (
	"fmt"
	"math/big"
	"slices"
	"sync"
	"testing"

	"github.com/scribe-ledger/scribe/client"
)

const walletRights = `,"tenant":"t","append_only":true,"allow_adds":true`

func deleteOp(key, rest string) string { return `{"op":"delete","key":"` + key + `"` + rest + `}` }

func TestAppendOnlyKeyDeletesOnlyZeroBalances(t *testing.T) {
	admin := startNode(t).as("root", "admin", "")
	app := admin.as("app", "writer", walletRights)
	log := admin.as("log", "writer", `,"tenant":"t","append_only":true`)
	// After a seal, the outcome depends on the command's lookups instead of the memtable.
	for _, p := range []string{"t/memory/", "t/sealed/"} {
		app.want(201, batchOf(addOp(p+"open", "5", ""), addOp(p+"debt", "-1", ""), addOp(p+"settled", "0", ""),
			putOp(p+"record", "0", ""), putOp(p+"text", "paid", ""), putOp(p+"secret", "0", `,"subject":"ann"`)))
		if p == "t/sealed/" {
			admin.want(200, "POST /v1/admin/seal")
		}
		app.want(403, "DELETE /v1/kv/"+p+"open").has("cannot delete a balance of 5")
		app.want(403, "DELETE /v1/kv/"+p+"debt").has("cannot delete a balance of -1")
		for _, key := range []string{"record", "text", "secret"} {
			app.want(403, "DELETE /v1/kv/"+p+key).has("not a balance")
			app.want(403, batchOf(deleteOp(p+"settled", ""), deleteOp(p+key, ""))).has("not a balance", `"op_index":1`)
		}
		app.want(404, "DELETE /v1/kv/"+p+"absent")
		log.want(403, "DELETE /v1/kv/"+p+"settled").has("cannot delete")
		app.want(412, "DELETE /v1/kv/"+p+"settled", `If-Match: "0"`)
		app.want(200, "DELETE /v1/kv/"+p+"settled", "If-Match: *", `If-None-Match: "0"`)
		app.want(404, "DELETE /v1/kv/"+p+"settled")
		app.want(403, "PUT /v1/kv/"+p+"settled 100").has("written before")
		app.want(201, batchOf(addOp(p+"settled", "2", ""))).has(`["2"]`)
	}
	admin.as("other", "writer", `,"tenant":"u","append_only":true,"allow_adds":true`).
		want(403, "DELETE /v1/kv/t/memory/open").lacks("balance")
}

func TestDeleteOfBalanceSeesEarlierOps(t *testing.T) {
	app := startNode(t).as("root", "admin", "").as("app", "writer", walletRights)
	app.want(201, batchOf(addOp("t/hold", "10", ""), addOp("t/zero", "0", ""), putOp("t/record", "7", "")))
	const asBalance = `,"content_type":"application/json;kind=balance"`
	for _, ops := range [][]string{
		{addOp("t/hold", "-9", ""), deleteOp("t/hold", "")},
		{addOp("t/zero", "1", ""), deleteOp("t/zero", "")},
		{deleteOp("t/hold", ""), addOp("t/hold", "-10", "")},
		{deleteOp("t/zero", ""), putOp("t/zero", "100", asBalance)},
		{putOp("t/hold", "0", asBalance), deleteOp("t/hold", "")},
		{putOp("t/record", "0", asBalance), deleteOp("t/record", "")},
		{addOp("t/record", "-7", ""), deleteOp("t/record", "")},
		{deleteOp("t/record", ""), addOp("t/record", "0", "")},
	} {
		app.want(403, batchOf(ops...))
	}
	app.wantList("GET /v1/range", "t/hold=10 t/record=7 t/zero=0")

	settle := batchOf(addOp("t/hold", "-10", `,"min":0`), addOp("t/shop", "10", ""), deleteOp("t/hold", ""))
	app.want(201, settle).has(`["0","10"]`)
	app.want(404, settle).has(`"op_index":2`)
	got := app.stream("", []string{deleteOp("t/shop", ""), deleteOp("t/zero", ""), deleteOp("t/zero", ""), deleteOp("t/record", "")})
	if want := "forbidden ok key_not_found forbidden"; got != want {
		t.Errorf("the stream has the results %q, want %q", got, want)
	}
	app.wantList("GET /v1/range", "t/record=7 t/shop=10")
}

func TestRetriedDeleteOfBalanceGetsItsReceipt(t *testing.T) {
	app := startNode(t).as("root", "admin", "").as("app", "writer", walletRights)
	for i, request := range []string{"DELETE /v1/kv/t/hold0", batchOf(deleteOp("t/hold1", ""), putOp("t/note", "x", `,"subject":"ann"`))} {
		key, header, status := fmt.Sprint("t/hold", i), fmt.Sprint("Idempotency-Key: close", i), 200+i
		app.want(201, batchOf(addOp(key, "0", "")))
		app.want(status, request, header)
		app.want(status, request, header)
		app.want(201, batchOf(addOp(key, "4", "")))
		app.want(status, request, header)
		app.wantValue(key, "4", "")
	}
}

func TestVerifyingClientDeletesZeroBalances(t *testing.T) {
	admin := startNode(t).as("root", "admin", "")
	for name, rights := range map[string]string{"tenant": walletRights, "unlimited": `,"append_only":true,"allow_adds":true`} {
		app, ctx := admin.as(name, "writer", rights), t.Context()
		key := func(s string) string { return "t/" + name + "/" + s }
		remove := func(s string) client.BatchOp { return client.BatchOp{Op: client.OpDelete, Key: key(s)} }
		app.want(201, batchOf(addOp(key("open"), "5", ""), addOp(key("hold"), "5", ""), addOp(key("zero"), "0", ""), addOp(key("read"), "0", "")))

		c := app.connect(client.Options{Key: app.secret, Verifiers: admin.verifiers()}, nil)
		for _, test := range []struct {
			ops  []client.BatchOp
			code client.Code
		}{
			{ops: []client.BatchOp{addOf(key("hold"), -5), remove("hold")}},
			{ops: []client.BatchOp{remove("open")}, code: client.CodeForbidden},
			{ops: []client.BatchOp{remove("hold")}, code: client.CodeKeyNotFound},
		} {
			_, err := c.BatchProven(ctx, test.ops, "")
			isExpected := (err == nil && test.code == "") || client.IsCode(err, test.code)
			if !isExpected || client.Refused(err) {
				t.Errorf("%s: got %v, want %q", test.ops[0].Key, err, test.code)
			}
		}
		if _, err := c.Delete(ctx, key("zero"), client.DeleteOptions{Prove: true}); err != nil {
			t.Error(err)
		}
		err := c.Transact(ctx, func(tx *client.Tx) error {
			_, err := tx.Get(key("read"))
			tx.Delete(key("read"))
			return err
		})
		if err != nil {
			t.Error(err)
		}
		app.wantList("GET /v1/range?prefix="+key(""), key("open")+"=5")
	}
}

func TestListOfWritesDeletesOnlyZeroBalances(t *testing.T) {
	app := startNode(t).as("root", "admin", "").as("app", "writer", walletRights)
	app.want(201, batchOf(addOp("t/open", "5", ""), addOp("t/zero", "0", "")))
	app.whileBusyWithBatches(client.Options{}, app.http.Transport.RoundTrip, func(b *busyClient) {
		for _, key := range []string{"t/open", "t/zero"} {
			b.start(func() {
				_, err := b.Batch(b.t.Context(), []client.BatchOp{{Op: client.OpDelete, Key: key}}, "")
				if client.IsCode(err, client.CodeForbidden) != (key == "t/open") {
					b.t.Errorf("%s: %v", key, err)
				}
			})
		}
		b.callers.Wait()
		if !slices.Contains(b.requests, sharedWrite) {
			b.t.Errorf("no write was shared: %q", b.requests)
		}
	})
	app.wantList("GET /v1/range", "t/open=5")
}

// TestDeleteOfBalanceLosesNoAdd moves a balance between 0 and 1 while others try to delete it. A
// delete that removed a 1 would make the next withdrawal fail.
func TestDeleteOfBalanceLosesNoAdd(t *testing.T) {
	admin := startNode(t).as("root", "admin", "")
	app, ctx := admin.as("app", "writer", walletRights), t.Context()
	c := app.connect(client.Options{Key: app.secret}, nil)
	done := make(chan struct{})
	var closers sync.WaitGroup
	for range 3 {
		closers.Go(func() {
			for {
				select {
				case <-done:
					return
				default:
				}
				_, err := c.Batch(ctx, []client.BatchOp{{Op: client.OpDelete, Key: "t/hold"}}, "")
				if err != nil && !client.IsCode(err, client.CodeForbidden, client.CodeKeyNotFound) {
					t.Error(err)
				}
			}
		})
	}
	for i := range 200 {
		op := addOf("t/hold", int64(1-2*(i%2)))
		op.Min = new(big.Int)
		if _, err := c.Batch(ctx, []client.BatchOp{op}, ""); err != nil {
			t.Errorf("add %d: %v", i, err)
			break
		}
		if i%50 == 0 {
			admin.want(200, "POST /v1/admin/seal")
		}
	}
	close(done)
	closers.Wait()
}
