package node

import (
	"path"
	"strings"
	"syscall"
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/vfs"
)

// installWithoutSpaceFor starts node 3, which needs a snapshot, on a disk that has no space for the
// named file. The installation must wait, and continue when there is space.
func (c *cluster) installWithoutSpaceFor(file string) {
	c.t.Helper()
	m, full := c.member(3), true
	m.hook = func(op vfs.Op) (d vfs.Decision) {
		if full && m.node != nil && op.Kind == vfs.OpCreate && path.Base(op.Name) == file+".tmp" {
			d.Err = syscall.ENOSPC
		}
		return d
	}
	c.restart(3)
	n := m.node
	c.until("the snapshot is ready to install", func() bool { return n.writer.isAwaitingInstall() || n.Err() != nil })
	c.tick(10)
	if n.Err() != nil || n.copier.Installed() != 0 {
		c.t.Fatalf("without space for %s: the node has failed with %v, and installed index %d", file, n.Err(), n.copier.Installed())
	}
	full = false
	c.until("the snapshot is installed", func() bool { return n.copier.Installed() > 0 })
	c.awaitEqualLedgers()
}

// newLaggingUpgradedCluster is like newLaggingCluster, but also raises the feature level while node
// 3 is down.
func newLaggingUpgradedCluster(t *testing.T) *cluster {
	c, _ := newLaggingCluster(t)
	c.levels = map[uint64]uint16{1: identity.Level, 2: identity.Level, 3: identity.Level}
	c.until("the level rises", func() bool { return c.leader().Status().Level == identity.Level })
	return c
}

func TestSnapshotWaitsForLevelMarker(t *testing.T) {
	c := newLaggingUpgradedCluster(t)
	c.fillSegments(2)
	c.installWithoutSpaceFor(identity.FileName)
	if id, err := identity.Read(c.member(3).fsys, "data"); err != nil || id.Format != identity.FormatOf(identity.Level) {
		t.Errorf("%+v, %v", id, err)
	}
}

// TestSnapshotWaitsForKeyMarker checks that the marker is written before the installation. In the
// other order, a crash between the two would lose the marker permanently.
func TestSnapshotWaitsForKeyMarker(t *testing.T) {
	c := newLaggingUpgradedCluster(t)
	lead := c.leader()
	c.mustAddKey(lead, "", "root", access.Admin)
	for keyed := lead.log.LastIndex(); lead.log.FirstIndex() <= keyed; c.tick(1) {
		if err := c.writeAs(lead, "root", strings.Repeat("k", 3000)); err != nil {
			t.Fatal(err)
		}
	}
	c.installWithoutSpaceFor(identity.KeysName)
	if !identity.HasKeys(c.member(3).fsys, "data") {
		t.Error("the access key marker is missing")
	}
}
