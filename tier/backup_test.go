package tier_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// TestBackupIsNotWritten checks that a cluster restored from a read-only backup never modifies it,
// and takes over the archive once the backup option is removed.
func TestBackupIsNotWritten(t *testing.T) {
	edit := func(o *node.Options) { o.Ledger.CompactFanIn = 2 }
	old := nodetest.NewTierCluster(t, 1, nil, nil)
	old.Fill(3)
	if _, err := old.RunRound(old.Leader(), false); err != nil {
		t.Fatal(err)
	}
	p, err := archive.Read(context.Background(), old.Store)
	if err != nil {
		t.Fatal(err)
	}
	names, latest := old.Objects(), readLatest(old)
	c := restoreCluster(old, p, func(o *tier.Options) { o.Backup = true }, edit)
	writeMore(c)
	for _, m := range c.Machines {
		if _, err := c.RunRound(m.Node, true); !errors.Is(err, objstore.ErrUnavailable) || !strings.Contains(err.Error(), "tier.dir") {
			t.Errorf("node %d: %v", m.ID, err)
		}
	}
	c.Scrub(c.Leader())
	c.Tick(200)
	if now := c.Objects(); !slices.Equal(now, names) || readLatest(c) != latest {
		t.Fatalf("the backup changed to %q and %+v from %q and %+v", now, readLatest(c), names, latest)
	}
	c.CheckAll()
	for _, m := range c.Machines {
		c.Kill(m.ID)
		m.Options.Tier.Backup = false
		c.Restart(m.ID)
	}
	c.Until("the new cluster owns the archive", func() bool { return archiveOwner(c).Cluster == c.Leader().ClusterID() })
	c.Fill(1)
	if r, err := c.RunRound(c.Leader(), true); err != nil || r.Published <= latest.TreeSize {
		t.Fatalf("%+v, %v", r, err)
	}
	c.CheckAll()
}

// TestRestoreFromLiveBackup checks that a cluster restored from the archive of a running cluster
// downloads all segments, without waiting for that cluster to publish again.
func TestRestoreFromLiveBackup(t *testing.T) {
	old := nodetest.NewTierCluster(t, 1, func(o *tier.Options) { o.DeleteAfter = time.Hour },
		func(o *node.Options) { o.Ledger.CompactFanIn = 2 })
	old.Fill(3)
	if _, err := old.RunRound(old.Leader(), false); err != nil {
		t.Fatal(err)
	}
	p, err := archive.Read(context.Background(), old.Store)
	if err != nil {
		t.Fatal(err)
	}
	c := restoreCluster(old, p, func(o *tier.Options) { o.Backup = true }, func(*node.Options) {})
	c.Until("all segments are downloaded", func() bool { return totalColdCount(c) == 0 })
	c.CheckAll()
}
