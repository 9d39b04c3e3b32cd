package node

import (
	"testing"

	"github.com/scribe-ledger/scribe/raft"
)

// TestLargeTransferPreventsElection checks that a follower does not campaign while a large transfer
// from the leader is making progress.
func TestLargeTransferPreventsElection(t *testing.T) {
	c := newCluster(t, 3, nil)
	lead := c.leader().opts.NodeID
	f := c.follower()
	c.lost = func(p packet) bool { return p.to == f.opts.NodeID }
	for range 50 {
		f.Moving(lead)
		c.tick(1)
	}
	if st := f.status.Load(); st.Role != raft.Follower || st.Leader != lead {
		t.Errorf("role is %s and leader is %d", st.Role, st.Leader)
	}
	c.until("the follower campaigns", func() bool { return f.status.Load().Role == raft.PreCandidate })
}
