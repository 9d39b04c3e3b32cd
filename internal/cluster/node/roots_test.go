package node_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/ledger"
)

func isRoots(p nodetest.Packet) bool {
	return len(p.Request) > 0 && node.RequestKind(p.Request[0]) == node.RequestRoots
}

// tamperRoots flips a bit of every root in p, if p is a root report from a node for which selects
// returns true.
func tamperRoots(p nodetest.Packet, selects func(from uint64) bool) nodetest.Packet {
	if !isRoots(p) || !selects(p.From) {
		return p
	}
	p.Request = node.FalsifyRoots(p.Request)
	return p
}

// fillForRoots writes enough entries for a few segments and root checks.
func fillForRoots(c *nodetest.Cluster, prefix string) {
	c.T.Helper()
	n := c.Leader()
	for i := range 40 {
		c.MustWrite(n, fmt.Sprintf("%s-%03d", prefix, i), string(make([]byte, 1000)))
	}
}

func recordedSegments(n *node.Node) int { return len(n.Ledger().Manifest().Segments) }

func withFrequentChecks(o *node.Options) { o.Ledger.CheckEvery = 16 }

// TestRootsNeedQuorum checks that no segment or ledger root is recorded until the other members
// have reported it too.
func TestRootsNeedQuorum(t *testing.T) {
	c := nodetest.NewCluster(t, 3, withFrequentChecks)
	c.Leader()
	c.Lost = isRoots
	fillForRoots(c, "a")
	c.Tick(5)
	for _, m := range c.Machines {
		if n := recordedSegments(m.Node); n > 0 {
			t.Fatalf("node %d recorded %d segments without a quorum", m.ID, n)
		}
		if len(m.Node.Ledger().PendingChecks()) == 0 {
			t.Fatalf("node %d has no pending root check", m.ID)
		}
	}
	c.Lost = nil
	c.Until("all segments recorded, all roots agreed on", func() bool {
		return !slices.ContainsFunc(c.Machines, func(m *nodetest.Machine) bool {
			return recordedSegments(m.Node) < 2 || len(m.Node.Ledger().BuiltRoots())+len(m.Node.Ledger().PendingChecks()) > 0
		})
	})
	c.AwaitEqualLedgers()
}

// TestOneVoterDisagrees checks that the other two voters still form a quorum.
func TestOneVoterDisagrees(t *testing.T) {
	c := nodetest.NewCluster(t, 3, withFrequentChecks)
	odd := c.Follower().ID()
	c.Edit = func(p nodetest.Packet) nodetest.Packet {
		return tamperRoots(p, func(from uint64) bool { return from == odd })
	}
	fillForRoots(c, "a")
	c.Until("segments are recorded", func() bool { return recordedSegments(c.Leader()) >= 2 })
}

// TestQuorumDisagreesWithLeader checks that the leader is then treated as diverged. It records no
// root and marks itself for a rebuild, and the other members continue without it.
func TestQuorumDisagreesWithLeader(t *testing.T) {
	t.Run("segment root", func(t *testing.T) { testQuorumDisagrees(t, func(o *node.Options) { o.Ledger.CheckEvery = 1 << 20 }) })
	t.Run("ledger root", func(t *testing.T) {
		testQuorumDisagrees(t, func(o *node.Options) { o.Ledger.CheckEvery, o.Ledger.SealBytes = 16, 64<<20 })
	})
}

func testQuorumDisagrees(t *testing.T, edit func(*node.Options)) {
	c := nodetest.NewCluster(t, 3, edit)
	lead := c.Leader()
	c.MustWrite(lead, "before", "")
	c.Edit = func(p nodetest.Packet) nodetest.Packet { return tamperRoots(p, func(uint64) bool { return true }) }
	for i := range 40 {
		if lead.Err() != nil {
			break
		}
		lead.Driver().Begin(nodetest.Put(fmt.Sprint("key-", i), string(make([]byte, 1000))), c.Now)
		c.Tick(1)
	}
	var diverged *ledger.DivergedError
	if !errors.As(lead.Err(), &diverged) {
		t.Fatalf("leader error = %v, want a DivergedError", lead.Err())
	}
	if !lead.NeedsRebuild() {
		t.Error("the leader does not want a rebuild")
	}
	if st := lead.Status(); st.Ready || st.Fault == "" {
		t.Errorf("want a fault, got status %+v", st)
	}
	c.Edit = nil
	c.Kill(lead.ID())
	c.MustWrite(c.Leader(), "after", "")
}
