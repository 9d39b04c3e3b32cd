package node

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tier"
)

// TestSweepWaitsForAbsentMember checks that a partitioned member can read its evicted segments
// however long ago the others compacted them, that the leader reports the hold, and that both
// remedies end it.
func TestSweepWaitsForAbsentMember(t *testing.T) {
	for _, remedy := range []string{"return", "leave"} {
		t.Run(remedy, func(t *testing.T) {
			c := newTierCluster(t, 3, func(o *tier.Options) { o.DeleteAfter = time.Hour }, nil)
			hours := func(n int) {
				for range 3 * n {
					c.now = c.now.Add(20 * time.Minute)
					c.tick(10)
				}
			}
			c.fill(3)
			absent := c.follower()
			id := absent.opts.NodeID
			if _, err := c.runRound(absent, true); err != nil || c.coldCount(absent) == 0 {
				t.Fatalf("nothing was evicted: %v", err)
			}
			leader := func() (n *Node) { // c.leader would wait for the absent member too
				c.until("a leader", func() bool {
					return !c.onAllNodes(func(x *Node) bool { n = x; return !x.tier.IsLeader() })
				})
				return n
			}
			inputs := c.objects()
			c.lost = func(p packet) bool { return p.from == id || p.to == id }
			for _, w := range leader().ledger.MergesLeft(true) {
				if _, err := c.awaitOutcome(c.beginCommand(leader(), w.Data)); err != nil {
					t.Fatal(err)
				}
			}
			hours(3)
			restarted := leader().opts.NodeID // the next leader has no contact with the member at all
			c.kill(restarted)
			c.open(c.member(restarted))
			hours(3)
			if left := c.objects(); slices.ContainsFunc(inputs, func(name string) bool { return !slices.Contains(left, name) }) {
				t.Fatalf("of the inputs %q, the store has %q", inputs, left)
			}
			for key, value := range c.wrote {
				if e, err := absent.ledger.Get([]byte(key), ledger.Selector{}); err != nil || string(e.Value) != value {
					t.Fatalf("%s: %v", key, err)
				}
			}
			if s := leader().TierStatus(); s.Code != condition.SweepHeld || !strings.Contains(s.Problem, "scribe leave") {
				t.Errorf("the leader reports %s: %q", s.Code, s.Problem)
			}
			if remedy == "return" {
				c.lost = nil
			} else {
				c.kill(id)
				if err := c.awaitChange(leader().Driver().BeginChange(membership.ForceLeave, id, c.now.Add(10*time.Second))); err != nil {
					t.Fatal(err)
				}
			}
			hours(2)
			c.checkOneEach()
			c.checkAll()
			if s := leader().TierStatus(); s.Problem != "" {
				t.Errorf("the leader still reports %q", s.Problem)
			}
		})
	}
}
