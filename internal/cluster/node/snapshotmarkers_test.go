package node_test

import (
	"path"
	"strings"
	"syscall"
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/vfs"
)

// installWithoutSpaceFor starts node 3, which needs a snapshot, on a disk that has no space for the
// named file. The installation must wait, and continue when there is space.
func installWithoutSpaceFor(c *nodetest.Cluster, file string) {
	c.T.Helper()
	m, full := c.Member(3), true
	m.Hook = func(op vfs.Op) (d vfs.Decision) {
		if full && m.Node != nil && op.Kind == vfs.OpCreate && path.Base(op.Name) == file+".tmp" {
			d.Err = syscall.ENOSPC
		}
		return d
	}
	c.Restart(3)
	n := m.Node
	c.Until("the snapshot is ready to install", func() bool { return n.IsAwaitingInstall() || n.Err() != nil })
	c.Tick(10)
	if n.Err() != nil || n.Driver().Copier().Installed() != 0 {
		c.T.Fatalf("without space for %s: the node has failed with %v, and installed index %d", file, n.Err(), n.Driver().Copier().Installed())
	}
	full = false
	c.Until("the snapshot is installed", func() bool { return n.Driver().Copier().Installed() > 0 })
	c.AwaitEqualLedgers()
}

func TestSnapshotWaitsForLevelMarker(t *testing.T) {
	c, _ := newLaggingCluster(t)
	markAsOlder(c, c.Member(3))
	c.FillSegments(2)
	installWithoutSpaceFor(c, identity.FileName)
	if id, err := identity.Read(c.Member(3).FS, "data"); err != nil || id.Format != identity.FormatOf(identity.Level) {
		t.Errorf("%+v, %v", id, err)
	}
}

// TestSnapshotWaitsForKeyMarker checks that the marker is written before the installation. In the
// other order, a crash between the two would lose the marker permanently.
func TestSnapshotWaitsForKeyMarker(t *testing.T) {
	c, _ := newLaggingCluster(t)
	lead := c.Leader()
	mustAddKey(c, lead, "", "root", access.Admin)
	for keyed := lead.Driver().LogReader().LastIndex(); lead.Driver().LogReader().FirstIndex() <= keyed; c.Tick(1) {
		if err := writeAs(c, lead, "root", strings.Repeat("k", 3000)); err != nil {
			t.Fatal(err)
		}
	}
	installWithoutSpaceFor(c, identity.KeysName)
	if !identity.HasKeys(c.Member(3).FS, "data") {
		t.Error("the access key marker is missing")
	}
}
