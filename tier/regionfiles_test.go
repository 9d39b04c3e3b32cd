package tier_test

import (
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tier"
)

func keepPrefix(prefix string) func(*tier.Options) {
	return func(o *tier.Options) { o.Region = &tier.RegionRule{Prefixes: [][]byte{[]byte(prefix)}} }
}

// TestTierRegionRule uses segments whose key ranges all span every prefix.
func TestTierRegionRule(t *testing.T) {
	c := nodetest.NewTierCluster(t, 1, func(o *tier.Options) { keepPrefix("us/")(o); o.MinAge, o.FetchReads = 100*time.Hour, 1 }, nil)
	n := c.Leader()
	for i, key := range []string{"eu/1", "us/1", "us"} {
		for _, key := range []string{"a", key, "z"} {
			c.MustWrite(n, key, "value")
		}
		c.SealAll(n)
		c.Until("a segment", func() bool { return len(n.Ledger().Placements()) > i })
	}
	expect := func(when, want string) {
		t.Helper()
		c.Tick(60)
		got := ""
		for _, p := range n.Ledger().Placements() {
			got += map[bool]string{true: "c", false: "."}[p.Cold]
		}
		if got != want {
			t.Fatalf("%s the cold segments are %s, want %s", when, got, want)
		}
	}
	expect("without objects", "...")
	if _, err := c.RunRound(n, false); err != nil {
		t.Fatal(err)
	}
	expect("with objects", "c.c")
	for range 20 {
		if _, err := n.Ledger().Get([]byte("eu/1"), ledger.Selector{}); err != nil {
			t.Fatal(err)
		}
	}
	expect("after reads", "c.c")
	if r, err := c.RunRound(n, true); err != nil || len(r.Evicted) > 0 {
		t.Fatalf("a request to evict: %+v, %v", r, err)
	}
	c.FSOf(n).SetLimit(c.FSOf(n).Used() + 20<<20)
	expect("on a disk that is nearly full", "ccc")
	c.FreeDisk(1)
	expect("with free space again", "c.c")
}

// TestSnapshotFollowsRegionRule checks that a snapshot does not copy segments that would be evicted
// immediately.
func TestSnapshotFollowsRegionRule(t *testing.T) {
	c, lag := nodetest.NewLaggingTierCluster(t, 3, nil)
	keepPrefix("us/")(lag.Options.Tier)
	lag.Options.Tier.Interval = time.Hour // so that no round evicts the copied segments
	c.RestartAndCatchUp(lag)
	if cold := c.ColdCount(lag.Node); cold < 3 {
		t.Errorf("%d of %d segments were left in the store", cold, len(lag.Node.Ledger().Placements()))
	}
}
