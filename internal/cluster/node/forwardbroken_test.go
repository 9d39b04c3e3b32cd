package node

import (
	"testing"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// TestForwardOverBrokenConnection checks that a write forwarded over a connection that then breaks
// does not wait for its deadline. Its outcome is unknown after one election timeout, unless the
// response arrives first.
func TestForwardOverBrokenConnection(t *testing.T) {
	c := newCluster(t, 3, nil)
	lead, through := c.leader(), c.follower()
	c.mustWrite(lead, "before", "")
	grace := through.opts.ElectionTicks
	done := func(w trackedWrite) bool { _, _, done := w.p.Outcome(); return done }
	var all []trackedWrite
	begin := func(key string) trackedWrite {
		all = append(all, c.beginWrite(through, key))
		c.settle()
		return all[len(all)-1]
	}

	c.lost = isForward
	w := begin("lost")
	c.tick(2 * grace)
	if done(w) {
		t.Fatal("the write completed although no connection broke")
	}
	for _, m := range c.nodes {
		if m.node != lead && m.node != through {
			through.Broken(m.id)
		}
	}
	c.tick(2 * grace)
	if done(w) {
		t.Fatal("the write completed when an unrelated connection broke")
	}
	through.Broken(lead.opts.NodeID)
	c.settle()
	c.tick(grace)
	if done(w) {
		t.Fatal("the write completed while a response could still arrive")
	}
	c.tick(1)
	if _, err, done := w.p.Outcome(); !done || !isUnavailable(err, nodeapi.OutcomeUnknown) {
		t.Fatalf("after the connection broke: done=%v, %v", done, err)
	}

	c.lost, c.hold = nil, isForwardResponse
	w = begin("answered")
	through.Broken(lead.opts.NodeID)
	c.settle()
	c.tick(2)
	c.hold = nil
	c.settle()
	if _, err, done := w.p.Outcome(); !done || err != nil {
		t.Fatalf("after a late response: done=%v, %v", done, err)
	}

	w = begin("after") // over the next connection
	c.tick(1)
	if _, err, done := w.p.Outcome(); !done || err != nil {
		t.Fatalf("%v, %v", done, err)
	}
	if acked, rejected, unknown := c.checkWrites(all); acked != 2 || rejected != 0 || unknown != 1 {
		t.Errorf("%d acknowledged, %d rejected, %d unknown", acked, rejected, unknown)
	}
}
