package api

import (
	"math/big"
	"net/http"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

func TestStatementFromAnArchiveIsIncomplete(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	n := e2e.Start(t, e2e.Options{Env: append(e2e.NoCompaction(), "SCRIBE_TIER_DIR="+dir)})
	key := n.VerifierKey()
	n.Put("ann", "100")
	transfer := []client.BatchOp{{Op: client.OpAdd, Key: "ann", Amount: big.NewInt(-30)}, {Op: client.OpAdd, Key: "bob", Amount: big.NewInt(30)}}
	if _, err := connectThrough(t, n, http.DefaultTransport).Batch(t.Context(), transfer, ""); err != nil {
		t.Fatal(err)
	}
	n.Seal()
	n.Publish()
	n.Evict()
	for _, s := range []*e2e.Process{n, (&e2e.TestBucket{URL: "dir:" + dir}).StartReader(t)} {
		for _, c := range []*client.Client{connectThrough(t, s, http.DefaultTransport), e2e.VerifyingClient(t, s.URL(""), key, client.Options{})} {
			var lines []*client.StatementLine
			for line, err := range c.Statement(t.Context(), "ann", client.StatementOptions{}) {
				if err != nil {
					t.Fatal(err)
				}
				lines = append(lines, line)
			}
			if len(lines) != 2 {
				t.Fatalf("got %d lines", len(lines))
			}
			if l, isArchive := lines[0], s != n; l.Amount.Int64() != -30 || l.Incomplete != isArchive || (len(l.Others) == 0) != isArchive {
				t.Errorf("archive %t: %+v", isArchive, l)
			}
		}
	}
}
