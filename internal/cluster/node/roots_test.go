package node

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/ledger"
)

func isRoots(p packet) bool { return len(p.request) > 0 && requestKind(p.request[0]) == requestRoots }

// tamperRoots flips a bit of every root in p, if p is a root report from a node for which selects
// returns true.
func tamperRoots(p packet, selects func(from uint64) bool) packet {
	if !isRoots(p) || !selects(p.from) {
		return p
	}
	r, err := parseRootReport(slices.Clone(p.request))
	if err != nil {
		panic(err)
	}
	for i := range r.segments {
		r.segments[i].Root[0] ^= 1
	}
	for i := range r.checks {
		r.checks[i].Root[0] ^= 1
	}
	p.request = r.encode()
	return p
}

// fill writes enough entries for a few segments and root checks.
func (c *cluster) fill(prefix string) {
	c.t.Helper()
	n := c.leader()
	for i := range 40 {
		c.mustWrite(n, fmt.Sprintf("%s-%03d", prefix, i), string(make([]byte, 1000)))
	}
}

func recordedSegments(n *Node) int { return len(n.Ledger().Manifest().Segments) }

func withFrequentChecks(o *Options) { o.Ledger.CheckEvery = 16 }

// TestRootsNeedQuorum checks that no segment or ledger root is recorded until the other members
// have reported it too.
func TestRootsNeedQuorum(t *testing.T) {
	c := newCluster(t, 3, withFrequentChecks)
	c.leader()
	c.lost = isRoots
	c.fill("a")
	c.tick(5)
	for _, m := range c.nodes {
		if n := recordedSegments(m.node); n > 0 {
			t.Fatalf("node %d recorded %d segments without a quorum", m.id, n)
		}
		if len(m.node.ledger.PendingChecks()) == 0 {
			t.Fatalf("node %d has no pending root check", m.id)
		}
	}
	c.lost = nil
	c.until("all segments recorded, all roots agreed on", func() bool {
		return !slices.ContainsFunc(c.nodes, func(m *machine) bool {
			return recordedSegments(m.node) < 2 || len(m.node.ledger.BuiltRoots())+len(m.node.ledger.PendingChecks()) > 0
		})
	})
	c.awaitEqualLedgers()
}

// TestOneVoterDisagrees checks that the other two voters still form a quorum.
func TestOneVoterDisagrees(t *testing.T) {
	c := newCluster(t, 3, withFrequentChecks)
	odd := c.follower().opts.NodeID
	c.edit = func(p packet) packet { return tamperRoots(p, func(from uint64) bool { return from == odd }) }
	c.fill("a")
	c.until("segments are recorded", func() bool { return recordedSegments(c.leader()) >= 2 })
}

// TestQuorumDisagreesWithLeader checks that the leader is then treated as diverged. It records no
// root and marks itself for a rebuild, and the other members continue without it.
func TestQuorumDisagreesWithLeader(t *testing.T) {
	t.Run("segment root", func(t *testing.T) { testQuorumDisagrees(t, func(o *Options) { o.Ledger.CheckEvery = 1 << 20 }) })
	t.Run("ledger root", func(t *testing.T) {
		testQuorumDisagrees(t, func(o *Options) { o.Ledger.CheckEvery, o.Ledger.SealBytes = 16, 64<<20 })
	})
}

func testQuorumDisagrees(t *testing.T, edit func(*Options)) {
	c := newCluster(t, 3, edit)
	lead := c.leader()
	c.mustWrite(lead, "before", "")
	c.edit = func(p packet) packet { return tamperRoots(p, func(uint64) bool { return true }) }
	for i := range 40 {
		if lead.Err() != nil {
			break
		}
		lead.Driver().Begin(put(fmt.Sprint("key-", i), string(make([]byte, 1000))), c.now)
		c.tick(1)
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
	c.edit = nil
	c.kill(lead.opts.NodeID)
	c.mustWrite(c.leader(), "after", "")
}
