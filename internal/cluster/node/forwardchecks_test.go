package node_test

import (
	"errors"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/ledger"
)

// TestForwardedChecks checks that of two conflicting writes with the same lookups, one is applied.
func TestForwardedChecks(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	c.MustWrite(c.Leader(), "first", "value")
	n := c.Follower()
	c.AwaitEqualLedgers()
	size, deadline := n.Ledger().NextSeq(), c.Now.Add(10*time.Second)
	first, second := n.Driver().Begin(node.CheckedPut("b", size), deadline), n.Driver().Begin(node.CheckedPut("c", size), deadline)
	if _, err := c.AwaitOutcome(first); err != nil {
		t.Fatal(err)
	}
	if _, err := c.AwaitOutcome(second); !errors.As(err, new(*ledger.PreconditionError)) {
		t.Fatalf("the second write: %v", err)
	}
	c.AwaitEqualLedgers()
}
