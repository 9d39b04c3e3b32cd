package node

import (
	"slices"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// TestTierSweepsStates checks that superseded published states are eventually deleted, even after a
// leader change, and that their checkpoints are kept.
func TestTierSweepsStates(t *testing.T) {
	c := newTierCluster(t, 3, nil, nil)
	listed := func(prefix string) (keys []string) {
		page, err := c.store.List(t.Context(), prefix, "", 0)
		if err != nil {
			t.Fatal(err)
		}
		for _, o := range page.Objects {
			keys = append(keys, o.Key)
		}
		return keys
	}
	for range 4 {
		c.fill(1)
		if r, err := c.runRound(c.leader(), false); err != nil || r.Published == 0 {
			t.Fatalf("%+v, %v", r, err)
		}
	}
	states, tiles, ends := listed(objstore.ManifestPrefix), listed(objstore.TilePrefix), listed(objstore.CheckpointPrefix)
	if len(states) < 4 || len(ends) < 4 {
		t.Fatalf("published states: %q", states)
	}
	c.tick(50)
	if now := listed(objstore.ManifestPrefix); !slices.Equal(now, states) {
		t.Fatalf("swept too early: %q of %q remain", now, states)
	}
	if err := c.awaitChange(c.leader().Driver().BeginChange(membership.Transfer, c.follower().opts.NodeID, c.now.Add(10*time.Second))); err != nil {
		t.Fatal(err)
	}
	c.now = c.now.Add(2 * time.Hour)
	c.until("the sweep", func() bool { return len(listed(objstore.ManifestPrefix)) == 1 })
	if now := listed(objstore.TilePrefix); !slices.Equal(now, tiles) {
		t.Fatalf("tiles are %q, were %q before the sweep, and none is full", now, tiles)
	}
	if now := listed(objstore.CheckpointPrefix); !slices.Equal(now, ends) {
		t.Fatalf("checkpoints %q, before the sweep %q", now, ends)
	}
	p, err := archive.Read(t.Context(), c.store)
	if err != nil || p.Name != states[len(states)-1] {
		t.Fatal(err)
	}
}
