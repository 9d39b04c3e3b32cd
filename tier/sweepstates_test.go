package tier_test

import (
	"slices"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// TestTierSweepsStates checks that superseded published states are eventually deleted, even after a
// leader change, and that their checkpoints are kept.
func TestTierSweepsStates(t *testing.T) {
	c := nodetest.NewTierCluster(t, 3, nil, nil)
	listed := func(prefix string) (keys []string) {
		page, err := c.Store.List(t.Context(), prefix, "", 0)
		if err != nil {
			t.Fatal(err)
		}
		for _, o := range page.Objects {
			keys = append(keys, o.Key)
		}
		return keys
	}
	for range 4 {
		c.Fill(1)
		if r, err := c.RunRound(c.Leader(), false); err != nil || r.Published == 0 {
			t.Fatalf("%+v, %v", r, err)
		}
	}
	states, tiles, ends := listed(objstore.ManifestPrefix), listed(objstore.TilePrefix), listed(objstore.CheckpointPrefix)
	if len(states) < 4 || len(ends) < 4 {
		t.Fatalf("published states: %q", states)
	}
	c.Tick(50)
	if now := listed(objstore.ManifestPrefix); !slices.Equal(now, states) {
		t.Fatalf("swept too early: %q of %q remain", now, states)
	}
	if err := c.AwaitChange(c.Leader().Driver().BeginChange(membership.Transfer, c.Follower().ID(), c.Now.Add(10*time.Second))); err != nil {
		t.Fatal(err)
	}
	c.Now = c.Now.Add(2 * time.Hour)
	c.Until("the sweep", func() bool { return len(listed(objstore.ManifestPrefix)) == 1 })
	if now := listed(objstore.TilePrefix); !slices.Equal(now, tiles) {
		t.Fatalf("tiles are %q, were %q before the sweep, and none is full", now, tiles)
	}
	if now := listed(objstore.CheckpointPrefix); !slices.Equal(now, ends) {
		t.Fatalf("checkpoints %q, before the sweep %q", now, ends)
	}
	p, err := archive.Read(t.Context(), c.Store)
	if err != nil || p.Name != states[len(states)-1] {
		t.Fatal(err)
	}
}
