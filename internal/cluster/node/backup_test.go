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

// TestBackupIsNotWritten: a cluster that only reads what it was restored from puts, replaces and deletes nothing there, whatever
// it is asked to do, and takes the archive over once it is told that this is its own.
func TestBackupIsNotWritten(t *testing.T) {
	edit := func(o *Options) { o.Ledger.CompactFanIn = 2 }
	old := newTierCluster(t, 1, nil, nil)
	old.fill(3)
	if _, err := old.round(old.leader(), false); err != nil {
		t.Fatal(err)
	}
	p, err := archive.Read(context.Background(), old.store)
	if err != nil {
		t.Fatal(err)
	}
	names, latest := old.objects(), old.latest()
	c := old.restored(p, func(o *tier.Options) { o.Backup = true }, func(o *Options) {
		edit(o)
		taking(t, o)
	})
	c.writeMore()
	for _, m := range c.nodes {
		if _, err := c.round(m.node, true); !errors.Is(err, objstore.ErrUnavailable) || !strings.Contains(err.Error(), "tier.dir") {
			t.Errorf("node %d: %v", m.id, err)
		}
	}
	c.scrub(c.leader())
	c.tick(200)
	if now := c.objects(); !slices.Equal(now, names) || c.latest() != latest {
		t.Fatalf("%q and %+v, before %q and %+v", now, c.latest(), names, latest)
	}
	c.checkAll()
	for _, m := range c.nodes {
		c.kill(m.id)
		m.opts.Tier.Backup = false
		c.restart(m.id)
	}
	c.until("the archive is its own", func() bool { return c.owner().Cluster == c.leader().ClusterID() })
	c.fill(1)
	if r, err := c.round(c.leader(), true); err != nil || r.Published <= latest.TreeSize {
		t.Fatalf("%+v, %v", r, err)
	}
	c.checkAll()
}

// TestBackupThatLivesOn: what was restored from the archive of a cluster that is at work has all of it in files before that one
// deletes anything.
func TestBackupThatLivesOn(t *testing.T) {
	old := newTierCluster(t, 1, func(o *tier.Options) { o.DeleteAfter = time.Hour }, func(o *Options) { o.Ledger.CompactFanIn = 2 })
	old.fill(3)
	if _, err := old.round(old.leader(), false); err != nil {
		t.Fatal(err)
	}
	p, err := archive.Read(context.Background(), old.store)
	if err != nil {
		t.Fatal(err)
	}
	c := old.restored(p, func(o *tier.Options) { o.Backup = true }, func(o *Options) { taking(t, o) })
	c.tick(200)
	if c.allColds() == 0 {
		t.Fatal("segments are fetched while the backup stands still")
	}
	old.writeMore()
	if _, err := old.round(old.leader(), false); err != nil {
		t.Fatal(err)
	}
	c.until("all of it is fetched", func() bool { return c.allColds() == 0 })
	c.checkAll()
}
