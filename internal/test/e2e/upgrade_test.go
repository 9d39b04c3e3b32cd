package e2e

import (
	"testing"
	"time"
)

// TestRollingUpgrade upgrades a cluster from the binaries in -older, one node at a time, with
// writers on all nodes. The cluster must work with mixed versions and end at a feature level that
// all members support.
func TestRollingUpgrade(t *testing.T) {
	c := newCluster(t, clusterOptions{})
	for _, p := range c.nodes {
		p.binDir = *older
	}
	c.startAll()
	c.awaitReady(c.nodes...)
	f := c.startTraffic("upgrade", 9, 300, c.nodes...)
	leader := c.leader()
	for _, p := range append(c.except(leader), leader) {
		f.awaitAck(time.Now())
		p.stop()
		p.binDir = ""
		p.start()
		c.awaitReady(p)
		f.awaitAck(time.Now())
	}
	eventually(t, func() string {
		for _, p := range c.nodes {
			var st clusterStatus
			if err := p.getJSON("/cluster/status", &st); err != nil {
				return err.Error()
			}
			if st.Level == 0 {
				return "the feature level is still 0"
			}
			for _, m := range st.Members {
				if m.Level == nil || *m.Level < st.Level {
					return "a member has not reported the cluster's feature level"
				}
			}
		}
		return ""
	})
	f.end()
	f.verify(t, c.replayAll(c.nodes...))
}
