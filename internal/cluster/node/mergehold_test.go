package node

import (
	"slices"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
)

func hasMerge(l *ledger.Ledger) bool {
	return slices.ContainsFunc(l.WantedMerges(), func(w ledger.Want) bool { return w.Key.IsMerge() })
}

// TestNoMergesWhileAMemberCopies: the leader plans none, although there are some to plan, until the member is there; then
// they are made, by all. A member that is killed on the way finds again what it has fetched.
func TestNoMergesWhileAMemberCopies(t *testing.T) {
	c, _ := lags(t)
	c.restart(3)
	c.member(3).lazy["fetch"] = true
	lead := c.leader()
	c.until("the leader knows that node 3 copies", func() bool { return lead.loop.maintenance.hold.active })
	before := len(lead.ledger.Manifest().Segments)
	c.fillSegments(8)
	if now := len(lead.ledger.Manifest().Segments); now != before+8 || !hasMerge(lead.ledger) {
		t.Fatalf("%d segments were %d, and 8 were made", now, before)
	}
	c.kill(3)
	c.tick(20)
	c.restart(3)
	c.tick(20)
	if !hasMerge(lead.ledger) {
		t.Fatal("a merge was planned before the member that was killed was back")
	}
	c.caughtUp()
	installed := counted(t, c.node(3), "scribe_node_snapshots_installed_total")
	if installed != 1 {
		t.Fatalf("%v snapshots were installed", installed)
	}
	c.until("the merges are made", func() bool {
		return !slices.ContainsFunc(c.nodes, func(m *machine) bool { return hasMerge(m.node.ledger) })
	})
	c.agree()
}

// TestMergesAreHeldForAWhile: they are not held for ever by a member that does not get on, nor any longer than it takes to
// notice that one has gone.
func TestMergesAreHeldForAWhile(t *testing.T) {
	seconds := func(d time.Duration) uint64 { return uint64(d / time.Second) }
	var h compactionHold
	const limit, after = uint64(maxCompactionHold / time.Second), uint64(compactionHoldGrace / time.Second)
	for now := uint64(5); now <= 5+2*limit; now++ {
		h.tick(now, true, seconds)
		if got := h.isHolding(now, seconds); got != (now-5 <= limit) {
			t.Fatalf("held is %v after %d s", got, now-5)
		}
	}
	h = compactionHold{}
	h.tick(100, true, seconds)
	for now := uint64(101); now < 200; now++ {
		h.tick(now, false, seconds)
		if got := h.isHolding(now, seconds); got != (now-100 <= after) {
			t.Fatalf("held is %v %d s after the copying ended", got, now-100)
		}
	}
	h.tick(200, true, seconds)
	if !h.isHolding(200, seconds) {
		t.Fatal("the next one is not waited for")
	}
}
