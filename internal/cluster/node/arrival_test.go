package node

import (
	"errors"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// lagging holds back the entries that a node is sent.
func (c *cluster) lagging(n *Node) {
	c.hold = func(p packet) bool { return p.to == n.opts.NodeID && p.message.Kind == raft.MsgAppend }
}

// confirmed is a write through a follower that the leader has confirmed, and that has not arrived at the follower.
func confirmed(t *testing.T) (c *cluster, through *Node, w told) {
	t.Helper()
	c = newCluster(t, 3, nil)
	c.mustWrite(c.leader(), "before", "")
	through = c.follower()
	c.lagging(through)
	w = c.begin(through, "key")
	c.settle()
	if r, err, done := w.p.Outcome(); done {
		t.Fatalf("answered with %+v, %v before the write is here", r, err)
	}
	if _, err := c.leader().Ledger().Get([]byte("key"), ledger.Selector{}); err != nil {
		t.Fatalf("the leader has applied it: %v", err)
	}
	return c, through, w
}

// TestWriteIsAnsweredWhereItIs: a follower does not tell its client of a write that it could deny afterwards.
func TestWriteIsAnsweredWhereItIs(t *testing.T) {
	c, through, w := confirmed(t)
	c.hold = nil
	c.settle()
	if r, err, done := w.p.Outcome(); !done || err != nil || r.Count != 1 {
		t.Fatalf("outcome %+v, %v, %v", r, err, done)
	}
	if _, err := through.Ledger().Get([]byte("key"), ledger.Selector{}); err != nil {
		t.Errorf("answered, and not here: %v", err)
	}
}

// TestConfirmedWriteOfLostLeader: the others have gone with the write, as far as this node can tell.
func TestConfirmedWriteOfLostLeader(t *testing.T) {
	c, through, w := confirmed(t)
	for _, m := range c.nodes {
		if m.node != through {
			c.kill(m.id)
		}
	}
	c.wire, c.hold = nil, nil
	_, err := c.outcome(w.p)
	var u *nodeapi.Unavailable
	if !errors.As(err, &u) || u.Reason != nodeapi.OutcomeUnknown {
		t.Errorf("outcome %v, which nobody can know", err)
	}
}

// TestWriteThroughLaggard: a node that lags behind goes on taking writes for a cluster that has them.
func TestWriteThroughLaggard(t *testing.T) {
	c, through, w := confirmed(t)
	c.tick(localApplyTimeouts*through.opts.ElectionTicks + 2)
	if r, err, done := w.p.Outcome(); !done || err != nil || r.Count != 1 {
		t.Errorf("outcome %+v, %v, %v", r, err, done)
	}
}

// TestWriteThroughRemovedNode: a node that was removed while its client's write was on the way tells what the leader has said.
func TestWriteThroughRemovedNode(t *testing.T) {
	c, through, w := confirmed(t)
	if err := c.changed(c.leader().BeginLeave(through.opts.NodeID, time.Time{})); err != nil {
		t.Fatal(err)
	}
	c.until("it has no leader", func() bool { return through.Status().Leader == 0 })
	through.Refused(0, "it was removed from the cluster")
	c.tick(1)
	if r, err, done := w.p.Outcome(); !done || err != nil || r.Count != 1 {
		t.Errorf("outcome %+v, %v, %v", r, err, done)
	}
}
