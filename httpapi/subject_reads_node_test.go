package httpapi_test

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

func TestGet(t *testing.T) {
	c := startNode(t)
	c.want(201, "PUT /v1/kv/k <p>hello</p>", of("ann"), "Content-Type: text/html")
	sum := sha256.Sum256([]byte("<p>hello</p>"))
	got := c.wantValue("k", "<p>hello</p>", "ann").hasHeader("Content-Type", "text/html").hasHeader("Cache-Control", "no-store").
		hasHeader("Content-Security-Policy", "sandbox").hasHeader("Repr-Digest", "sha-256=:"+base64.StdEncoding.EncodeToString(sum[:])+":")
	c.want(200, "HEAD /v1/kv/k").hasHeader("Content-Length", "12").hasHeader("X-Scribe-Salt", got.Get("X-Scribe-Salt"))
	c.want(206, "GET /v1/kv/k", "Range: bytes=3-7").has("hello").lacks("p")
	c.want(304, "GET /v1/kv/k", "If-None-Match: "+got.Get("ETag")).hasHeader("Cache-Control", "no-store")
	c.wantValue("k?consistency=stale", got.body, "ann")
	c.wantValue("first", "", "").hasHeader("Cache-Control", "no-cache")

	stored := c.want(200, "GET /v1/kv/k?stored=1").lacks("hello").hasHeader("X-Scribe-Salt", "")
	envelope, _ := erasure.ParseEnvelope(stored.Get("Content-Type"))
	salt, err := base64.StdEncoding.DecodeString(got.Get("X-Scribe-Salt"))
	if testkit.NoError(t, err); !envelope.Matches((*erasure.Salt)(salt), "ann", []byte(got.body)) {
		t.Error("the salt does not open the commitment")
	}
	c.want(200, "GET /verify/k").has(fmt.Sprintf("%x", sha256.Sum256([]byte(stored.body))))
	c.want(200, "GET /v1/proof/latest/k?value=1").has(base64.StdEncoding.EncodeToString([]byte(got.body)), got.Get("X-Scribe-Salt"))
	if e := c.list("GET /v1/entries?stored=1&prefix=k")[0]; e.value() != stored.body || e.ContentType != envelope.Encode() || e.SubjectID != "" {
		t.Errorf("the stored entry is %+v", e)
	}
	c.admin(200, "erase", "ann")
	c.wantValue("k?stored=1", stored.body, "")
	c.want(410, "HEAD /v1/kv/k").hasHeader("X-Scribe-Subject", "").hasHeader("X-Scribe-Salt", "")
	c.want(200, "GET /v1/proof/latest/k?value=1").has(`"erased":true`, `"found":true`).lacks(`"data"`, `"salt"`)
}

func TestListsInEveryTier(t *testing.T) {
	c := startNode(t)
	ann := c.put("u/1", `{"n":1}`, "ann")
	c.put("u/2", `{"n":2}`, "ben")
	c.want(201, `PUT /v1/kv/u/3 {"n":3}`)
	c.put("u/4", `{"n":4}`, "cid")
	c.admin(200, "erase", "cid")
	const all = `u/1={"n":1}@ann u/2={"n":2}@ben u/3={"n":3} u/4!`
	for _, move := range []string{"scrub", "seal", "tier?evict=1"} {
		c.want(200, "POST /v1/admin/"+move)
		c.node.Subjects().ForgetAll()
		for _, list := range []string{"GET /v1/range?prefix=u/", "GET /v1/entries?prefix=u/"} {
			c.wantList(list, all)
			c.wantList(list+"&json=1&limit=1&consistency=stale", all)
			c.wantList(list+"&keys_only=1", "u/1@ u/2@ u/3 u/4!")
			c.wantList(list+"&where=n:2", `u/2={"n":2}@ben`)
			c.wantList(list+"&keys_only=1&filter=not%20n==1", "u/2@ u/3")
			c.wantList(list+"&subject_id="+ann, `u/1={"n":1}@ann`)
			c.want(200, list, acceptsLines).has(`"subject":"ben"`, `"erased":true`).lacks(erasure.EnvelopePrefix)
		}
		c.wantList(`POST /v1/get {"keys":["u/1","u/2","u/3","u/4"]}`, all)
		c.wantList("GET /v1/history/u/1?", "u/1@")
		c.wantValue("u/2", `{"n":2}`, "ben")
		c.want(410, "GET /v1/kv/u/4")
	}
	c.want(200, "GET /v1/admin/tier").lacks(`"cold_segments":0`)
	c.wantList("GET /v1/range?start=u/4", "u/4!") // no status follows
	for _, query := range []string{"subject=ann", "subject_id=ann", "subject_id=", "stored=1&where=n:1"} {
		c.want(400, "GET /v1/entries?"+query)
	}
}

