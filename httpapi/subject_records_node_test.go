package httpapi_test

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// recordsOf describes a subject's records, followed by the error if there is one.
func recordsOf(t *testing.T, c *client.Client, s client.Subject) (text string) {
	for e, err := range c.SubjectRecords(t.Context(), s, client.SubjectRecordsOptions{}) {
		if err != nil {
			return text + err.Error()
		}
		if len(c.Verifiers()) > 0 && e.Proven.Guarantee != client.Included {
			t.Errorf("entry %d is not proven", e.Seq)
		}
		text += fmt.Sprintf("%s=%s ", e.Key, e.Value)
	}
	return text
}

func TestSubjectRecords(t *testing.T) {
	admin := startNode(t).as("root", "admin", "")
	admin.put("shop/early", "e", "ann") // before there is a tenant
	admin.put("elsewhere", "x", "ann")
	shop, clinic := admin.as("shop", "writer", `,"tenant":"shop"`), admin.as("clinic", "writer", `,"tenant":"clinic"`)
	shop.put("shop/1", "a", "ann")
	foreign := clinic.put("clinic/1", "c", "ann")
	admin.want(200, "POST /v1/admin/seal")
	shop.put("shop/2", "other", "bob")
	shop.put("shop/1", "b", "ann")
	shop.put("shop/x/1", "n", "ann")
	reader, narrow := admin.as("r", "reader", `,"tenant":"shop"`), admin.as("n", "reader", `,"tenant":"shop","prefixes":["shop/x/"]`)

	const all = "shop/early=e shop/1=a shop/1=b shop/x/1=n "
	for _, verifiers := range [][]string{nil, admin.verifiers()} {
		for _, c := range []struct {
			caller  *caller
			subject client.Subject
			want    string
		}{
			{admin, client.Subject{Name: "ann", Tenant: "shop"}, all},
			{admin, client.Subject{ID: foreign}, "clinic/1=c "},
			{shop, client.Subject{Name: "ann"}, all},
			{reader, client.Subject{Name: "ann"}, all},
			{narrow, client.Subject{Name: "ann"}, "shop/x/1=n "},
			{shop, client.Subject{ID: foreign}, ""},
			{shop, client.Subject{Name: "nobody"}, ""},
		} {
			if got := recordsOf(t, c.caller.connect(client.Options{Key: c.caller.secret, Verifiers: verifiers}, nil), c.subject); got != c.want {
				t.Errorf("%+v: got %q, want %q", c.subject, got, c.want)
			}
		}
	}
	const records = "POST /v1/subjects/records"
	shop.want(403, records+` {"subject":"ann","tenant":"clinic"}`)
	admin.as("plain", "reader", "").want(403, records+` {"subject":"ann"}`)
	admin.want(409, records+` {"subject":"ann"}`).has("clinic, shop")
	first := decode[struct{ Next string }](shop, shop.want(200, records+`?limit=2 {"subject":"ann"}`).lacks(`"b"`).body)
	shop.want(200, records+"?cursor="+first.Next+` {"subject":"ann"}`).has(`"b"`, `"n"`).lacks(`"a"`, `"next`)

	admin.adminByID(200, "erase", foreign)
	verifying := clinic.connect(client.Options{Key: clinic.secret, Verifiers: admin.verifiers()}, nil)
	if got := recordsOf(t, verifying, client.Subject{Name: "ann"}); got != "clinic/1= " {
		t.Errorf("after the erasure: %q", got)
	}
}

// A renamingTransport asks for the records of bob instead of those of ann.
type renamingTransport struct{ http.RoundTripper }

func (r renamingTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.URL.Path == "/v1/subjects/records" {
		body, _ := io.ReadAll(req.Body)
		req.Body = io.NopCloser(bytes.NewReader(bytes.ReplaceAll(body, []byte("ann"), []byte("bob"))))
	}
	return r.RoundTripper.RoundTrip(req)
}

func TestRecordsOfAnotherSubjectAreRejected(t *testing.T) {
	c := startNode(t)
	c.put("b", "v", "bob")
	verifying := c.connect(client.Options{Verifiers: c.verifiers()}, renamingTransport{c.http.Transport})
	if got := recordsOf(t, verifying, client.Subject{Name: "ann"}); !strings.Contains(got, "not a value of this subject") {
		t.Errorf("got %q", got)
	}
}

func TestSearchReadsOnlyTheSubjectsBlocks(t *testing.T) {
	var read atomic.Int64
	admin := startNode(t, func(o *node.Options, _ *httpapi.Options) {
		cold := objstore.NewMem(objstore.MemOptions{Faults: func(r objstore.Request) (f objstore.Fault) {
			if r.Op == objstore.OpGet {
				read.Add(max(r.Len, 0))
			}
			return f
		}})
		o.Tier.Store, o.Tier.Ranges, o.Ledger.BlockCacheBytes = cold, objstore.NewRanges(cold, objstore.RangesOptions{}), -1
	}).as("root", "admin", "")
	shop := admin.as("shop", "writer", `,"tenant":"shop"`)
	c := shop.connect(client.Options{Key: shop.secret}, nil)
	shop.want(201, "PUT /v1/kv/shop/ann plain")
	id := shop.put("shop/ann", "v", "ann")
	for first := 0; first < 8000; first += 1000 { // about 9 MB, because ciphertext does not compress
		ops := make([]client.BatchOp, 1000)
		for i := range ops {
			ops[i] = client.BatchOp{Op: client.OpPut, Key: "shop/" + orderKey(first+i), Value: make([]byte, 1000), Subject: "bob"}
		}
		_, err := c.Batch(t.Context(), ops, "")
		testkit.NoError(t, err)
	}
	// This indexes the entries' keys. The periodic search for missing keys would otherwise read the whole object.
	admin.want(200, "POST /v1/admin/keystore/sweep")
	admin.want(200, "POST /v1/admin/seal")
	admin.want(200, "POST /v1/admin/tier?evict=1")

	read.Store(0)
	verifying, found := shop.connect(client.Options{Key: shop.secret, Verifiers: admin.verifiers()}, nil), 0
	for _, err := range verifying.SearchPlaintext(t.Context(), id, func(from uint64) { t.Errorf("skipped up to %d", from) }) {
		testkit.NoError(t, err)
		found++
	}
	admin.want(200, "GET /v1/entries?subject_id="+id).has("shop/ann")
	if got := recordsOf(t, verifying, client.Subject{Name: "ann"}); found != 1 || got != "shop/ann=v " || read.Load() == 0 || read.Load() > 1<<20 {
		t.Errorf("found %d plaintext versions and the records %q, and read %d bytes of segments", found, got, read.Load())
	}
}

func TestSkippedSegmentsAreReported(t *testing.T) {
	var segments olderSegments
	c := startNode(t, segments.apply)
	var id string
	for _, key := range []string{"old", "new"} {
		segments.hasEnded.Store(key == "new")
		c.want(201, "PUT /v1/kv/"+key+" plain")
		id = c.put(key, "v", "ann")
		if key == "old" {
			c.want(201, "PUT /v1/kv/both plain")
		}
		c.put("both", "v", "ann")
		c.want(200, "POST /v1/admin/seal")
	}
	var from uint64
	for want, skipped := range map[string]func(uint64){"old both new ": nil, "new both ": func(seq uint64) { from = seq }} {
		got := ""
		for e, err := range c.connect(client.Options{}, nil).SearchPlaintext(t.Context(), id, skipped) {
			testkit.NoError(t, err)
			got += e.Key + " "
		}
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	if from == 0 {
		t.Error("the skipped segment was not reported")
	}
}
