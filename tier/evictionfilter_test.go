package tier_test

import (
	"fmt"
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tlog"
)

// sealLargeSegment adds a segment that is large enough for a key filter.
func sealLargeSegment(t *testing.T, n *node.Node) {
	t.Helper()
	var cmd ledger.Command
	for i := range 1000 {
		cmd.Ops = append(cmd.Ops, ledger.WriteOp{Op: tlog.OpPut, Key: fmt.Append(nil, "k/", i)})
	}
	if _, err := n.Write(t.Context(), &cmd); err != nil {
		t.Fatal(err)
	}
	if _, err := n.Seal(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func TestFilterIsBuiltBeforeEviction(t *testing.T) {
	n, _, _ := openLiveTiered(t, func(o *node.Options) { o.Ledger.SealBytes = 1 << 20 })
	sealLargeSegment(t, n)
	if _, err := n.Tier(t.Context(), true); err != nil {
		t.Fatal(err)
	}
	segments := n.Ledger().Manifest().Segments
	last := segments[len(segments)-1]
	if _, ok := n.Ledger().FilterRoots()[last.ID]; !ok || last.Tier != "cold" {
		t.Fatalf("segment %+v has no filter, or is not evicted", last)
	}
}
