package httpapi_test

import (
	"bytes"
	"errors"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/admin/bulk"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// loseKeyOf deletes the keys of the subject with the given id.
func (c *caller) loseKeyOf(id string) { c.loseObjects("subjects/" + id[:1] + "/" + id[1:3] + "/" + id) }

// wantListsFlag checks that every list has the value of u/2, and flags that of u/1, and that
// only the reads that cannot omit the value of u/1 fail, with code.
func wantListsFlag(t *testing.T, c *client.Client, code client.Code) {
	t.Helper()
	isLost := code == client.CodeSubjectKeyLost
	ctx, want := t.Context(), fmt.Sprintf("u/1::true:%t u/2:two:false:false", isLost)
	for name, list := range map[string]iter.Seq2[*client.Entry, error]{
		"range":   c.Range(ctx, client.RangeOptions{Prefix: "u/"}),
		"entries": c.Entries(ctx, client.EntriesOptions{Prefix: "u/"}),
		"watch":   c.Watch(ctx, client.WatchOptions{Prefix: "u/", From: new(uint64(0))}),
	} {
		var got []string
		for e, err := range list {
			testkit.NoError(t, err)
			if got = append(got, fmt.Sprintf("%s:%s:%t:%t", e.Key, e.Value, e.KeyMissing, e.Lost)); len(got) == 2 || e.Erased || e.HasValue == e.KeyMissing {
				break
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
	many, err := c.GetMany(ctx, []string{"u/1", "u/2"}, client.GetOptions{})
	testkit.NoError(t, err)
	if v := many.Values; !v[0].KeyMissing || v[0].Lost != isLost || v[0].Data != nil || v[0].Erased || string(v[1].Data) != "two" {
		t.Errorf("got %+v and %+v", v[0], v[1])
	}
	if _, err := c.Get(ctx, "u/1", client.GetOptions{}); !client.IsCode(err, code) || client.Refused(err) {
		t.Errorf("get: %v", err)
	}
	_, err = c.MakeEvidence(ctx, client.EvidenceOptions{Prefix: "u/"})
	if e, ok := errors.AsType[*client.Error](err); !ok || e.Code != code || !e.HasSeq || e.Seq != many.Values[0].Seq ||
		e.SubjectID != many.Values[0].SubjectID || !strings.Contains(e.Detail, fmt.Sprintf("entry %d", e.Seq)) ||
		!strings.HasSuffix(e.Detail, "request evidence without values") {
		t.Errorf("evidence: %v", err)
	}
	for _, o := range []client.EvidenceOptions{{Prefix: "u/", NoValues: true}, {Prefix: "u/2", PartialPrefix: true}} {
		if f, err := c.MakeEvidence(ctx, o); err != nil || f.Records[0].Erased {
			t.Errorf("evidence with %+v: %+v, %v", o, f, err)
		}
	}
}

func TestMissingKeyFailsOnlyItsEntry(t *testing.T) {
	n, ctx := startNode(t), t.Context()
	ann := n.put("u/1", "one", "ann")
	n.put("u/2", "two", "ben")
	n.want(200, "POST /v1/admin/seal")
	n.loseKeyOf(ann)
	n.want(200, "POST /v1/admin/scrub").has("missing from the key store", ann)
	n.want(200, "GET /health").has(`"degraded"`, `"subject_keys_missing"`)
	n.want(200, "POST /v1/admin/keystore/sweep").has(`"missing":1`)
	n.admin(200, "describe", "ann").has(ann, `"erased_through":0`, `"live_keys":0`)
	plain := n.connect(client.Options{}, nil)
	clients := []*client.Client{plain, n.connect(client.Options{Verifiers: n.verifiers()}, nil),
		n.connect(client.Options{Verifiers: n.verifiers(), InclusionOnly: true}, nil)}
	for _, c := range clients {
		wantListsFlag(t, c, client.CodeSubjectKeyMissing)
	}
	file, export := filepath.Join(t.TempDir(), "all.ndjson"), bulk.ExportOptions{Range: client.RangeOptions{Prefix: "u/"}}
	testkit.NoError(t, os.WriteFile(file, []byte("earlier"), 0o600))
	_, err := bulk.ExportFile(ctx, plain, file, export)
	kept, _ := os.ReadFile(file)
	written, _ := os.ReadFile(file + ".incomplete")
	if !errors.As(err, new(*bulk.MissingKeysError)) || string(kept) != "earlier" || !bytes.Contains(written, []byte("two")) {
		t.Errorf("export: %v, with %q and %q", err, kept, written)
	}

	n.want(400, "POST /v1/admin/keystore/loss?dryrun=1")
	n.want(200, "POST /v1/admin/keystore/loss?dry_run=1").has(`{"keys":1,"whole_store":false}`)
	n.want(200, "POST /v1/admin/keystore/loss?whole_store=1").has(`{"keys":1,"whole_store":false}`)
	n.want(200, "GET /health").has(`"status":"ok"`)
	n.want(200, "POST /v1/admin/scrub").has(`"findings":[]`)
	n.want(200, "GET /v1/admin/subjects").has(`"subjects":[]}`)
	n.wantList("GET /v1/range?prefix=u/&where=a:1", "")
	for _, c := range clients {
		wantListsFlag(t, c, client.CodeSubjectKeyLost)
	}
	if count, err := bulk.ExportFile(ctx, plain, file, export); count != 1 || err != nil {
		t.Errorf("exported %d values, %v", count, err)
	}
	n.admin(200, "erase", "ann")
	n.want(410, "GET /v1/kv/u/1")
}

func TestCorruptKeyFailsOnlyItsEntry(t *testing.T) {
	n, ctx := startNode(t), t.Context()
	n.put("u/1", "one", "ann")
	names := n.objects("subjects/")
	n.loseObjects("subjects/")
	_, err := n.store.Put(ctx, names[0], objstore.BytesBody([]byte("garbage")), objstore.PutOptions{})
	testkit.NoError(t, err)
	n.put("u/2", "two", "ben")
	for _, o := range []client.Options{{}, {Verifiers: n.verifiers()}, {Verifiers: n.verifiers(), InclusionOnly: true}} {
		wantListsFlag(t, n.connect(o, nil), client.CodeCorrupt)
	}
}

// TestClientVerifiesEntryWithMissingKey checks that the claim of a missing key excuses only the
// value of an encrypted entry.
func TestClientVerifiesEntryWithMissingKey(t *testing.T) {
	n := startNode(t)
	ann := n.put("u/1", "one", "ann")
	n.want(201, "PUT /v1/kv/plain secret")
	n.loseKeyOf(ann)
	for _, edit := range []struct{ name, key, pattern, with string }{
		{"size", "u/1", `"key_missing":true,"size":3`, `"key_missing":true,"size":4`},
		{"subject id", "u/1", `"subject_id":"` + ann, `"subject_id":"` + strings.Repeat("0", len(ann))},
		{"also erased", "u/1", `"key_missing":true`, `$0,"erased":true`},
		{"erased instead", "u/1", `"subject":false,"key_missing":true`, `"erased":true`},
		{"plain value", "plain", `"value":"secret"`, `"subject_id":"` + ann + `","subject":false,"key_missing":true`},
	} {
		via := liar{node: n, response: func(_ string, m *message) { m.replace(edit.pattern, edit.with) }}
		for _, list := range []string{"Range", "History", "Entries"} {
			c := n.connect(client.Options{Verifiers: n.verifiers()}, via)
			if err := readsOf(t.Context(), edit.key)[list](c); err == nil {
				t.Errorf("%s: %s accepted the entry", edit.name, list)
			}
		}
	}
}

func TestLedgerContinuesWithoutItsMasterKey(t *testing.T) {
	n := startNode(t, func(o *node.Options, _ *httpapi.Options) { o.KeyStore.IsPrivate = true })
	ann := n.put("u/1", "one", "ann")
	n.loadMasterKeys(t, "E")
	n.want(503, "POST /v1/admin/keystore/loss").has("master key")
	n.want(200, "POST /v1/admin/keystore/loss?whole_store=1").has(`{"keys":1,"whole_store":true}`)
	if n.put("u/2", "two", "ann") == ann {
		t.Error("the subject has kept its id")
	}
	wantListsFlag(t, n.connect(client.Options{Verifiers: n.verifiers()}, nil), client.CodeSubjectKeyLost)
	n.want(200, "POST /v1/admin/scrub").has(`"findings":[]`)
	n.want(200, "GET /v1/admin/keystore/backup").has(`{"objects":2}`)
	n.admin(200, "erase", "ann")
	n.want(500, "GET /v1/kv/u/1").has("subject_key_lost")
	n.want(200, `POST /v1/admin/subjects/erase {"subject_id":"`+ann+`"}`)
	n.wantList("GET /v1/range?prefix=u/", "u/1! u/2!")
}

func TestPersonWithAMissingKeyCanBeHeldAndErased(t *testing.T) {
	admin, shop, _ := startTenants(t)
	ids := make(map[string]string)
	for _, name := range []string{"ann", "bob", "eve"} {
		ids[name] = shop.put("shop/"+name, "v", name)
	}
	testkit.NoError(t, admin.node.Subjects().UpdateIndex(t.Context()))
	admin.loseObjects("subjects/")

	shop.admin(404, "erase", "nobody")
	for name, id := range ids {
		shop.admin(200, "hold", name)
		shop.admin(409, "erase", name)
		shop.admin(200, "release", name)
		// Only the key shows the name, which may be under a hold of its own.
		admin.adminByID(500, "erase", id).has("subject_key_missing")
		shop.admin(200, "erase", name)
		shop.want(410, "GET /v1/kv/shop/"+name)
		admin.adminByID(200, "erase", id)
	}
}

func TestQueryListsManyEntriesWithAMissingKey(t *testing.T) {
	admin, clients := startSearch(t)
	var id string
	for i := range 20 {
		id = admin.put(fmt.Sprint("t/ann/", i), `{"customer":7}`, "ann")
	}
	admin.loseKeyOf(id)
	for mode, c := range clients {
		missing := 0
		for e, err := range c.Query(t.Context(), "i", client.QueryOptions{Eq: []string{"7"}, PageSize: 10}) {
			testkit.NoError(t, err)
			if e.KeyMissing {
				missing++
			}
		}
		if missing != 20 {
			t.Errorf("mode %d: %d results lack their key", mode, missing)
		}
	}
}
