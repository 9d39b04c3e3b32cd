package httpapi_test

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

const optsOut = "X-Scribe-No-Subject: 1"

// putOp returns a put in JSON. rest has further fields.
func putOp(key, value, rest string) string {
	return `{"op":"put","key":"` + key + `","value":"` + value + `"` + rest + `}`
}

func batchOf(ops ...string) string { return `POST /v1/batch {"ops":[` + strings.Join(ops, ",") + `]}` }

// stream sends ops, and returns the code or "ok" for each result.
func (c *caller) stream(query string, ops []string, headers ...string) string {
	c.t.Helper()
	var codes []string
	for line := range strings.Lines(c.want(200, "POST /v1/stream"+query+" "+strings.Join(ops, "\n")+"\n", append(headers, sendsLines)...).body) {
		code := decode[struct{ Code string }](c, line).Code
		if code == "" {
			code = "ok"
		}
		codes = append(codes, code)
	}
	return strings.Join(codes, " ")
}

func TestSubjectLastsUntilAWriteChangesIt(t *testing.T) {
	c := startNode(t)
	c.put("k", "1", "ann")
	c.want(201, "PUT /v1/kv/k 2").has(`"encrypted":true`)
	c.wantValue("k", "2", "ann")

	c.want(200, "DELETE /v1/kv/k")
	c.want(200, "POST /v1/admin/seal")
	c.want(200, "POST /v1/admin/tier?evict=1")
	c.want(201, batchOf(putOp("k", "3", ""), putOp("plain", "p", "")))
	c.wantValue("k", "3", "ann")
	c.wantValue("plain", "p", "")
	c.want(409, "PUT /v1/kv/k 4", "Content-Type: "+strings.Repeat("x", 115)).has("subject_required", "114 bytes")

	c.put("k", "4", "bob")
	c.want(201, "PUT /v1/kv/k 5")
	c.wantValue("k", "5", "bob")
	c.want(201, "PUT /v1/kv/k 6", optsOut).lacks("encrypted")
	c.want(201, "PUT /v1/kv/k 7")
	c.wantValue("k", "7", "")

	c.want(400, "PUT /v1/kv/k", optsOut, of("ann"))
	c.want(400, "PUT /v1/kv/k", "X-Scribe-No-Subject: 0")
	c.want(400, batchOf(putOp("k", "", `,"subject":"ann","no_subject":true`)))
	c.want(400, batchOf(`{"op":"delete","key":"k","no_subject":true}`))
}

func TestPlainPutsNeedNoArchiveBesideSubjects(t *testing.T) {
	c := startNode(t)
	c.want(201, "PUT /v1/kv/orders/1 old")
	c.put("people/1", "old", "ann")
	c.want(200, "POST /v1/admin/seal")
	c.want(200, "POST /v1/admin/tier?evict=1")
	c.isArchiveDown.Store(true)
	c.want(201, "PUT /v1/kv/orders/1 new").lacks("encrypted")
	c.want(502, "PUT /v1/kv/people/1 new").has("cold_unavailable")
}

func TestSubjectIsInheritedWithinARequest(t *testing.T) {
	c := startNode(t)
	ops := func(prefix, rest string) []string {
		return []string{putOp(prefix+"a", "1", `,"subject":"ann"`), putOp(prefix+"a", "2", rest),
			putOp(prefix+"b", "1", `,"subject":"ann"`), putOp(prefix+"b", "2", `,"no_subject":true`), putOp(prefix+"b", "3", "")}
	}
	c.want(201, batchOf(ops("x", "")...)) // before the ledger has a subject
	c.stream("", ops("y", ""))
	c.stream("", ops("z", `,"if_match":null,"if_none_match":null,"idempotency_key":"i"`))
	c.wantList("GET /v1/range?start=x", "xa=2@ann xb=3 ya=2@ann yb=3 za=2@ann zb=3")
}

func TestSubjectIsInheritedWithinATransaction(t *testing.T) {
	c := startNode(t)
	c.put("plain", "0", "ann")
	err := c.connect(client.Options{}, nil).Transact(t.Context(), func(tx *client.Tx) error {
		return errors.Join(tx.PutWith("k", nil, client.TxPutOptions{Subject: "bob"}), tx.Delete("k"), tx.Put("k", []byte("1")),
			tx.PutWith("plain", nil, client.TxPutOptions{NoSubject: true}), tx.Put("plain", []byte("2")))
	})
	testkit.NoError(t, err)
	c.wantValue("k", "1", "bob")
	c.wantValue("plain", "2", "")
}

