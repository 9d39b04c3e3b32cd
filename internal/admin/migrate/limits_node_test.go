package migrate_test

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/admin/migrate"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
)

// TestBatchTooLarge imports transactions that fit into a batch only alone, and one that does not.
func TestBatchTooLarge(t *testing.T) {
	f := newFixture(t)
	f.c = nodetest.Start(t, nodetest.ServerOptions{EditConfig: func(c *config.Config) { c.Limits.MaxBatchOps = 6 }}).Client
	f.wantWritten(f.source(), 4)
	f.wantEqualFrom(1)
	f.etcd.commit("e=1")
	f.etcd.commit("w=1", "x=1", "y=1", "z=1")
	if _, err := migrate.Run(t.Context(), f.c, f.source(), f.opts); !hasText(err, "writing revisions 8 to 8") {
		t.Fatal(err)
	}
}
