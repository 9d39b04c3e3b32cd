package catchup

import (
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"
)

// twoRegions has a leader and a follower with the same segments, and three empty members across a
// slow link.
type twoRegions struct {
	*copyNet
	leader, follower *copyMember
	replicas         []*copyMember
	each             time.Duration // transfer time per chunk
	line             []bulkPacket
	longest          int // peak length of the link's queue
	free             time.Time
	dead             uint64
	given            map[uint64]int // segment bytes sent over the link, by sender
}

func newTwoRegions(t *testing.T) *twoRegions {
	c := newCopyNet(t, 5)
	w := &twoRegions{copyNet: c, leader: c.members[0], follower: c.members[1], replicas: c.members[2:],
		each: 100 * time.Millisecond, given: map[uint64]int{}}
	names := []string{1: "eu", "eu", "us", "us", "us"}
	for _, m := range c.members {
		m.s.opts.Region = func(id uint64) (string, bool) { return names[id], names[id] != names[m.id] }
	}
	for range 3 {
		c.segment(20_000, w.leader, w.follower)
	}
	c.intercept = func(p bulkPacket) []bulkPacket {
		if p.from == w.dead || p.to == w.dead {
			return nil
		}
		if f, _ := parseBulk(p.payload); f.kind == bulkChunk && names[p.from] != names[p.to] {
			w.given[p.from] += len(f.data)
			w.line = append(w.line, p)
			w.longest = max(w.longest, len(w.line))
			return nil
		}
		return []bulkPacket{p}
	}
	return w
}

// offer makes the first member fetch from the leader, and the others from the first.
func (w *twoRegions) offer(members ...*copyMember) {
	members[0].fetchFrom(w.leader)
	for _, m := range members[1:] {
		// newer than the relay's snapshot
		m.s.SetGoal(Goal{From: members[0].id, Index: 1 << 20, Peers: m.others(), Relayed: true})
	}
}

func (w *twoRegions) until(done func() bool) {
	w.t.Helper()
	w.run(func() bool {
		if len(w.line) > 0 && !w.now.Before(w.free) {
			p := w.line[0]
			w.line, w.free = w.line[1:], w.now.Add(w.each)
			w.members[p.to-1].s.Receive(p.from, p.payload)
		}
		return done()
	})
}

// finish waits for the members' snapshots and limits how many chunks may have crossed the link
// twice.
func (w *twoRegions) finish(twice int, members ...*copyMember) {
	w.t.Helper()
	for _, m := range members {
		w.until(func() bool { return m.stagedCount > 0 })
		w.install(m)
		w.checkSame(m, w.leader)
	}
	if want := segmentBytes(w.leader.l, 0); w.given[1]+w.given[2] > want+twice*testChunk {
		w.t.Errorf("%v crossed for %d bytes", w.given, want)
	}
}

func TestSnapshotCrossesOnce(t *testing.T) {
	w := newTwoRegions(t)
	w.offer(w.replicas...)
	w.until(func() bool { return w.replicas[0].s.fetched > 10_000 })
	if got := w.replicas[1].s.fetched; got < 8_000 {
		t.Errorf("the neighbour has %d bytes of the relay's 10,000", got)
	}
	w.finish(0, w.replicas...)
	if w.given[w.leader.id] > 0 || w.longest != farWindow {
		t.Errorf("sent: %v, with at most %d chunks in flight", w.given, w.longest)
	}
	if got := testutil.ToFloat64(w.replicas[0].s.metrics.farBytes); int(got) != w.given[w.follower.id] {
		t.Errorf("%v bytes are counted of %v", got, w.given)
	}
}

func TestNeighborServesOfferedSnapshot(t *testing.T) {
	w := newTwoRegions(t)
	for _, m := range w.replicas {
		w.offer(m)
		w.finish(0, m)
	}
}

func TestNextRelayResumesTransfer(t *testing.T) {
	w := newTwoRegions(t)
	w.offer(w.replicas...)
	w.until(func() bool { return w.replicas[1].s.fetched > 30_000 })
	w.dead = w.replicas[0].id
	w.offer(w.replicas[1:]...)
	w.finish(farWindow+2*fetchWindow, w.replicas[1:]...)
}

func TestUnresponsiveRelayIsAbandoned(t *testing.T) {
	w := newTwoRegions(t)
	w.offer(w.replicas[:2]...)
	w.until(func() bool { return w.replicas[1].s.fetched > 30_000 })
	w.dead = w.replicas[0].id
	w.finish(farWindow+2*fetchWindow, w.replicas[1])
}

func TestLeaderServesWhenRemoteFollowerIsDown(t *testing.T) {
	w := newTwoRegions(t)
	w.dead = w.follower.id
	w.offer(w.replicas...)
	w.finish(0, w.replicas...)
}

func TestSlowLinkCausesNoRetransmits(t *testing.T) {
	w := newTwoRegions(t)
	w.each = 3 * time.Second
	w.offer(w.replicas[0])
	w.finish(0, w.replicas[0])
}

func TestWithdrawEndsTheCopy(t *testing.T) {
	w := newTwoRegions(t)
	m := w.replicas[0]
	w.offer(m)
	w.until(func() bool { return m.s.fetched > 0 })
	m.s.Withdraw()
	w.until(func() bool { return len(w.line) == 0 })
	if m.stagedCount > 0 || m.s.Progress() != "" {
		t.Fatalf("the fetch did not stop: %s", m.s.Progress())
	}
	w.offer(m)
	w.finish(farWindow+fetchWindow, m)
}

func TestRelayRetainsSnapshotForSlowNeighbor(t *testing.T) {
	w := newTwoRegions(t)
	relay, slow := w.replicas[0], w.replicas[1]
	slow.s.rate.BytesPerSecond = 500
	w.offer(relay, slow)
	w.finish(0, relay, slow)
	if kept := relay.s.server.kept; len(kept) != 1 || kept[0].index != slow.l.AppliedIndex() {
		t.Errorf("the relay keeps %d manifests, and not the one that was copied", len(kept))
	}
}

func TestLinkStaysBusyAcrossSegments(t *testing.T) {
	w := newTwoRegions(t)
	began := w.now
	w.offer(w.replicas...)
	w.finish(0, w.replicas...)
	if took, least := w.now.Sub(began), time.Duration(segmentBytes(w.leader.l, 0)/testChunk)*w.each; took > least*105/100 {
		t.Errorf("took %v of simulated time, but the link needs only %v", took, least)
	}
}
