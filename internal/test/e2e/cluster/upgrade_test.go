package cluster

import (
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestRollingUpgrade upgrades a cluster from the binaries in -older, one node at a time, with
// writers on all nodes. The cluster must work with mixed versions and end at a feature level that
// all members support.
func TestRollingUpgrade(t *testing.T) {
	c := e2e.NewCluster(t, e2e.ClusterOptions{})
	for _, p := range c.Nodes {
		p.BinDir = *e2e.Older
	}
	c.StartAll()
	c.AwaitReady(c.Nodes...)
	f := c.StartTraffic("upgrade", 9, 300, c.Nodes...)
	leader := c.Leader()
	for _, p := range append(c.Except(leader), leader) {
		f.AwaitAck(time.Now())
		p.Stop()
		p.BinDir = ""
		p.Start()
		c.AwaitReady(p)
		f.AwaitAck(time.Now())
	}
	e2e.Eventually(t, func() string {
		for _, p := range c.Nodes {
			var st e2e.ClusterStatus
			if err := p.GetJSON("/cluster/status", &st); err != nil {
				return err.Error()
			}
			if st.Level < identity.Floor {
				return "the feature level is below the floor"
			}
			for _, m := range st.Members {
				if m.Level == nil || *m.Level < st.Level {
					return "a member has not reported the cluster's feature level"
				}
			}
		}
		return ""
	})
	f.End()
	f.Verify(t, c.ReplayAll(c.Nodes...))
}
