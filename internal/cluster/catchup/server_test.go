package catchup

import (
	"syscall"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/vfs"
)

// TestServerReleasesManifests checks that a served snapshot's files are eventually released even if
// no more requests arrive.
func TestServerReleasesManifests(t *testing.T) {
	c := newCopyNet(t, 2)
	taker, leader := c.members[0], c.members[1]
	c.segment(6_000, leader)
	taker.fetchFrom(leader)
	c.fetch(taker)
	server := &leader.s.server
	pause := server.idleTime()
	if pause == 0 || len(server.kept) != 1 {
		t.Fatalf("%d states are held, and it sleeps until it is woken: %v", len(server.kept), pause == 0)
	}
	c.now = c.now.Add(2 * pause)
	server.step()
	if len(server.kept) > 0 || server.idleTime() != 0 {
		t.Fatalf("%d states are held", len(server.kept))
	}
}

// TestServeKeepsToItsRate checks the rate limit over several simulated seconds with two requesting
// members.
func TestServeKeepsToItsRate(t *testing.T) {
	c := newCopyNet(t, 3)
	taker, giver, second := c.members[0], c.members[1], c.members[2]
	for range 6 {
		c.segment(6_000, giver)
	}
	giver.rate = 4_000
	giver.restart(vfs.CrashOptions{Keep: vfs.KeepAll})
	index, _, _ := giver.l.SealPoint()
	began := c.now
	for _, m := range []*copyMember{taker, second} {
		m.s.SetGoal(Goal{From: giver.id, Index: index, Peers: []uint64{giver.id}})
	}
	c.run(func() bool {
		passed := c.now.Sub(began)
		if most := float64(giver.rate)*(passed.Seconds()+0.25) + 2*testChunk + 4_000; float64(c.bytes) > most {
			t.Fatalf("%d bytes in %v", c.bytes, passed)
		}
		return taker.stagedCount > 0 && second.stagedCount > 0
	})
	if passed, want := c.now.Sub(began), time.Duration(c.bytes/int(giver.rate))*time.Second; passed > 2*want {
		t.Fatalf("%d bytes took %v", c.bytes, passed)
	}
}

// TestBulkQueuesAreBounded checks that a flood of requests and responses uses bounded memory.
func TestBulkQueuesAreBounded(t *testing.T) {
	_, taker, leader, _ := newLaggingNet(t)
	part := ledger.SegmentPart{Bytes: 1 << 20}
	for i := range uint64(10_000) {
		leader.s.Receive(taker.id, (&bulkFrame{kind: bulkChunkRequest, id: i, part: part, length: 100}).encode())
		leader.s.Receive(taker.id, (&bulkFrame{kind: bulkChunk, id: i, data: make([]byte, 100)}).encode())
		leader.s.Receive(100+i, (&bulkFrame{kind: bulkManifestRequest, id: i}).encode())
	}
	if n := len(leader.s.server.queue); n > maxServeQueue {
		t.Errorf("%d requests wait", n)
	}
	if n := len(leader.s.inbox); n > maxFetchInbox {
		t.Errorf("%d responses are queued", n)
	}
	of := 0
	for _, r := range leader.s.server.queue {
		if r.from == taker.id {
			of++
		}
	}
	if of > maxServeQueueOfPeer {
		t.Errorf("%d requests of one peer wait", of)
	}
}

// TestNoDescriptorIsNotRejection checks that a member that cannot open a file does not report it as
// absent, which would abort a repair permanently.
func TestNoDescriptorIsNotRejection(t *testing.T) {
	c := newCopyNet(t, 2)
	victim, giver := c.members[0], c.members[1]
	failures := 0
	giver.hook = func(op vfs.Op) (d vfs.Decision) {
		if op.Kind.Opens() && failures > 0 {
			failures--
			d.Err = syscall.EMFILE
		}
		return d
	}
	giver.restart(vfs.CrashOptions{Keep: vfs.KeepAll})
	c.segment(6_000, c.members...)
	failures = 20
	id := victim.l.Manifest().Segments[0].ID
	victim.corruptFile(id)
	victim.s.Repair(id, "damaged by the test")
	c.run(func() bool { return victim.failed != nil || !victim.s.AwaitsRepair(id) })
	if victim.failed != nil || failures > 0 {
		t.Fatalf("the repair has ended with %v, and %d opens are yet to fail", victim.failed, failures)
	}
	c.checkSame(victim, giver)
}
