package catchup

import (
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/vfs"
)

// TestFetch checks that little more than the missing bytes is fetched, and that both sources
// contribute.
func TestFetch(t *testing.T) {
	c := newCopyNet(t, 3)
	taker, leader, other := c.members[0], c.members[1], c.members[2]
	for range 3 {
		c.segment(20_000, taker, leader, other)
	}
	for range 6 {
		c.segment(20_000, leader, other)
	}
	given := map[uint64]int{}
	c.intercept = func(p bulkPacket) []bulkPacket {
		if f, err := parseBulk(p.payload); err == nil && f.kind == bulkChunk {
			given[p.from] += len(f.data)
		}
		return []bulkPacket{p}
	}
	taker.fetchFrom(leader)
	c.fetch(taker)
	c.checkSame(taker, leader)
	want := segmentBytes(leader.l, 3)
	if c.bytes < want || c.bytes > want+want/25 {
		t.Errorf("%d bytes came for %d that were missing", c.bytes, want)
	}
	if given[leader.id] < want/4 || given[other.id] < want/4 {
		t.Errorf("the peers gave %v", given)
	}
	if got := testutil.ToFloat64(taker.s.metrics.fetchedBytes); int(got) != c.bytes {
		t.Errorf("%v bytes are counted, %d came", got, c.bytes)
	}
	// The next snapshot transfers only new data.
	c.bytes = 0
	c.segment(5_000, leader, other)
	taker.fetchFrom(leader)
	c.fetch(taker)
	c.checkSame(taker, leader)
	if c.bytes > 10_000 {
		t.Errorf("%d bytes came for one small segment", c.bytes)
	}
}

// TestFetchEndsWhenTheLogCatchesUp checks that a goal is dropped once the log reaches it.
func TestFetchEndsWhenTheLogCatchesUp(t *testing.T) {
	c := newCopyNet(t, 2)
	taker, leader := c.members[0], c.members[1]
	c.segment(5_000, leader)
	taker.fetchFrom(leader)
	c.intercept = func(bulkPacket) []bulkPacket { return nil }
	for range 100 {
		c.step()
	}
	if taker.s.Progress() == "" {
		t.Fatal("nothing is being fetched")
	}
	for _, data := range leader.log {
		c.apply(data, taker)
	}
	c.run(func() bool { return taker.s.Progress() == "" })
	if taker.s.needsPolling() || taker.stagedCount != 0 {
		t.Fatal("the fetch did not stop")
	}
}

// TestFetchTakesANewerGoal checks that a newer goal replaces an unreachable one.
func TestFetchTakesANewerGoal(t *testing.T) {
	c, taker, leader, other := newLaggingNet(t)
	down := true
	c.intercept = func(p bulkPacket) []bulkPacket {
		if down {
			return nil
		}
		return []bulkPacket{p}
	}
	taker.fetchFrom(leader)
	for range 300 {
		c.step()
	}
	c.segment(5_000, leader, other)
	taker.fetchFrom(other)
	down = false
	c.fetch(taker)
	c.checkSame(taker, leader)
	for range 100 {
		c.step()
	}
	if taker.s.needsPolling() || taker.stagedCount != 0 || taker.s.Progress() != "" {
		t.Fatal("the fetcher is still active after completion")
	}
}

// TestFetchContinuesWithoutLeader checks that another member supplies the whole snapshot if the
// offering member is down.
func TestFetchContinuesWithoutLeader(t *testing.T) {
	for _, at := range []int{0, 5, 20, 40} {
		c, taker, leader, other := newLaggingNet(t)
		n := 0
		c.intercept = func(p bulkPacket) []bulkPacket {
			if n++; n > at && (p.from == leader.id || p.to == leader.id) {
				return nil
			}
			return []bulkPacket{p}
		}
		taker.fetchFrom(leader)
		c.fetch(taker)
		c.checkSame(taker, other)
	}
}