func TestSubjectThatCannotBeInherited(t *testing.T) {
	c := startNode(t)
	c.put("erased", "v", "ann")
	missing := c.put("missing", "v", "bob")
	c.admin(200, "erase", "ann")
	c.loseObjects("subjects/" + missing[:1] + "/" + missing[1:3] + "/" + missing)
	objects := len(c.objects("subjects/"))
	c.want(409, "PUT /v1/kv/erased v").has("subject_required", "was erased")
	c.want(409, "PUT /v1/kv/missing v").has("subject_required", "lacks")
	c.want(200, "DELETE /v1/kv/erased")
	c.want(409, batchOf(`{"op":"check","key":"absent","if_none_match":"*"}`, putOp("a", "", ""), putOp("erased", "", ""))).has(`"op_index":2`)

	// In a stream, only that operation fails, and the others keep their order.
	ops := []string{putOp("a", "1", ""), putOp("erased", "v", ""), putOp("a", "2", ""), `{"op":"delete","key":"a"}`, putOp("b", "", "")}
	for query, want := range map[string]string{"": "ok subject_required ok ok ok", "?stop_on_error=1": "ok subject_required"} {
		if got := c.stream(query, ops); got != want {
			t.Errorf("%s: got %s, want %s", query, got, want)
		}
	}
	var run []string
	for i := range 40 {
		run = append(run, putOp(map[bool]string{true: "erased", false: "r"}[i == 20], fmt.Sprint(i), fmt.Sprintf(`,"idempotency_key":"%d"`, i)))
	}
	if got, want := c.stream("", run), strings.Repeat("ok ", 20)+"subject_required"+strings.Repeat(" ok", 19); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	c.wantValue("r", "39", "")
	if got := len(c.objects("subjects/")); got != objects {
		t.Errorf("the key store has %d objects, want %d", got, objects)
	}
	c.put("erased", "back", "ann")
	c.want(201, "PUT /v1/kv/missing v", optsOut)
}

func TestRetriesKeepTheSubjectsOfTheFirstAttempt(t *testing.T) {
	c := startNode(t)
	plain := c.want(201, "PUT /v1/kv/k 0", "Idempotency-Key: plain").body
	c.put("k", "1", "ann")
	first := c.want(201, "PUT /v1/kv/k 2", "Idempotency-Key: i").body
	c.want(422, "PUT /v1/kv/k 3", "Idempotency-Key: i")
	for _, change := range []func(){
		func() {},
		func() { c.admin(200, "erase", "ann") },
		func() { c.put("k", "b", "bob") },
		func() { c.want(201, "PUT /v1/kv/k p", optsOut) },
	} {
		change()
		c.want(201, "PUT /v1/kv/k 0", "Idempotency-Key: plain").has(plain)
		c.want(201, "PUT /v1/kv/k 2", "Idempotency-Key: i").has(first)
	}
}

func TestErasureReachesUpdatesWithIdempotencyKeys(t *testing.T) {
	admin, shop, _ := startTenants(t)
	for prefix, c := range map[string]*caller{"shop/": shop, "other/": admin} {
		keys := []string{prefix + "put", prefix + "batch", prefix + "stream"}
		for _, key := range keys {
			c.put(key, "0", "ann")
		}

		c.want(201, "PUT /v1/kv/"+keys[0]+" 1", "Idempotency-Key: put").has(`"encrypted":true`)
		c.want(201, batchOf(putOp(keys[1], "1", "")), "Idempotency-Key: batch")
		if got := c.stream("", []string{putOp(keys[2], "1", `,"idempotency_key":"stream"`)}); got != "ok" {
			t.Errorf("the stream's result is %s", got)
		}
		for _, key := range keys {
			c.wantValue(key, "1", "ann")
		}

		c.want(201, "PUT /v1/kv/"+prefix+"plain 1", "Idempotency-Key: plain").lacks("encrypted")
	}

	admin.admin(200, "erase", "ann")
	for _, key := range []string{"other/put", "other/batch", "other/stream"} {
		admin.want(410, "GET /v1/kv/"+key)
	}
	admin.want(409, "PUT /v1/kv/other/put 2", "Idempotency-Key: later").has("subject_required")
	admin.want(201, "PUT /v1/kv/other/put 2", "Idempotency-Key: opted-out", optsOut)
}

