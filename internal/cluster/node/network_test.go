package node_test

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/raft"
)

// TestLargeTransferPreventsElection checks that a follower does not campaign while a large transfer
// from the leader is making progress.
func TestLargeTransferPreventsElection(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	lead := c.Leader().ID()
	f := c.Follower()
	c.Lost = func(p nodetest.Packet) bool { return p.To == f.ID() }
	for range 50 {
		f.Moving(lead)
		c.Tick(1)
	}
	if st := f.RaftStatus(); st.Role != raft.Follower || st.Leader != lead {
		t.Errorf("role is %s and leader is %d", st.Role, st.Leader)
	}
	c.Until("the follower campaigns", func() bool { return f.RaftStatus().Role == raft.PreCandidate })
}
