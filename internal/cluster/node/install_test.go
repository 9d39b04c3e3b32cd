package node

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// overtaken makes a cluster of three in which a leader was cut off with a long log that nobody else has, and has installed a
// snapshot from the middle of its indexes. Its log still holds that other history up to beyond the snapshot, the keeper has
// trimmed what the snapshot covers, and every entry is in a log file of its own.
func overtaken(t *testing.T) (c *cluster, id uint64) {
	c = newCluster(t, 3, func(o *Options) {
		trimEarly(o)
		o.WAL.FileBytes = 4 << 10
	})
	old := c.leader()
	id = old.opts.NodeID
	c.fillSegments(1)
	c.agree()
	c.lost = func(p packet) bool { return p.to == id || p.from == id }
	for i := range 120 {
		old.Begin(put(fmt.Sprint("never/", i), strings.Repeat("n", 3000)), c.now.Add(time.Hour))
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
	m.lazy["apply"] = true
	c.until("the core wants it installed", func() bool {
		return old.writer.isAwaitingInstall()
	})
	m.lazy["apply"], m.lazy["persist"] = false, true // as a full disk does
	c.until("the snapshot is installed", func() bool { return old.copier.Installed() > 0 })
	at := old.copier.Installed()
	if last := old.log.LastIndex(); last <= at {
		t.Fatalf("the log ends at %d, before the snapshot at %d", last, at)
	}
	c.until("the log is trimmed", func() bool { return old.log.FirstIndex() == at+1 })
	return c, id
}

// TestLogOfAnotherHistoryBeginsAnew: the power fails between the installation of a snapshot and the new beginning of the log,
// which still holds another history behind the snapshot's index.
func TestLogOfAnotherHistoryBeginsAnew(t *testing.T) {
	c, id := overtaken(t)
	c.kill(id)
	c.restart(id)
	c.caughtUp()
}

// TestForgottenInstallationIsSettled: an earlier version took that log for the right one, forgot the installation, and could
// not start any more. This one can.
func TestForgottenInstallationIsSettled(t *testing.T) {
	c, id := overtaken(t)
	c.kill(id)
	if err := c.member(id).fsys.Remove("data/INSTALL"); err != nil {
		t.Fatal(err)
	}
	c.restart(id)
	c.caughtUp()
}