// TestFetchOfMergedSegments has one source permanently down while the others have merged the
// missing segments. The fetcher must request a newer manifest that lists the merged segment.
func TestFetchOfMergedSegments(t *testing.T) {
	c := newCopyNet(t, 4)
	taker, leader, other, gone := c.members[0], c.members[1], c.members[2], c.members[3]
	for range 4 {
		c.segment(6_000, leader, other)
	}
	merged := false
	c.intercept = func(p bulkPacket) []bulkPacket {
		if f, err := parseBulk(p.payload); err != nil || p.to == gone.id || f.kind == bulkChunkRequest && !merged {
			return nil
		}
		return []bulkPacket{p}
	}
	taker.fetchFrom(leader)
	c.run(func() bool { return taker.s.phase == phaseCopy })
	c.now = c.now.Add(2 * keepManifestFor) // as after a restart, the sender no longer retains the segments
	c.step()
	merged = true
	for _, w := range leader.l.DueMerges() {
		c.apply(w.Data, leader, other)
	}
	c.compact(leader, other)
	for _, d := range leader.l.MergedRoots() {
		c.apply(ledger.RecordCommand(d).Data, leader, other)
	}
	c.compact(leader, other)
	if n := len(leader.l.Manifest().Segments); n != 1 {
		t.Fatalf("%d segments are left", n)
	}
	taker.fetchFrom(leader) // the leader repeats its offer
	c.fetch(taker)
	c.checkSame(taker, leader)
}

// TestFetchOnAFullDisk checks that a fetch waits for disk space and then resumes.
func TestFetchOnAFullDisk(t *testing.T) {
	c, taker, leader, _ := newLaggingNet(t)
	taker.mem.SetLimit(taker.mem.Used() + 3_000)
	taker.fetchFrom(leader)
	for range 400 {
		c.step()
	}
	if taker.stagedCount != 0 {
		t.Fatal("the snapshot fit on the full disk")
	}
	taker.mem.SetLimit(0)
	c.fetch(taker)
	c.checkSame(taker, leader)
}

// TestRebuildingFetches checks that a member opened without its state fetches the segments that
// fail verification, even if its peers' manifest is no newer than its own was.
func TestRebuildingFetches(t *testing.T) {
	c := newCopyNet(t, 2)
	victim, other := c.members[0], c.members[1]
	for range 4 {
		c.segment(6_000, victim, other)
	}
	segments := victim.l.Manifest().Segments
	for i, spoil := range []func(name string) error{
		func(name string) error { return victim.mem.Remove(name) },
		func(name string) error {
			f, err := victim.mem.OpenRW(name)
			if err != nil {
				return err
			}
			_, err = f.WriteAt([]byte("damage"), 2_000)
			return err
		},
	} {
		if err := spoil("data/segments/" + segments[i+1].ID + ".seg"); err != nil {
			t.Fatal(err)
		}
	}
	victim.rebuild = true
	victim.restart(vfs.CrashOptions{Keep: vfs.KeepAll})
	victim.s.SetGoal(Goal{From: other.id, Index: 1, Peers: victim.others()})
	c.fetch(victim)
	c.checkSame(victim, other)
	if want := int(segments[1].Bytes + segments[2].Bytes); c.bytes < want || c.bytes > want+want/5 {
		t.Errorf("%d bytes came for %d", c.bytes, want)
	}
}

// TestFetchKeepsToItsRate checks the rate limit over several simulated seconds, with two
// unthrottled sources and while the member rereads data fetched before a restart.
func TestFetchKeepsToItsRate(t *testing.T) {
	c := newCopyNet(t, 3)
	taker, leader, other := c.members[0], c.members[1], c.members[2]
	for range 6 {
		c.segment(6_000, leader, other)
	}
	taker.rate = 4_000
	taker.restart(vfs.CrashOptions{Keep: vfs.KeepAll})
	taker.fetchFrom(leader)
	began, restarted, back, examined := c.now, false, time.Time{}, time.Time{}
	encoded, _, err := leader.l.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	manifest := float64(len(encoded)) // sent in one burst after each start, and possibly requested again
	c.run(func() bool {
		passed := c.now.Sub(began)
		if most := float64(taker.rate)*(passed.Seconds()+0.25) + 2*testChunk + 3*manifest; float64(c.bytes) > most {
			t.Fatalf("%d bytes in %v", c.bytes, passed)
		}
		if !restarted && c.bytes > 20_000 {
			taker.restart(vfs.CrashOptions{Keep: vfs.KeepAll})
			taker.fetchFrom(leader)
			restarted = true
			back = c.now
		}
		if restarted && examined.IsZero() && taker.s.phase == phaseCopy {
			examined = c.now
		}
		return taker.stagedCount > 0
	})
	if passed, want := c.now.Sub(began), time.Duration(c.bytes/int(taker.rate))*time.Second; !restarted || passed > 2*want {
		t.Fatalf("%d bytes took %v", c.bytes, passed)
	}
	// Three segments had arrived. Rereading one costs an eighth of fetching it, charged before the
	// next.
	if took := examined.Sub(back); took < 2*6_000/readDiscount*time.Second/4_000*9/10 {
		t.Fatalf("what had come was read again in %v", took)
	}
	c.install(taker)
	c.checkSame(taker, leader)
}
