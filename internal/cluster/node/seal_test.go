package node

import (
	"context"
	"errors"
	"testing"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/vfs"
)

// TestSealWaitsForItsTurn checks that a seal that waits for another gives up when its context is
// done or the node is closed.
func TestSealWaitsForItsTurn(t *testing.T) {
	n := openNode(t, testOptions(vfs.NewMem()))
	mustRejectSeal := func(ctx context.Context, want nodeapi.Reason) {
		t.Helper()
		_, err := n.Seal(ctx)
		var rejected *nodeapi.Unavailable
		if !errors.As(err, &rejected) || rejected.Reason != want {
			t.Errorf("%v, want %s", err, want)
		}
	}
	ctx := context.Background()
	if _, err := n.Write(ctx, put("key", "value")); err != nil {
		t.Fatal(err)
	}
	n.manualMaintenance.sealing <- struct{}{} // simulate a seal in progress
	gone, cancel := context.WithCancel(ctx)
	cancel()
	mustRejectSeal(gone, nodeapi.Overloaded)
	<-n.manualMaintenance.sealing
	if r, err := n.Seal(ctx); err != nil || len(r.Segments) == 0 {
		t.Fatalf("%+v, %v", r, err)
	}
	n.manualMaintenance.sealing <- struct{}{}
	closed := make(chan error)
	go func() { closed <- n.Close() }()
	mustRejectSeal(ctx, nodeapi.NotReady)
	if err := <-closed; err != nil {
		t.Fatal(err)
	}
}
