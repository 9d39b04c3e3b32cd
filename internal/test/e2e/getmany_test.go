package e2e

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
)

// checkManyAccounts reads what writeAccounts wrote with GetMany.
func checkManyAccounts(t testing.TB, c *client.Client, consistency client.Consistency) {
	t.Helper()
	got, err := c.GetMany(t.Context(), []string{"a/1", "a/gone", "a/2", "a/never"}, client.GetOptions{Consistency: consistency})
	if err != nil {
		t.Errorf("GetMany with %+v: %v", consistency, err)
	} else if v := got.Values; v[0] == nil || string(v[0].Data) != "new" || v[1] != nil || v[2] == nil || string(v[2].Data) != "old" || v[3] != nil {
		t.Errorf("GetMany with %+v: %+v", consistency, v)
	}
}

func TestGetManyFromColdSegmentsAndArchives(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	n := start(t, options{env: append(noCompaction(), "SCRIBE_TIER_DIR="+dir)})
	key, large := n.verifierKey(), strings.Repeat("x", 9<<20)
	n.put("large", large)
	n.writeAccounts()
	n.seal()
	n.publish()
	n.evict()
	for _, s := range []*process{n, (&testBucket{url: "dir:" + dir}).startReader(t)} {
		plain := connectThrough(t, s, http.DefaultTransport)
		for _, c := range []*client.Client{plain, verifyingClient(t, s.url(""), key, client.Options{})} {
			checkManyAccounts(t, c, client.Consistency{})
			checkManyAccounts(t, c, client.Consistency{Stale: true})
		}
		got, err := plain.GetMany(t.Context(), []string{"a/1", "large", "a/2"}, client.GetOptions{})
		if err != nil || string(got.Values[1].Data) != large || string(got.Values[2].Data) != "old" {
			t.Errorf("values that need several responses: %v", err)
		}
		code, out, stderr := run(t, nil, "scribe", "get", "--many", "a/gone", "a/1", "--json", "--endpoint", s.url(""), "--key", key)
		if code != 0 || !strings.Contains(out, `"entries":[null,{`) || !strings.Contains(out, `"value":"new"`) {
			t.Errorf("scribe get --many: %s%s", out, stderr)
		}
	}
}

func TestVerifiedTransactionsRejectFalseReads(t *testing.T) {
	t.Parallel()
	s := start(t, options{})
	s.put("balance", "100")
	c, m := meddledClient(t, s, client.Options{})
	read := func(tx *client.Tx) error { tx.Get("balance"); return tx.Put("result", nil) }
	outdated := s.get("/checkpoint?current=1").body
	if _, err := c.Put(t.Context(), "balance", []byte("5"), client.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	for _, lie := range [][2]string{{"/checkpoint", string(outdated)}, {"/v1/kv/balance", "100"}} {
		m.answer = func(r *http.Request) *http.Response {
			if r.URL.Path != lie[0] {
				return nil
			}
			return &http.Response{StatusCode: 200, Body: io.NopCloser(strings.NewReader(lie[1])),
				Header: http.Header{"X-Scribe-Seq": {r.URL.Query().Get("seq")}, "X-Scribe-Time": {"2026-01-01T00:00:00Z"}}}
		}
		if err := c.Transact(t.Context(), read); !client.Refused(err) {
			t.Errorf("with a false response to %s: %v", lie[0], err)
		}
	}
	s.get("/v1/kv/result").wantStatus(404)
}
