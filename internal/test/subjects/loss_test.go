package subjects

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
)

// loseKeyOf deletes the keys of the subject with the given id.
func (c *caller) loseKeyOf(id string) { c.loseObjects("subjects/" + id[:1] + "/" + id[1:3] + "/" + id) }

// wantListsFlag checks that every list has the value of u/2, and flags that of u/1.
func wantListsFlag(t *testing.T, c *client.Client, isLost bool) {
	t.Helper()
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
	code := map[bool]client.Code{false: client.CodeSubjectKeyMissing, true: client.CodeSubjectKeyLost}[isLost]
	if _, err := c.Get(ctx, "u/1", client.GetOptions{}); !client.IsCode(err, code) || client.Refused(err) {
		t.Errorf("get: %v", err)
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
	n.want(404, `POST /v1/admin/subjects/erase {"subject":"ann"}`)
	plain := n.connect(client.Options{}, nil)
	clients := []*client.Client{plain, n.connect(client.Options{Verifiers: n.verifiers()}, nil),
		n.connect(client.Options{Verifiers: n.verifiers(), InclusionOnly: true}, nil)}
	for _, c := range clients {
		wantListsFlag(t, c, false)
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
	n.want(200, "GET /v1/admin/subjects").has(`{"subjects":[]}`)
	n.wantList("GET /v1/range?prefix=u/&where=a:1", "")
	for _, c := range clients {
		wantListsFlag(t, c, true)
	}
	if count, err := bulk.ExportFile(ctx, plain, file, export); count != 1 || err != nil {
		t.Errorf("exported %d values, %v", count, err)
	}
	n.admin(200, "erase", "ann")
	n.want(410, "GET /v1/kv/u/1")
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
	wantListsFlag(t, n.connect(client.Options{Verifiers: n.verifiers()}, nil), true)
	n.want(200, "POST /v1/admin/scrub").has(`"findings":[]`)
	n.want(200, "GET /v1/admin/keystore/backup").has(`{"objects":2}`)
	n.admin(200, "erase", "ann")
	n.want(500, "GET /v1/kv/u/1").has("subject_key_lost")
	n.want(200, `POST /v1/admin/subjects/erase {"subject_id":"`+ann+`"}`)
	n.wantList("GET /v1/range?prefix=u/", "u/1! u/2!")
}
