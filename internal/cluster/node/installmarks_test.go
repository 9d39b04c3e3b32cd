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

// installWithoutSpaceFor starts node 3, which needs a snapshot, on a disk that has no space for one file. The installation must wait
// for that file, and go on when there is space.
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
	c.until("the snapshot is due", func() bool { return n.writer.isAwaitingInstall() || n.Err() != nil })
	c.tick(10)
	if n.Err() != nil || n.copier.Installed() != 0 {
		c.t.Fatalf("without space for %s: the node has failed with %v, and installed index %d", file, n.Err(), n.copier.Installed())
	}
	full = false
	c.until("the snapshot is installed", func() bool { return n.copier.Installed() > 0 })
	c.agree()
}

// lagsBehindLevel is lags, and the cluster's level has risen while node 3 is down.
func lagsBehindLevel(t *testing.T) *cluster {
	c, _ := lags(t)
	c.levels = map[uint64]uint16{1: identity.Level, 2: identity.Level, 3: identity.Level}
	c.until("the level rises", func() bool { return c.leader().Status().Level == identity.Level })
	return c
}

func TestSnapshotWaitsForTheMarkOfItsLevel(t *testing.T) {
	c := lagsBehindLevel(t)
	c.fillSegments(2)
	c.installWithoutSpaceFor(identity.FileName)
	if id, err := identity.Read(c.member(3).fsys, "data"); err != nil || id.Format != identity.FormatOf(identity.Level) {
		t.Errorf("%+v, %v", id, err)
	}
}

// TestSnapshotWaitsForTheMarkOfItsKeys: a mark that followed the installation would be missing for good after a crash between the two.
func TestSnapshotWaitsForTheMarkOfItsKeys(t *testing.T) {
	c := lagsBehindLevel(t)
	lead := c.leader()
	c.mustAddKey(lead, "", "root", access.Admin)
	for keyed := lead.log.LastIndex(); lead.log.FirstIndex() <= keyed; c.tick(1) {
		if err := c.writeAs(lead, "root", strings.Repeat("k", 3000)); err != nil {
			t.Fatal(err)
		}
	}
	c.installWithoutSpaceFor(identity.KeysName)
	if !identity.HasKeys(c.member(3).fsys, "data") {
		t.Error("the directory does not say that it holds keys")
	}
}
