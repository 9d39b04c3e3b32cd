package e2e

import (
	"testing"
	"time"
)

// TestRollingUpgrade: a cluster of an older release is upgraded node by node, under load at all of them. Each member may be of
// either release for a while, and what all of them understand is spoken in the end. -older has the programs of the release.
func TestRollingUpgrade(t *testing.T) {
	c := newCluster(t, clusterOptions{})
	for _, p := range c.nodes {
		p.programs = *older
	}
	c.startAll()
	c.awaitReady(c.nodes...)
	f := c.startTraffic("upgrade", 9, 300, c.nodes...)
	leader := c.leader()
	for _, p := range append(c.except(leader), leader) {
		f.awaitAck(time.Now())
		p.stop()
		p.programs = ""
		p.start()
		c.awaitReady(p)
		f.awaitAck(time.Now())
	}
	eventually(t, func() string {
		for _, p := range c.nodes {
			var st clusterStatus
			if err := p.ask("/cluster/status", &st); err != nil {
				return err.Error()
			}
			if st.Level == 0 {
				return "an old level is spoken"
			}
			for _, m := range st.Members {
				if m.Level == nil || *m.Level < st.Level {
					return "a member has told no level"
				}
			}
		}
		return ""
	})
	f.end()
	f.verify(t, c.replayAll(c.nodes...))
}
