package node_test

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

func TestClusterStaysNewAcrossRestarts(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	for range 2 {
		expectLevel(c, 0, nodeapi.UpgradeRolling)
		for _, m := range c.Machines {
			c.Kill(m.ID)
			c.Restart(m.ID)
		}
	}
	c.UpgradeAll()
	expectLevel(c, identity.Level, nodeapi.UpgradeDone)
}