func TestLargeValues(t *testing.T) {
	c := startNode(t, func(_ *node.Options, o *httpapi.Options) { o.MaxInflightBytes = 2 << 20 })
	value := `"` + strings.Repeat("0123456789", 120_000) + `"`
	c.put("big", value, "ann")
	for _, move := range []string{"scrub", "seal"} {
		c.want(200, "POST /v1/admin/"+move)
		c.wantValue("big", value, "ann")
		c.want(206, "GET /v1/kv/big", "Range: bytes=-4").has(`789"`)
		for _, list := range []string{"GET /v1/range?prefix=b", "GET /v1/history/big?json=1", `POST /v1/get {"keys":["big"]}`} {
			c.wantList(list, "big="+value+"@ann")
		}
		c.lines("/v1/watch?from=0&prefix=b")().has(value[1:1000], `"subject":"ann"`)
		c.want(200, "GET /v1/proof/latest/big?value=1").has("subject_id").lacks(`"data"`, `"salt"`)
	}
	c.admin(200, "erase", "ann")
	c.want(410, "GET /v1/kv/big", "Range: bytes=0-9")
	c.wantList("GET /v1/range?prefix=b", "big!")
	c.want(200, "GET /v1/range?prefix=b").has(fmt.Sprint(`"size":`, len(value)))
}

func TestWatches(t *testing.T) {
	c := startNode(t)
	ann := c.put("u/1", `{"n":1}`, "ann")
	all, filtered := c.lines("/v1/watch?from=0&prefix=u/"), c.lines("/v1/watch?from=0&where=n:2")
	batches, stored := c.lines("/v1/watch?whole_batches=1&subject_id="+ann), c.lines("/v1/watch?from=0&prefix=u/&stored=1")
	all().has(`"key":"u/1","value":"{\"n\":1}"`, `"subject":"ann"`)
	stored().has(erasure.EnvelopePrefix).lacks("subject")
	c.want(201, `POST /v1/batch {"ops":[{"op":"put","key":"u/2","json":{"n":2},"subject":"ben"},{"op":"put","key":"u/3","value":"three"}]}`, of("ann"))
	all().has("u/2", `"subject":"ben"`, `"content_type":"application/json"`)
	all().has("three")
	filtered().has("u/2", `"subject":"ben"`)
	batches().has(`{"entries":[`, "three").lacks(`"u/2`)

	c.admin(200, "erase", "ann")
	c.put("u/4", "four", "ann")
	all().has("four")
	c.lines("/v1/watch?from=0&prefix=u/")().has("u/1", `"erased":true`).lacks(`"value"`, `"subject"`, `"salt`)
	c.isStoreDown.Store(true)
	c.node.Subjects().ForgetAll()
	c.lines("/v1/watch?from=0&prefix=u/4")().has("key_store_unavailable", `"resume"`).lacks("value")
}

func TestIndexesOmitEncryptedValues(t *testing.T) {
	c := startNode(t)
	c.want(201, `POST /v1/admin/indexes {"name":"city","prefix":"u/","fields":[{"path":"city"}]}`)
	for !strings.Contains(c.want(200, "GET /v1/index").body, `"ready"`) {
	}
	c.want(201, `PUT /v1/kv/u/1 {"city":"Oslo"}`)
	c.want(201, `PUT /v1/kv/u/2 {"city":"Oslo"}`)
	c.put("u/2", `{"city":"Oslo"}`, "ann")
	c.put("u/3", `{"city":"Secretville"}`, "ann")
	c.wantList("GET /v1/index/city?keys_only=1", "u/1")
	c.wantList("GET /v1/range?prefix=u/&keys_only=1&where=city:Oslo", "u/1 u/2@")
	c.want(200, "GET /v1/entries?stored=1").lacks("Secretville")
}

