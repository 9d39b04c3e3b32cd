package tier_test

import (
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/vfs"
)

// TestSweepWaitsForAbsentMember checks that a partitioned member can read its evicted segments
// however long ago the others compacted them, that the leader reports the hold, and that both
// remedies end it.
func TestSweepWaitsForAbsentMember(t *testing.T) {
	for _, remedy := range []string{"return", "leave"} {
		t.Run(remedy, func(t *testing.T) {
			c := nodetest.NewTierCluster(t, 3, func(o *tier.Options) { o.DeleteAfter = time.Hour }, nil)
			c.Fill(3)
			absent := c.Follower()
			id := absent.ID()
			if _, err := c.RunRound(absent, true); err != nil || c.ColdCount(absent) == 0 {
				t.Fatalf("nothing was evicted: %v", err)
			}
			leader := func() (n *node.Node) { // c.Leader would wait for the absent member too
				c.Until("a leader", func() bool {
					return !c.OnAllNodes(func(x *node.Node) bool { n = x; return !x.Driver().TierDaemon().IsLeader() })
				})
				return n
			}
			inputs := c.Objects()
			c.Lost = func(p nodetest.Packet) bool { return p.From == id || p.To == id }
			for _, w := range leader().Ledger().MergesLeft(true) {
				if _, err := c.AwaitOutcome(c.BeginCommand(leader(), w.Data)); err != nil {
					t.Fatal(err)
				}
			}
			passHours(c, 3)
			restarted := leader().ID() // the next leader has no contact with the member at all
			c.Kill(restarted)
			c.Open(c.Member(restarted))
			passHours(c, 3)
			if left := c.Objects(); slices.ContainsFunc(inputs, func(name string) bool { return !slices.Contains(left, name) }) {
				t.Fatalf("of the inputs %q, the store has %q", inputs, left)
			}
			for key, value := range c.Wrote {
				if e, err := absent.Ledger().Get([]byte(key), ledger.Selector{}); err != nil || string(e.Value) != value {
					t.Fatalf("%s: %v", key, err)
				}
			}
			if s := leader().TierStatus(); s.Code != condition.SweepHeld || !strings.Contains(s.Problem, "scribe leave") {
				t.Errorf("the leader reports %s: %q", s.Code, s.Problem)
			}
			if remedy == "return" {
				c.Lost = nil
			} else {
				c.Kill(id)
				if err := c.AwaitChange(leader().Driver().BeginChange(membership.ForceLeave, id, c.Now.Add(10*time.Second))); err != nil {
					t.Fatal(err)
				}
			}
			passHours(c, 2)
			c.CheckOneEach()
			c.CheckAll()
			if s := leader().TierStatus(); s.Problem != "" {
				t.Errorf("the leader still reports %q", s.Problem)
			}
		})
	}
}

// A member that cannot write segments has the record of a compaction, but cannot switch to its output.
func TestSweepWaitsForMemberThatCannotWriteSegments(t *testing.T) {
	c := nodetest.NewTierCluster(t, 3, func(o *tier.Options) { o.DeleteAfter = time.Hour }, nil)
	c.Fill(3)
	m, isReadOnly := c.Member(c.Follower().ID()), false
	m.Hook = func(op vfs.Op) vfs.Decision {
		if isReadOnly && op.Kind == vfs.OpCreate && strings.Contains(op.Name, "/segments/") {
			return vfs.Decision{Err: syscall.EROFS}
		}
		return vfs.Decision{}
	}
	c.Kill(m.ID)
	c.Restart(m.ID)
	c.Tick(50)
	c.EvictAll(m.Node)

	isReadOnly = true
	leader := c.Leader()
	for _, w := range leader.Ledger().MergesLeft(true) {
		if _, err := c.AwaitOutcome(c.BeginCommand(leader, w.Data)); err != nil {
			t.Fatal(err)
		}
	}
	passHours(c, 4)
	for key, value := range c.Wrote {
		if e, err := m.Node.Ledger().Get([]byte(key), ledger.Selector{}); err != nil || string(e.Value) != value {
			t.Fatalf("%s: %v", key, err)
		}
	}
	if s := leader.TierStatus(); s.Code != condition.SweepHeld {
		t.Errorf("the leader reports %s: %q", s.Code, s.Problem)
	}

	isReadOnly = false
	passHours(c, 3)
	c.CheckOneEach()
	c.CheckAll()
}

func passHours(c *nodetest.TierCluster, hours int) {
	for range 3 * hours {
		c.Now = c.Now.Add(20 * time.Minute)
		c.Tick(10)
	}
}
