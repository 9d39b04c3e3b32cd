package node

import (
	"strings"
	"testing"
)

// TestRecoverTakesOverArchive checks that a recovered cluster takes over the archive only if it has
// all published entries.
func TestRecoverTakesOverArchive(t *testing.T) {
	for _, lagging := range []bool{false, true} {
		c := newTierCluster(t, 3, nil, nil)
		c.fill(1)
		c.awaitEqualLedgers()
		survivor := c.follower().opts.NodeID
		if lagging {
			c.kill(survivor)
		}
		c.fill(1)
		if _, err := c.runRound(c.leader(), false); err != nil {
			t.Fatal(err)
		}
		before := c.latest()
		for _, m := range c.nodes {
			if m.node != nil {
				c.kill(m.id)
			}
		}
		c.recoverMember(survivor)
		c.restart(survivor)
		n := c.leader()
		_, err := c.runRound(n, false)
		now := c.latest()
		if lagging {
			if err == nil || !strings.Contains(err.Error(), "have diverged") || now != before {
				t.Errorf("a lagging survivor left the archive at %+v, was %+v: %v", now, before, err)
			}
			continue
		}
		if err != nil || now.Owner.Cluster != n.ClusterID() || now.TreeSize < before.TreeSize {
			t.Errorf("the archive is at %+v, was %+v: %v", now, before, err)
		}
	}
}
