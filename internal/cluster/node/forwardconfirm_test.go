package node_test

import (
	"errors"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// delayAppends holds back the entries that are sent to n.
func delayAppends(c *nodetest.Cluster, n *node.Node) {
	c.Hold = func(p nodetest.Packet) bool { return p.To == n.ID() && p.Message.Kind == raft.MsgAppend }
}

// beginConfirmedWrite starts a write through a follower. On return, the leader has confirmed it and
// the follower has not applied it.
func beginConfirmedWrite(t *testing.T) (c *nodetest.Cluster, through *node.Node, w trackedWrite) {
	t.Helper()
	c = nodetest.NewCluster(t, 3, nil)
	c.MustWrite(c.Leader(), "before", "")
	through = c.Follower()
	delayAppends(c, through)
	w = beginWrite(c, through, "key")
	c.Settle()
	if r, err, done := w.p.Outcome(); done {
		t.Fatalf("the write completed with %+v, %v before the follower applied it", r, err)
	}
	if _, err := c.Leader().Ledger().Get([]byte("key"), ledger.Selector{}); err != nil {
		t.Fatalf("the leader has not applied the write: %v", err)
	}
	return c, through, w
}

// TestFollowerAppliesBeforeAcknowledging checks that a follower does not acknowledge a write that
// it cannot read yet.
func TestFollowerAppliesBeforeAcknowledging(t *testing.T) {
	c, through, w := beginConfirmedWrite(t)
	c.Hold = nil
	c.Settle()
	if r, err, done := w.p.Outcome(); !done || err != nil || r.Count != 1 {
		t.Fatalf("outcome %+v, %v, %v", r, err, done)
	}
	if _, err := through.Ledger().Get([]byte("key"), ledger.Selector{}); err != nil {
		t.Errorf("the acknowledged write is not readable on the follower: %v", err)
	}
}

// TestConfirmedWriteOfLostLeader checks that the outcome is unknown if all members that have the
// write fail.
func TestConfirmedWriteOfLostLeader(t *testing.T) {
	c, through, w := beginConfirmedWrite(t)
	for _, m := range c.Machines {
		if m.Node != through {
			c.Kill(m.ID)
		}
	}
	c.Wire, c.Hold = nil, nil
	_, err := c.AwaitOutcome(w.p)
	var u *nodeapi.Unavailable
	if !errors.As(err, &u) || u.Reason != nodeapi.OutcomeUnknown {
		t.Errorf("got %v, want an unknown outcome", err)
	}
}

// TestWriteThroughLaggingFollower checks that a lagging follower still acknowledges writes that the
// cluster has committed.
func TestWriteThroughLaggingFollower(t *testing.T) {
	c, through, w := beginConfirmedWrite(t)
	c.Tick(node.LocalApplyTimeouts*through.Driver().Options().ElectionTicks + 2)
	if r, err, done := w.p.Outcome(); !done || err != nil || r.Count != 1 {
		t.Errorf("outcome %+v, %v, %v", r, err, done)
	}
}

// TestWriteThroughRemovedNode checks that a node that is removed during a write returns the
// leader's outcome.
func TestWriteThroughRemovedNode(t *testing.T) {
	c, through, w := beginConfirmedWrite(t)
	if err := c.AwaitChange(c.Leader().Driver().BeginChange(membership.Leave, through.ID(), time.Time{})); err != nil {
		t.Fatal(err)
	}
	c.Until("the follower has no leader", func() bool { return through.Status().Leader == 0 })
	through.Refused(0, "it was removed from the cluster")
	c.Tick(1)
	if r, err, done := w.p.Outcome(); !done || err != nil || r.Count != 1 {
		t.Errorf("outcome %+v, %v, %v", r, err, done)
	}
}
