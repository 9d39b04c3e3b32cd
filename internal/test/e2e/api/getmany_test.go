package api

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

func TestGetManyFromColdSegmentsAndArchives(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	n := e2e.Start(t, e2e.Options{Env: append(e2e.NoCompaction(), "SCRIBE_TIER_DIR="+dir)})
	key, large := n.VerifierKey(), strings.Repeat("x", 9<<20)
	n.Put("large", large)
	n.WriteAccounts()
	n.Seal()
	n.Publish()
	n.Evict()
	for _, s := range []*e2e.Process{n, (&e2e.TestBucket{URL: "dir:" + dir}).StartReader(t)} {
		plain := connectThrough(t, s, http.DefaultTransport)
		for _, c := range []*client.Client{plain, e2e.VerifyingClient(t, s.URL(""), key, client.Options{})} {
			e2e.CheckManyAccounts(t, c, client.Consistency{})
			e2e.CheckManyAccounts(t, c, client.Consistency{Stale: true})
		}
		got, err := plain.GetMany(t.Context(), []string{"a/1", "large", "a/2"}, client.GetOptions{})
		if err != nil || string(got.Values[1].Data) != large || string(got.Values[2].Data) != "old" {
			t.Errorf("values that need several responses: %v", err)
		}
		code, out, stderr := e2e.Run(t, nil, "scribe", "get", "--many", "a/gone", "a/1", "--json", "--endpoint", s.URL(""), "--verifier-key", key)
		if code != 0 || !strings.Contains(out, `"entries":[null,{`) || !strings.Contains(out, `"value":"new"`) {
			t.Errorf("scribe get --many: %s%s", out, stderr)
		}
	}
}

func TestVerifiedTransactionsRejectFalseReads(t *testing.T) {
	t.Parallel()
	s := e2e.Start(t, e2e.Options{})
	s.Put("balance", "100")
	c, m := e2e.MeddledClient(t, s, client.Options{UnprovenWrites: true}) // Only its receipt shows the put.
	read := func(tx *client.Tx) error { tx.Get("balance"); return tx.Put("result", nil) }
	outdated := s.Get("/checkpoint?current=1").Body
	if _, err := c.Put(t.Context(), "balance", []byte("5"), client.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	for _, lie := range [][2]string{{"/checkpoint", string(outdated)}, {"/v1/kv/balance", "100"}} {
		m.Answer = func(r *http.Request) *http.Response {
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
	s.Get("/v1/kv/result").WantStatus(404)
}
