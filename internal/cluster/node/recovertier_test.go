package node

import (
	"strings"
	"testing"
)

// TestRecoverTakesTheArchive: the archive goes to the recovered cluster if that has all of it, and stays as it is if not.
func TestRecoverTakesTheArchive(t *testing.T) {
	for _, behind := range []bool{false, true} {
		c := newTierCluster(t, 3, nil, nil)
		c.fill(1)
		c.agree()
		survivor := c.follower().opts.NodeID
		if behind {
			c.kill(survivor)
		}
		c.fill(1)
		if _, err := c.round(c.leader(), false); err != nil {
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
		_, err := c.round(n, false)
		now := c.latest()
		if behind {
			if err == nil || !strings.Contains(err.Error(), "they have parted") || now != before {
				t.Errorf("it has less than is published, and makes %+v of %+v: %v", now, before, err)
			}
			continue
		}
		if err != nil || now.Owner.Cluster != n.ClusterID() || now.TreeSize < before.TreeSize {
			t.Errorf("it makes %+v of %+v: %v", now, before, err)
		}
	}
}
