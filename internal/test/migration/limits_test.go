package migration

import (
	"log/slog"
	"net/http/httptest"
	"os"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/admin/migrate"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/server/wiring"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/vfs"
)

// startNode returns the client of a node that accepts batches of at most maxOps operations.
func startNode(t *testing.T, maxOps int) *client.Client {
	c, err := config.Load(nil, nil, os.ReadFile)
	testkit.NoError(t, err)
	c.Node.DataDir, c.Storage.WALFileBytes, c.Limits.MaxBatchOps = "data", 128<<10, maxOps
	opts, api := wiring.NodeOptions(vfs.NewMem(), c), wiring.APIOptions(c)
	opts.NodeID, opts.RaftAddr, opts.HTTPAddr, opts.Logger = 1, "", "", slog.New(slog.DiscardHandler)
	n, err := node.Open(opts)
	testkit.NoError(t, err)
	t.Cleanup(func() { testkit.NoError(t, n.Close()) })
	api.Backend, api.Logger = httpapi.Always(wiring.NewBackend(n)), opts.Logger
	server := httptest.NewServer(httpapi.New(api))
	t.Cleanup(server.Close)
	connected, err := client.New([]string{server.URL}, client.Options{})
	testkit.NoError(t, err)
	_, err = connected.Put(t.Context(), "first", nil, client.PutOptions{}) // waits for the election
	testkit.NoError(t, err)
	return connected
}

// TestBatchTooLarge imports transactions that fit into a batch only alone, and one that does not.
func TestBatchTooLarge(t *testing.T) {
	f := newFixture(t)
	f.c = startNode(t, 6)
	f.wantWritten(f.source(), 4)
	f.wantEqualFrom(1)
	f.etcd.commit("e=1")
	f.etcd.commit("w=1", "x=1", "y=1", "z=1")
	if _, err := migrate.Run(t.Context(), f.c, f.source(), f.opts); !hasText(err, "writing revisions 8 to 8") {
		t.Fatal(err)
	}
}
