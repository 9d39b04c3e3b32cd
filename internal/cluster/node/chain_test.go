package node_test

import (
	"errors"
	"fmt"
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tlog"
)

// beginChain enqueues a chain of puts.
func beginChain(t *testing.T, n *node.Node, length int) []*node.Proposal {
	t.Helper()
	cmds := make([]*ledger.Command, length)
	for i := range cmds {
		cmds[i] = &ledger.Command{Ops: []ledger.WriteOp{{Op: tlog.OpPut, Key: []byte("key"), Value: []byte{byte(i)}}}}
	}
	chain, err := n.BeginChain(t.Context(), cmds)
	if err != nil {
		t.Fatal(err)
	}
	return chain
}

// TestChainIsForwardedWhole checks that two chains that do not fit in one batch are sent as two
// whole batches and applied in order.
func TestChainIsForwardedWhole(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	n := c.Follower()
	c.MustWrite(n, "key", "v")
	const length = node.MaxBatchProposals/2 + 1
	all := append(beginChain(t, n, length), beginChain(t, n, length)...)
	if _, err := n.Driver().Turn(); err != nil {
		t.Fatal(err)
	}
	if sent := n.ForwardedBatchSizes(); len(sent) != 2 || sent[0] != length {
		t.Fatalf("%d batches were sent, want two of %d writes", len(sent), length)
	}
	var last uint64
	for i, p := range all {
		c.Until("an outcome", func() bool { return p.IsDone() })
		result, err := p.Outcome()
		if err != nil || result.Receipt.FirstSeq <= last {
			t.Fatalf("write %d, after seq %d: %+v, %v", i, last, result, err)
		}
		last = result.Receipt.FirstSeq
	}
}

// TestChainIsNotRetried checks that a chain in a deposed leader's log is not retried with the next
// leader, which could reorder its writes.
func TestChainIsNotRetried(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	n := c.Leader()
	c.MustWrite(n, "key", "v")
	c.Lost = func(p nodetest.Packet) bool { return p.From == n.ID() || p.To == n.ID() }
	chain := beginChain(t, n, 3)
	c.Tick(100)
	c.Lost = nil
	c.MustWrite(c.Leader(), "key", "later")
	for i := range 3 { // overwrite every index of the chain
		c.MustWrite(c.Leader(), "other", fmt.Sprint(i))
	}
	for i, p := range chain {
		c.Until("an outcome", func() bool { return p.IsDone() })
		var rejected *nodeapi.Unavailable
		if result, err := p.Outcome(); !errors.As(err, &rejected) || rejected.Reason != nodeapi.NoLeader {
			t.Errorf("write %d: %+v, %v", i, result, err)
		}
	}
	if queued := n.QueuedWrites(); queued != 0 {
		t.Errorf("%d writes are still counted as queued", queued)
	}
}
