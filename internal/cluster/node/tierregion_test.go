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

// TestTierRegionRule has segments whose key ranges all span every prefix.
func TestTierRegionRule(t *testing.T) {
	c := newTierCluster(t, 1, func(o *tier.Options) { keepPrefix("us/")(o); o.MinAge, o.FetchReads = 100*time.Hour, 1 }, nil)
	n := c.leader()
	for i, key := range []string{"eu/1", "us/1", "us"} {
		for _, key := range []string{"a", key, "z"} {
			c.mustWrite(n, key, "value")
		}
		c.sealAll(n)
		c.until("a segment", func() bool { return len(n.ledger.Placed()) > i })
	}
	expect := func(when, want string) {
		t.Helper()
		c.tick(60)
		got := ""
		for _, p := range n.ledger.Placed() {
			got += map[bool]string{true: "c", false: "."}[p.Cold]
		}
		if got != want {
			t.Fatalf("%s the cold segments are %s, want %s", when, got, want)
		}
	}
	expect("without objects", "...")
	if _, err := c.round(n, false); err != nil {
		t.Fatal(err)
	}
	expect("with objects", "c.c")
	for range 20 {
		if _, err := n.ledger.Get([]byte("eu/1"), ledger.Selector{}); err != nil {
			t.Fatal(err)
		}
	}
	expect("after reads", "c.c")
	if r, err := c.round(n, true); err != nil || len(r.Evicted) > 0 {
		t.Fatalf("a request to evict: %+v, %v", r, err)
	}
	c.fsys(n).SetLimit(c.fsys(n).Used() + 20<<20)
	expect("on a disk that is nearly full", "ccc")
	c.freeDisk(1)
	expect("with room again", "c.c")
}

// TestSnapshotFollowsTheRegionRule: no segment is copied only to be evicted.
func TestSnapshotFollowsTheRegionRule(t *testing.T) {
	c, lag := laggingTier(t, 3, nil)
	keepPrefix("us/")(lag.opts.Tier)
	lag.opts.Tier.Interval = time.Hour // no round evicts what was copied
	c.caughtUpWith(lag)
	if cold := c.colds(lag.node); cold < 3 {
		t.Errorf("%d of %d segments were left in the store", cold, len(lag.node.ledger.Placed()))
	}
}
