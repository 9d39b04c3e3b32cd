package tier_test

import (
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/archive"
)

// TestHigherLevelIsPublished checks that the archive gets a new feature level although the policy
// would wait for days, and that it then comes to rest.
func TestHigherLevelIsPublished(t *testing.T) {
	c := nodetest.NewTierCluster(t, 3, func(o *tier.Options) { o.MinAge = 100 * time.Hour }, nil)
	c.Fill(1)
	mustTier(c, c.Leader(), false)
	publishedLevel := func() uint16 {
		p, err := archive.Read(t.Context(), c.Store)
		if err != nil {
			t.Fatal(err)
		}
		members, _ := raft.ParseMembership(p.State.Members)
		return members.Level
	}
	if level := publishedLevel(); level != 0 {
		t.Fatalf("the archive starts at level %d", level)
	}
	c.Levels = map[uint64]uint16{1: identity.Level, 2: identity.Level, 3: identity.Level}
	c.Until("the archive has the level", func() bool { return publishedLevel() == identity.Level })
	size := readLatest(c).TreeSize
	c.Tick(300)
	if now := readLatest(c).TreeSize; now != size {
		t.Errorf("the archive has grown from %d to %d entries without a write", size, now)
	}
}
