package node_test

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// TestForwardOverBrokenConnection checks that a write forwarded over a connection that then breaks
// does not wait for its deadline. Its outcome is unknown after one election timeout, unless the
// response arrives first.
func TestForwardOverBrokenConnection(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	lead, through := c.Leader(), c.Follower()
	c.MustWrite(lead, "before", "")
	grace := through.Driver().Options().ElectionTicks
	done := func(w trackedWrite) bool { _, _, done := w.p.Outcome(); return done }
	var all []trackedWrite
	begin := func(key string) trackedWrite {
		all = append(all, beginWrite(c, through, key))
		c.Settle()
		return all[len(all)-1]
	}

	c.Lost = isForward
	w := begin("lost")
	c.Tick(2 * grace)
	if done(w) {
		t.Fatal("the write completed although no connection broke")
	}
	for _, m := range c.Machines {
		if m.Node != lead && m.Node != through {
			through.Broken(m.ID)
		}
	}
	c.Tick(2 * grace)
	if done(w) {
		t.Fatal("the write completed when an unrelated connection broke")
	}
	through.Broken(lead.ID())
	c.Settle()
	c.Tick(grace)
	if done(w) {
		t.Fatal("the write completed while a response could still arrive")
	}
	c.Tick(1)
	if _, err, done := w.p.Outcome(); !done || !isUnavailable(err, nodeapi.OutcomeUnknown) {
		t.Fatalf("after the connection broke: done=%v, %v", done, err)
	}

	c.Lost, c.Hold = nil, isForwardResponse
	w = begin("answered")
	through.Broken(lead.ID())
	c.Settle()
	c.Tick(2)
	c.Hold = nil
	c.Settle()
	if _, err, done := w.p.Outcome(); !done || err != nil {
		t.Fatalf("after a late response: done=%v, %v", done, err)
	}

	w = begin("after") // over the next connection
	c.Tick(1)
	if _, err, done := w.p.Outcome(); !done || err != nil {
		t.Fatalf("%v, %v", done, err)
	}
	if acked, rejected, unknown := checkWrites(c, all); acked != 2 || rejected != 0 || unknown != 1 {
		t.Errorf("%d acknowledged, %d rejected, %d unknown", acked, rejected, unknown)
	}
}
