package node_test

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// TestBackfillWaitsForTheStore checks that a backfill of evicted segments warns while the object
// store is unavailable, and then completes.
func TestBackfillWaitsForTheStore(t *testing.T) {
	var log bytes.Buffer
	c := nodetest.NewTierCluster(t, 1, nil, func(o *node.Options) { o.Logger = slog.New(slog.NewTextHandler(&log, nil)) })
	c.Fill(2)
	n := c.Leader()
	if _, err := c.RunRound(n, true); err != nil || c.ColdCount(n) == 0 {
		t.Fatalf("%d segments are evicted: %v", c.ColdCount(n), err)
	}
	c.Faults = func(objstore.Request) objstore.Fault { return objstore.Fault{Kind: objstore.Overloaded} }
	if _, err := c.AwaitOutcome(n.Driver().BeginIndexChange("", "all", new(node.Define(t, "all", "", "a")), time.Time{})); err != nil {
		t.Fatal(err)
	}
	c.Until("a warning", func() bool { return strings.Contains(log.String(), "cannot index the existing documents") })
	if x := n.Ledger().Indexes().Find("all"); x.Ready || nodetest.CounterValue(t, n, "scribe_index_backfill_failures_total") == 0 {
		t.Fatalf("without the store: %+v", x)
	}
	if s := n.Status(); s.WarningCode != condition.IndexStalled {
		t.Errorf("without the store, the warning is %s: %s", s.WarningCode, s.Warning)
	}
	c.WriteSome(1)
	c.Faults = nil
	c.Until("the index", func() bool { return n.Ledger().Indexes().Building() == nil })
	if s := n.Status(); s.Warning != "" {
		t.Errorf("the warning remains: %s", s.Warning)
	}
	if x := n.Ledger().Indexes().Find("all"); x.Outcomes[index.NotJSON] != uint64(len(c.Wrote)) {
		t.Errorf("the outcomes of %d documents are %v", len(c.Wrote), x.Outcomes)
	}
}
