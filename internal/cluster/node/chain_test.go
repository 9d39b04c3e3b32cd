package node

import (
	"errors"
	"fmt"
	"testing"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tlog"
)

// beginChain enqueues a chain of puts.
func beginChain(t *testing.T, n *Node, length int) []*proposal {
	t.Helper()
	cmds := make([]*ledger.Command, length)
	for i := range cmds {
		cmds[i] = &ledger.Command{Ops: []ledger.WriteOp{{Op: tlog.OpPut, Key: []byte("key"), Value: []byte{byte(i)}}}}
	}
	var a writeAttempt
	if err := n.submitter.propose(t.Context(), &a, cmds, true, n.submitter.awaitAdmission); err != nil || a.failure != nil {
		t.Fatal(err, a.failure)
	}
	return a.proposals
}

// TestChainIsForwardedWhole checks that two chains that do not fit in one batch are sent as two
// whole batches and applied in order.
func TestChainIsForwardedWhole(t *testing.T) {
	c := newCluster(t, 3, nil)
	n := c.follower()
	c.mustWrite(n, "key", "v")
	const length = maxBatchProposals/2 + 1
	all := append(beginChain(t, n, length), beginChain(t, n, length)...)
	if _, err := n.Driver().Turn(); err != nil {
		t.Fatal(err)
	}
	if sent := n.loop.forwarder.inFlight; len(sent) != 2 || len(sent[0].batch) != length {
		t.Fatalf("%d batches were sent, want two of %d writes", len(sent), length)
	}
	var last uint64
	for i, p := range all {
		c.until("an outcome", func() bool { return len(p.done) > 0 })
		o := <-p.done
		if o.err != nil || o.result.Receipt.FirstSeq <= last {
			t.Fatalf("write %d, after seq %d: %+v", i, last, o)
		}
		last = o.result.Receipt.FirstSeq
	}
}

// TestChainIsNotRetried checks that a chain in a deposed leader's log is not retried with the next
// leader, which could reorder its writes.
func TestChainIsNotRetried(t *testing.T) {
	c := newCluster(t, 3, nil)
	n := c.leader()
	c.mustWrite(n, "key", "v")
	c.lost = func(p packet) bool { return p.from == n.opts.NodeID || p.to == n.opts.NodeID }
	chain := beginChain(t, n, 3)
	c.tick(100)
	c.lost = nil
	c.mustWrite(c.leader(), "key", "later")
	for i := range 3 { // overwrite every index of the chain
		c.mustWrite(c.leader(), "other", fmt.Sprint(i))
	}
	for i, p := range chain {
		c.until("an outcome", func() bool { return len(p.done) > 0 })
		var rejected *nodeapi.Unavailable
		if o := <-p.done; !errors.As(o.err, &rejected) || rejected.Reason != nodeapi.NoLeader {
			t.Errorf("write %d: %+v", i, o)
		}
	}
	if queued := n.queue.count.Load(); queued != 0 {
		t.Errorf("%d writes are still counted as queued", queued)
	}
}
