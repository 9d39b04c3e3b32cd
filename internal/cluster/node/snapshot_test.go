package node

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// newStaleLogCluster returns a three-node cluster in which a partitioned leader appended many
// unreplicated entries and then installed a snapshot whose index is among them. Its log still
// holds the stale entries after the snapshot, the log cleaner has trimmed those up to the snapshot,
// and each entry is in its own log file.
func newStaleLogCluster(t *testing.T) (c *cluster, id uint64) {
	c = newCluster(t, 3, func(o *Options) {
		trimEarly(o)
		o.WAL.FileBytes = 4 << 10
	})
	old := c.leader()
	id = old.opts.NodeID
	c.fillSegments(1)
	c.awaitEqualLedgers()
	c.lost = func(p packet) bool { return p.to == id || p.from == id }
	for i := range 120 {
		old.Driver().Begin(put(fmt.Sprint("never/", i), strings.Repeat("n", 3000)), c.now.Add(time.Hour))
		c.settle()
	}
	var lead *Node
	c.until("another leader", func() bool {
		for _, m := range c.nodes {
			if m.id != id && m.node.raft.core.SoftState().Leader == m.id {
				lead = m.node
			}
		}
		return lead != nil
	})
	begun := old.applied.index.Load()
	for i := 0; lead.log.FirstIndex() <= begun+1; i++ {
		c.mustWrite(lead, fmt.Sprintf("k/%d", i%10), strings.Repeat(".", 3000))
	}
	c.lost = nil
	m := c.member(id)
	m.suspended["apply"] = true
	c.until("the snapshot is ready to install", func() bool {
		return old.writer.isAwaitingInstall()
	})
	m.suspended["apply"], m.suspended["persist"] = false, true // as on a full disk
	c.until("the snapshot is installed", func() bool { return old.copier.Installed() > 0 })
	at := old.copier.Installed()
	if last := old.log.LastIndex(); last <= at {
		t.Fatalf("the log ends at %d, before the snapshot at %d", last, at)
	}
	c.until("the log is trimmed", func() bool { return old.log.FirstIndex() == at+1 })
	return c, id
}

// TestStaleLogIsResetAfterCrash crashes a node between the installation of a snapshot and the reset
// of its log, which still holds stale entries after the snapshot index.
func TestStaleLogIsResetAfterCrash(t *testing.T) {
	c, id := newStaleLogCluster(t)
	c.kill(id)
	c.restart(id)
	c.awaitCaughtUp()
}

// TestStaleLogIsResetWithoutMarker covers a directory in which an earlier version removed the
// installation marker without resetting the log, and then failed to start.
func TestStaleLogIsResetWithoutMarker(t *testing.T) {
	c, id := newStaleLogCluster(t)
	c.kill(id)
	if err := c.member(id).fsys.Remove("data/INSTALL"); err != nil {
		t.Fatal(err)
	}
	c.restart(id)
	c.awaitCaughtUp()
}
