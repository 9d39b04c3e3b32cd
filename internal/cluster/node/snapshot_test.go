package node_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
)

// newStaleLogCluster returns a three-node cluster in which a partitioned leader appended many
// unreplicated entries and then installed a snapshot whose index is among them. Its log still
// holds the stale entries after the snapshot, the log cleaner has trimmed those up to the snapshot,
// and each entry is in its own log file.
func newStaleLogCluster(t *testing.T) (c *nodetest.Cluster, id uint64) {
	c = nodetest.NewCluster(t, 3, func(o *node.Options) {
		nodetest.TrimEarly(o)
		o.WAL.FileBytes = 4 << 10
	})
	old := c.Leader()
	id = old.ID()
	c.FillSegments(1)
	c.AwaitEqualLedgers()
	c.Lost = func(p nodetest.Packet) bool { return p.To == id || p.From == id }
	for i := range 120 {
		old.Driver().Begin(nodetest.Put(fmt.Sprint("never/", i), strings.Repeat("n", 3000)), c.Now.Add(time.Hour))
		c.Settle()
	}
	var lead *node.Node
	c.Until("another leader", func() bool {
		for _, m := range c.Machines {
			if m.ID != id && m.Node.Core().SoftState().Leader == m.ID {
				lead = m.Node
			}
		}
		return lead != nil
	})
	begun := old.AppliedIndex()
	for i := 0; lead.Driver().LogReader().FirstIndex() <= begun+1; i++ {
		c.MustWrite(lead, fmt.Sprintf("k/%d", i%10), strings.Repeat(".", 3000))
	}
	c.Lost = nil
	m := c.Member(id)
	m.Suspended["apply"] = true
	c.Until("the snapshot is ready to install", func() bool {
		return old.IsAwaitingInstall()
	})
	m.Suspended["apply"], m.Suspended["persist"] = false, true // as on a full disk
	c.Until("the snapshot is installed", func() bool { return old.Driver().Copier().Installed() > 0 })
	at := old.Driver().Copier().Installed()
	if last := old.Driver().LogReader().LastIndex(); last <= at {
		t.Fatalf("the log ends at %d, before the snapshot at %d", last, at)
	}
	c.Until("the log is trimmed", func() bool { return old.Driver().LogReader().FirstIndex() == at+1 })
	return c, id
}

// TestStaleLogIsResetAfterCrash crashes a node between the installation of a snapshot and the reset
// of its log, which still holds stale entries after the snapshot index.
func TestStaleLogIsResetAfterCrash(t *testing.T) {
	c, id := newStaleLogCluster(t)
	c.Kill(id)
	c.Restart(id)
	awaitCaughtUp(c)
}

// TestStaleLogIsResetWithoutMarker covers a directory in which an earlier version removed the
// installation marker without resetting the log, and then failed to start.
func TestStaleLogIsResetWithoutMarker(t *testing.T) {
	c, id := newStaleLogCluster(t)
	c.Kill(id)
	if err := c.Member(id).FS.Remove("data/INSTALL"); err != nil {
		t.Fatal(err)
	}
	c.Restart(id)
	awaitCaughtUp(c)
}
