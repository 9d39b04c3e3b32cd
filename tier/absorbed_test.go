package tier_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// A removal is a cluster, and a member of it that is cut off, and does not learn that it is removed.
type removal struct {
	*nodetest.TierCluster
	leader, removed *node.Node
}

// sweepAfterRemoval removes a member that has evicted its segments, compacts those segments, and waits until
// the sweep has deleted their objects. If knowsCompaction is set, the member has the record of the
// compaction, but neither its output nor the record of that output's object.
func sweepAfterRemoval(t *testing.T, knowsCompaction bool) removal {
	c := removal{TierCluster: nodetest.NewTierCluster(t, 3, func(o *tier.Options) { o.DeleteAfter = time.Hour }, nil)}
	c.Fill(3)
	c.leader, c.removed = c.Leader(), c.Follower()
	id := c.removed.ID()
	_, err := c.RunRound(c.removed, true)
	testkit.NoError(t, err)
	inputs := c.Objects()
	cutOff := func(p nodetest.Packet) bool { return p.From == id || p.To == id }

	if !knowsCompaction {
		c.Lost = cutOff
	}
	c.Member(id).Suspended["compact"] = true
	c.Faults = refuseSegments(objstore.OpPut)
	for _, w := range c.leader.Ledger().MergesLeft(true) {
		_, err := c.AwaitOutcome(c.BeginCommand(c.leader, w.Data))
		testkit.NoError(t, err)
	}
	c.Until("the compaction", c.leader.Ledger().MergesDone)
	c.Tick(10)
	c.Lost, c.Faults = cutOff, nil

	testkit.NoError(t, c.AwaitChange(c.leader.Driver().BeginChange(membership.ForceLeave, id, c.Now.Add(10*time.Second))))
	c.Until("the sweep", func() bool {
		c.Now = c.Now.Add(20 * time.Minute)
		c.Tick(10)
		return !slices.Contains(c.Objects(), inputs[0])
	})
	return c
}

func refuseSegments(op objstore.Op) func(objstore.Request) objstore.Fault {
	return func(r objstore.Request) objstore.Fault {
		if r.Op == op && strings.HasPrefix(r.Key, objstore.SegmentPrefix) {
			return objstore.Fault{Kind: objstore.Refused}
		}
		return objstore.Fault{}
	}
}

// readAndScrub reads every key on the removed member, lets its scrubber work, and returns the number of
// reads that failed.
func (c removal) readAndScrub() (failed int) {
	for key, value := range c.Wrote {
		e, err := c.removed.Ledger().Get([]byte(key), ledger.Selector{})
		if err != nil || string(e.Value) != value {
			failed++
		}
	}
	c.Now = c.Now.Add(2 * time.Minute)
	for range 20 {
		_, err := c.removed.Driver().ScrubStep()
		testkit.NoError(c.T, err)
	}
	return failed
}

// TestRemovedMemberRebuildsSweptSegments checks that a member without a leader reads its entries again
// after the sweep has deleted their objects, and that it says why it cannot while its disk is full.
func TestRemovedMemberRebuildsSweptSegments(t *testing.T) {
	for name, knowsCompaction := range map[string]bool{"unknown compaction": false, "recorded compaction": true} {
		t.Run(name, func(t *testing.T) {
			c := sweepAfterRemoval(t, knowsCompaction)
			disk := c.Member(c.removed.ID()).FS
			disk.SetLimit(disk.Used())
			c.Tick(25)
			for range 2 {
				if c.readAndScrub() == 0 {
					t.Fatal("no read needs a swept object")
				}
			}
			damaged := c.removed.Status().Damaged
			if len(damaged) == 0 && !knowsCompaction {
				t.Error("the member reports nothing")
			}
			for _, d := range damaged {
				namesCause := strings.Contains(d.Problem, "has compacted") && strings.Contains(d.Problem, "free ")
				if !namesCause || strings.Contains(d.Problem, "corrupt") || d.Code != condition.Corrupt {
					t.Errorf("the member reports %+v", d)
				}
			}

			disk.SetLimit(1 << 40)
			c.Resume(c.removed.ID())
			for range 3 { // A compaction reports one missing input in each attempt.
				c.Tick(25)
				c.readAndScrub()
			}
			if failed := c.readAndScrub(); failed > 0 {
				t.Errorf("%d reads still fail", failed)
			}
			if damaged := c.removed.Status().Damaged; len(damaged) > 0 {
				t.Errorf("the member still reports %+v", damaged)
			}
		})
	}
}
