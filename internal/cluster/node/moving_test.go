package node

import (
	"testing"

	"github.com/scribe-ledger/scribe/raft"
)

// TestMovingIsLife: as long as something large from the leader gets on, a follower that hears nothing else waits for it.
func TestMovingIsLife(t *testing.T) {
	c := newCluster(t, 3, nil)
	lead := c.leader().opts.NodeID
	f := c.follower()
	c.lost = func(p packet) bool { return p.to == f.opts.NodeID }
	for range 50 {
		f.Moving(lead)
		c.tick(1)
	}
	if st := f.status.Load(); st.Role != raft.Follower || st.Leader != lead {
		t.Errorf("it is %s, and its leader %d", st.Role, st.Leader)
	}
	c.until("it looks for another leader", func() bool { return f.status.Load().Role == raft.PreCandidate })
}