func TestErasureFailsTheConditionsOfEarlierReads(t *testing.T) {
	c := startNode(t)
	c.put("u/7", "Ann", "ann")
	c.put("v/8", "Bob", "bob")
	read := func() (seq, size uint64, position string) {
		got := decode[struct {
			Entries  []struct{ Seq uint64 }
			AsOf     uint64 `json:"as_of_seq"`
			Position string
		}](c, c.want(200, `POST /v1/get {"keys":["u/7"]}`).body)
		return got.Entries[0].Seq, got.AsOf + 1, "X-Scribe-If-Position: " + got.Position
	}
	seq, before, old := read()
	check := func(what string, since uint64) string {
		return fmt.Sprintf(`{"op":"check",%s,"if_unchanged_since":%d}`, what, since)
	}
	matches, copied := fmt.Sprintf(`,"if_match":%d`, seq), putOp("copy", "Ann", "")
	done := batchOf(`{"op":"check","key":"u/7"`+matches+`}`, putOp("done", "", ""))
	first := c.want(201, done, "Idempotency-Key: done").body
	c.admin(200, "hold", "bob")
	c.admin(200, "erase", "ann")
	c.want(201, done, "Idempotency-Key: done").has(first)

	_, after, current := read()
	for _, request := range []string{
		batchOf(putOp("u/7", "Ann", `,"subject":"ann"`+matches)),
		batchOf(`{"op":"delete","key":"u/7"`+matches+`}`, copied),
		batchOf(`{"op":"check","key":"u/7"`+matches+`}`, copied),
		batchOf(`{"op":"check","key":"u/7"` + matches + `}`),
		batchOf(check(`"key":"u/7"`, before), copied),
		batchOf(check(`"prefix":"u/"`, before), copied),
		batchOf(check(`"prefix":""`, after-1), check(`"prefix":"u/"`, before)),
	} {
		c.want(409, request).has("value_erased").hasHeader("X-Scribe-Seq", fmt.Sprint(seq))
		c.want(409, request, old).has("value_erased")
	}
	c.want(409, batchOf(`{"op":"delete","key":"u/7"`+matches+`}`), old)
	c.want(404, "GET /v1/kv/copy")
	c.want(200, batchOf(check(`"prefix":"v/"`, before), check(`"prefix":"u/"`, after), check(`"key":"u/7"`, after)))
	c.want(201, batchOf(putOp("u/7", "new", `,"subject":"ann"`+matches)), current)

	c.admin(200, "erase", "ann")
	seq, _, _ = read()
	c.want(200, "DELETE /v1/kv/u/7", fmt.Sprintf(`If-Match: "%d"`, seq))
}

func TestVerifyingClientInheritsSubjects(t *testing.T) {
	n, ctx := startNode(t), t.Context()
	o := client.Options{Verifiers: n.verifiers()}
	c := n.connect(o, nil)
	n.want(201, "PUT /v1/kv/k old")
	id := n.put("k", "0", "ann")
	n.put("l", "0", "ann")
	for _, prove := range []bool{false, true} {
		if r, err := c.Put(ctx, "k", []byte("1"), client.PutOptions{Prove: prove}); err != nil || !r.Encrypted {
			t.Fatalf("got %+v, %v", r, err)
		}
	}
	ops := []client.BatchOp{{Op: client.OpPut, Key: "k", Value: []byte("2")}, {Op: client.OpPut, Key: "m"}, {Op: client.OpPut, Key: "l"}}
	_, err := c.BatchProven(ctx, ops, "")
	testkit.NoError(t, err)
	w := c.NewWriter(nil)
	for _, op := range ops {
		testkit.NoError(t, w.Write(ctx, op))
	}
	testkit.NoError(t, w.Flush(ctx))
	n.wantValue("k", "2", "ann")
	_, err = c.Put(ctx, "l", []byte("out"), client.PutOptions{NoSubject: true, Prove: true})
	testkit.NoError(t, err)

	// The erasure makes the transaction run again, and that attempt can replace the erased value.
	var seen []bool
	testkit.NoError(t, c.Transact(ctx, func(tx *client.Tx) error {
		_, err := tx.Get("k")
		if seen = append(seen, client.IsCode(err, client.CodeErased)); len(seen) == 1 {
			n.admin(200, "erase", "ann")
			return tx.Put("copy", nil)
		}
		return tx.PutWith("k", []byte("gone"), client.TxPutOptions{NoSubject: true})
	}))
	if fmt.Sprint(seen) != "[false true]" {
		t.Errorf("the attempts saw an erased value: %v", seen)
	}
	n.want(404, "GET /v1/kv/copy")
	if got, err := describeList(c.PlaintextVersions(ctx, id), 0); err != nil || got != "k=(,false,false) k=(,false,false) l=(,false,false)" {
		t.Errorf("got %s, %v", got, err)
	}

	// An inherited subject does not excuse another value.
	n.put("k", "0", "bob")
	_, err = n.connect(o, swapsValue{n.http.Transport}).Put(ctx, "k", []byte("1"), client.PutOptions{})
	if !client.Refused(err) {
		t.Errorf("got %v", err)
	}
}

// swapsValue replaces the value of a put with another of one byte.
type swapsValue struct{ http.RoundTripper }

func (s swapsValue) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Method == http.MethodPut {
		swapped, err := http.NewRequestWithContext(r.Context(), r.Method, r.URL.String(), strings.NewReader("x"))
		if err != nil {
			return nil, err
		}
		swapped.Header, r = r.Header, swapped
	}
	return s.RoundTripper.RoundTrip(r)
}

func TestInheritedKeyIsNotUsedAfterTheStoreIsFoundWiped(t *testing.T) {
	c := startNode(t)
	c.put("profile", "old", "ann")
	for _, name := range c.objects("") {
		testkit.NoError(t, c.store.Delete(t.Context(), name))
	}
	// Creating a key makes the node notice the loss. Its cache has the only copy of Ann's key.
	c.want(503, "PUT /v1/erasable/other v", of("bob"))
	c.want(503, "PUT /v1/kv/profile new").has("it is empty")
}
