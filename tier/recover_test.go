package tier_test

import (
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/nodetest"
)

// TestRecoverTakesOverArchive checks that a recovered cluster takes over the archive only if it has
// all published entries.
func TestRecoverTakesOverArchive(t *testing.T) {
	for _, lagging := range []bool{false, true} {
		c := nodetest.NewTierCluster(t, 3, nil, nil)
		c.Fill(1)
		c.AwaitEqualLedgers()
		survivor := c.Follower().ID()
		if lagging {
			c.Kill(survivor)
		}
		c.Fill(1)
		if _, err := c.RunRound(c.Leader(), false); err != nil {
			t.Fatal(err)
		}
		before := readLatest(c)
		for _, m := range c.Machines {
			if m.Node != nil {
				c.Kill(m.ID)
			}
		}
		c.RecoverMember(survivor)
		c.Restart(survivor)
		n := c.Leader()
		_, err := c.RunRound(n, false)
		now := readLatest(c)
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
