package node

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// TestBackupIsNotWritten checks that a cluster restored from a read-only backup never modifies it,
// and takes over the archive once the backup option is removed.
func TestBackupIsNotWritten(t *testing.T) {
	edit := func(o *Options) { o.Ledger.CompactFanIn = 2 }
	old := newTierCluster(t, 1, nil, nil)
	old.fill(3)
	if _, err := old.runRound(old.leader(), false); err != nil {
		t.Fatal(err)
	}
	p, err := archive.Read(context.Background(), old.store)
	if err != nil {
		t.Fatal(err)
	}
	names, latest := old.objects(), old.latest()
	c := old.restoreCluster(p, func(o *tier.Options) { o.Backup = true }, edit)
	c.writeMore()
	for _, m := range c.nodes {
		if _, err := c.runRound(m.node, true); !errors.Is(err, objstore.ErrUnavailable) || !strings.Contains(err.Error(), "tier.dir") {
			t.Errorf("node %d: %v", m.id, err)
		}
	}
	c.scrub(c.leader())
	c.tick(200)
	if now := c.objects(); !slices.Equal(now, names) || c.latest() != latest {
		t.Fatalf("the backup changed to %q and %+v from %q and %+v", now, c.latest(), names, latest)
	}
	c.checkAll()
	for _, m := range c.nodes {
		c.kill(m.id)
		m.opts.Tier.Backup = false
		c.restart(m.id)
	}
	c.until("the new cluster owns the archive", func() bool { return c.owner().Cluster == c.leader().ClusterID() })
	c.fill(1)
	if r, err := c.runRound(c.leader(), true); err != nil || r.Published <= latest.TreeSize {
		t.Fatalf("%+v, %v", r, err)
	}
	c.checkAll()
}

// TestRestoreFromLiveBackup checks that a cluster restored from the archive of a running cluster
// downloads all segments, without waiting for that cluster to publish again.
func TestRestoreFromLiveBackup(t *testing.T) {
	old := newTierCluster(t, 1, func(o *tier.Options) { o.DeleteAfter = time.Hour }, func(o *Options) { o.Ledger.CompactFanIn = 2 })
	old.fill(3)
	if _, err := old.runRound(old.leader(), false); err != nil {
		t.Fatal(err)
	}
	p, err := archive.Read(context.Background(), old.store)
	if err != nil {
		t.Fatal(err)
	}
	c := old.restoreCluster(p, func(o *tier.Options) { o.Backup = true }, func(*Options) {})
	c.until("all segments are downloaded", func() bool { return c.totalColdCount() == 0 })
	c.checkAll()
}
