package node_test

import (
	"errors"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tlog"
)

// groupingCluster is an idle cluster whose leader has proposed one command, and cannot commit it
// until the test calls release. Its clock stands still unless the test ticks it.
type groupingCluster struct {
	*nodetest.Cluster
	lead, other *node.Node
	first       *node.Pending
	firstIndex  uint64
}

func newGroupingCluster(t *testing.T, first *ledger.Command) groupingCluster {
	c := groupingCluster{Cluster: newSigningCluster(t, 3, func(o *node.Options) { o.Signing.Unpaced = true })}
	awaitSigning(c.Cluster)
	c.Tick(20)
	c.lead, c.other = c.Leader(), c.Follower()
	c.Hold = func(p nodetest.Packet) bool { return p.From == c.lead.ID() }
	c.first = c.begin(c.lead, first)
	c.firstIndex = c.lead.Core().Status().Last
	return c
}

func (c groupingCluster) begin(n *node.Node, cmd *ledger.Command) *node.Pending {
	p := n.Driver().Begin(cmd, time.Time{})
	c.Settle()
	return p
}

func (c groupingCluster) release() {
	c.Hold = nil
	c.Settle()
}

// wantProposed checks the number of log entries after the first command.
func (c groupingCluster) wantProposed(want uint64) {
	c.T.Helper()
	if got := c.lead.Core().Status().Last - c.firstIndex; got != want {
		c.T.Fatalf("the leader has proposed %d more commands, want %d", got, want)
	}
}

func (c groupingCluster) wantSeq(p *node.Pending, want uint64) {
	c.T.Helper()
	if receipt, err, done := p.Outcome(); !done || err != nil || receipt.FirstSeq != want {
		c.T.Fatalf("done %v, seq %d, error %v; want seq %d", done, receipt.FirstSeq, err, want)
	}
}

func provenPut(key string) *ledger.Command {
	cmd := nodetest.Put(key, "v")
	cmd.IsProven = true
	return cmd
}

func TestProvenWritesAreProposedWithTheCheckpoint(t *testing.T) {
	c := newGroupingCluster(t, provenPut("a"))
	local := c.begin(c.lead, provenPut("b"))
	forwarded := c.begin(c.other, provenPut("c"))
	c.wantProposed(0)

	c.release()
	c.wantSeq(local, 1)
	c.wantSeq(forwarded, 2)
	c.wantProposed(3)
	if signed := c.lead.Ledger().Signing().Newest.Size; signed != 1 {
		t.Errorf("the checkpoint covers %d entries, want only the first write", signed)
	}
}

func TestPlainWriteIsNeverHeld(t *testing.T) {
	c := newGroupingCluster(t, provenPut("a"))
	held := c.begin(c.lead, provenPut("b"))
	plain := c.begin(c.other, nodetest.Put("c", "v"))
	c.wantProposed(2)

	// The signer may now wait for more plain writes, so a proven one can still join that checkpoint.
	c.begin(c.lead, provenPut("d"))
	c.wantProposed(3)

	c.release()
	c.wantSeq(held, 1)
	c.wantSeq(plain, 2)
}

func TestRejectedWriteReleasesHeldWrites(t *testing.T) {
	deleteAbsent := &ledger.Command{IsProven: true, Ops: []ledger.WriteOp{{Op: tlog.OpDelete, Key: []byte("absent")}}}
	c := newGroupingCluster(t, deleteAbsent)
	held := c.begin(c.lead, provenPut("b"))
	c.wantProposed(0)

	c.release()
	if _, err, _ := c.first.Outcome(); !errors.As(err, new(*ledger.NotFoundError)) {
		t.Fatalf("the delete: %v", err)
	}
	c.wantSeq(held, 0)
}

func TestTickReleasesHeldWrites(t *testing.T) {
	c := newGroupingCluster(t, provenPut("a"))
	c.begin(c.lead, provenPut("b"))
	c.wantProposed(0)
	c.Tick(1)
	c.wantProposed(1)
}

// The clock stands still, so a write that waited for a timer would never be signed. Index rows add entries
// to a command, as the further operations of a batch do.
func TestLoneProvenWriteIsSignedWithoutPause(t *testing.T) {
	c := newSigningCluster(t, 3, nil)
	awaitSigning(c)
	c.Tick(20)

	for _, n := range []*node.Node{c.Leader(), c.Follower(), c.Leader()} {
		cmd := provenPut("a")
		cmd.Ops = append(cmd.Ops, provenPut("b").Ops[0], provenPut("c").Ops[0], provenPut("d").Ops[0])
		write := n.Driver().Begin(cmd, time.Time{})
		c.Settle()
		receipt, err, done := write.Outcome()
		if !done || err != nil {
			t.Fatalf("the write: done %v, error %v", done, err)
		}

		signature := n.Driver().BeginCovering(receipt.FirstSeq+receipt.Count, time.Time{})
		c.Settle()
		if _, err, done := signature.Outcome(); !done || err != nil {
			t.Fatalf("the signature of entry %d: done %v, error %v", receipt.FirstSeq, done, err)
		}
	}
}
