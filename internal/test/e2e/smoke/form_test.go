package smoke

import (
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestClusterForms checks that three nodes accept writes within two seconds of the last start and
// that each node knows all members.
func TestClusterForms(t *testing.T) {
	rounds := 5
	if e2e.RaceEnabled {
		rounds = 1
	}
	for round := range rounds {
		c := e2e.NewCluster(t, e2e.ClusterOptions{})
		c.StartAll()
		started := time.Now()
		f := c.StartTraffic("form", 3, 100, c.Nodes...)
		took := f.TimeBetween(started, f.AwaitAck(started).Done)
		t.Logf("written %v after the last start", took.Round(time.Millisecond))
		e2e.WantWithin(t, "from the last start to the first write", took, 2*time.Second)
		f.End()
		if round+1 < rounds {
			for _, p := range c.Nodes {
				p.Kill()
			}
			continue
		}
		c.AwaitReady(c.Nodes...)
		c.AwaitMembers(c.Nodes, c.Nodes...)
		st := c.AwaitAgreement(c.Nodes...)
		for _, p := range c.Nodes {
			if got := p.Status(); got.ClusterID != st.ClusterID || got.ClusterID == "" || got.NodeID != p.ID {
				t.Errorf("node %d reports ID %d and cluster %s; node %d reports cluster %s", p.ID, got.NodeID, got.ClusterID,
					st.NodeID, st.ClusterID)
			}
		}
		f.Verify(t, c.ReplayAll(c.Nodes...))
		for _, p := range c.Nodes {
			p.Stop()
		}
	}
}