func TestKeyStoreFaultsAreNotErasure(t *testing.T) {
	c := startNode(t)
	c.put("u/1", "one", "ann")
	c.put("u/2", "two", "ben")
	c.admin(200, "erase", "ben")
	wantReadsFail := func(status int, code string) {
		for _, read := range []string{"GET /v1/kv/u/1", "GET /v1/range", "GET /v1/entries?keys_only=1&where=a:1", "GET /v1/history/u/1?values=1",
			`POST /v1/get {"keys":["u/1"]}`, "GET /v1/proof/latest/u/1?value=1"} {
			c.want(status, read).has(`"code":"` + code + `"`).lacks("ann\"")
		}
		c.wantList("GET /v1/range?prefix=u/&keys_only=1", "u/1@ u/2!")
		c.want(410, "GET /v1/kv/u/2")
		c.want(200, "GET /v1/entries?stored=1")
	}
	c.node.Subjects().ForgetAll()
	c.isStoreDown.Store(true)
	wantReadsFail(503, "key_store_unavailable")
	c.want(503, "PUT /v1/kv/u/3 three", of("cid")).has("key_store_unavailable").hasHeader("Retry-After", "1")
	c.isStoreDown.Store(false)
	c.wantValue("u/1", "one", "ann")

	c.node.Subjects().ForgetAll()
	for _, name := range c.objects("subjects/") {
		if !strings.HasSuffix(name, "-erased") {
			testkit.NoError(t, c.store.Delete(t.Context(), name))
			_, err := c.store.Put(t.Context(), name, objstore.BytesBody([]byte("garbage")), objstore.PutOptions{})
			testkit.NoError(t, err)
		}
	}
	wantEntryFails := func(code string) {
		c.want(500, "GET /v1/kv/u/1").has(`"code":"` + code + `"`).lacks("ann\"")
		for _, list := range []string{"GET /v1/range?prefix=u/", "GET /v1/entries?prefix=u/&keys_only=1&where=a:1",
			"GET /v1/history/u/1?values=1", `POST /v1/get {"keys":["u/1"]}`} {
			c.want(200, list).has(`"subject":false,"key_missing":true,"size":3`).lacks(`"value`, "lost", "ann\"")
		}
		c.want(200, "GET /v1/proof/latest/u/1?value=1").lacks(`"data"`, "erased", "key_missing")
		c.want(410, "GET /v1/kv/u/2")
	}
	wantEntryFails("corrupt")
	c.loseObjects("subjects/")
	wantEntryFails("subject_key_missing")
}

// TestListsReadKeysAhead checks that a list reads the keys of later entries before it needs them, and
// each key once.
func TestListsReadKeysAhead(t *testing.T) {
	c := startNode(t)
	const subjects = 100
	var ops, keys []string
	for i := range subjects {
		ops = append(ops, fmt.Sprintf(`{"op":"put","key":"u/%02d","value":"v","subject":"%[1]d"}`, i))
		keys = append(keys, fmt.Sprintf(`"u/%02d"`, i))
	}
	c.want(201, `POST /v1/batch {"ops":[`+strings.Join(ops, ",")+`]}`)
	countReads := func(request string, entries int) int64 {
		c.node.Subjects().ForgetAll()
		before := c.store.Count(objstore.OpGet)
		if got := strings.Count(c.want(200, request).body, `"value":"v"`); got != entries {
			t.Errorf("%.40s: got %d values, want %d", request, got, entries)
		}
		return c.store.Count(objstore.OpGet) - before
	}
	for _, list := range []string{"GET /v1/range?prefix=u/", "GET /v1/range?prefix=u/&reverse=1", "GET /v1/entries?prefix=u/"} {
		if n := countReads(list+"&limit=2", 2); n < 10 || n > subjects/2 {
			t.Errorf("%s: a short page read %d keys", list, n)
		}
	}
	for _, list := range []string{"GET /v1/range?prefix=u/", `POST /v1/get {"keys":[` + strings.Join(keys, ",") + `]}`} {
		if n := countReads(list, subjects); n < subjects || n > subjects+5 { // the leader's sweep may read the keyring
			t.Errorf("%.40s: read %d keys", list, n)
		}
	}
}
