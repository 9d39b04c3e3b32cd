package node

import (
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tier"
)

func keepPrefix(prefix string) func(*tier.Options) {
	return func(o *tier.Options) { o.Region = &tier.RegionRule{Prefixes: [][]byte{[]byte(prefix)}} }
}

// TestTierRegionRule uses segments whose key ranges all span every prefix.
func TestTierRegionRule(t *testing.T) {
	c := newTierCluster(t, 1, func(o *tier.Options) { keepPrefix("us/")(o); o.MinAge, o.FetchReads = 100*time.Hour, 1 }, nil)
	n := c.leader()
	for i, key := range []string{"eu/1", "us/1", "us"} {
		for _, key := range []string{"a", key, "z"} {
			c.mustWrite(n, key, "value")
		}
		c.sealAll(n)
		c.until("a segment", func() bool { return len(n.ledger.Placements()) > i })
	}
	expect := func(when, want string) {
		t.Helper()
		c.tick(60)
		got := ""
		for _, p := range n.ledger.Placements() {
			got += map[bool]string{true: "c", false: "."}[p.Cold]
		}
		if got != want {
			t.Fatalf("%s the cold segments are %s, want %s", when, got, want)
		}
	}
	expect("without objects", "...")
	if _, err := c.runRound(n, false); err != nil {
		t.Fatal(err)
	}
	expect("with objects", "c.c")
	for range 20 {
		if _, err := n.ledger.Get([]byte("eu/1"), ledger.Selector{}); err != nil {
			t.Fatal(err)
		}
	}
	expect("after reads", "c.c")
	if r, err := c.runRound(n, true); err != nil || len(r.Evicted) > 0 {
		t.Fatalf("a request to evict: %+v, %v", r, err)
	}
	c.fsys(n).SetLimit(c.fsys(n).Used() + 20<<20)
	expect("on a disk that is nearly full", "ccc")
	c.freeDisk(1)
	expect("with free space again", "c.c")
}

// TestSnapshotFollowsRegionRule checks that a snapshot does not copy segments that would be evicted
// immediately.
func TestSnapshotFollowsRegionRule(t *testing.T) {
	c, lag := newLaggingTierCluster(t, 3, nil)
	keepPrefix("us/")(lag.opts.Tier)
	lag.opts.Tier.Interval = time.Hour // so that no round evicts the copied segments
	c.restartAndCatchUp(lag)
	if cold := c.coldCount(lag.node); cold < 3 {
		t.Errorf("%d of %d segments were left in the store", cold, len(lag.node.ledger.Placements()))
	}
}
