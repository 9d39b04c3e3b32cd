package catchup

import (
	"errors"
	"testing"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/vfs"
)

// TestFetchRepairs checks that a corrupt segment is fetched from another member while the ledger
// keeps running. If no member has the file, the node is instructed to rebuild its state.
func TestFetchRepairs(t *testing.T) {
	c := newCopyNet(t, 3)
	for range 3 {
		c.segment(6_000, c.members...)
	}
	victim := c.members[0]
	read := func() error { _, err := victim.l.Get([]byte("k/3"), ledger.Selector{}); return err }
	spoil := func() {
		segments := victim.l.Manifest().Segments
		name := "data/segments/" + segments[2].ID + ".seg"
		f, err := victim.mem.OpenRW(name)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		for at := int64(10); at < 5_000; at += 100 {
			if _, err := f.WriteAt([]byte{0xee, 0xee}, at); err != nil {
				t.Fatal(err)
			}
		}
	}
	spoil()
	var corrupt *vfs.CorruptError
	if err := read(); !errors.As(err, &corrupt) {
		t.Fatalf("corruption not detected: %v", err)
	}
	c.run(func() bool { return read() == nil })
	for range 100 {
		c.step()
	}
	if victim.failed != nil || victim.s.needsPolling() {
		t.Fatalf("the repair failed: %v", victim.failed)
	}
	if want := int(victim.l.Manifest().Segments[2].Bytes); c.bytes > want+want/10 {
		t.Errorf("%d bytes came for a file of %d", c.bytes, want)
	}
	c.checkSame(victim, c.members[1])

	spoil()
	c.intercept = func(p bulkPacket) []bulkPacket {
		if f, err := parseBulk(p.payload); err == nil && f.kind == bulkChunk {
			p.payload = (&bulkFrame{kind: bulkRejection, id: f.id}).encode()
		}
		return []bulkPacket{p}
	}
	if err := read(); !errors.As(err, &corrupt) {
		t.Fatalf("corruption not detected: %v", err)
	}
	c.run(func() bool { return victim.failed != nil })
	if !errors.As(victim.failed, &corrupt) {
		t.Fatalf("failures reported to the node: %v", victim.failed)
	}
}

// TestCompactionDuringRepair checks that a repair does not mistake the removed inputs of a
// compaction for corrupt files that no member can replace.
func TestCompactionDuringRepair(t *testing.T) {
	c := newCopyNet(t, 3)
	for range 3 {
		c.segment(6_000, c.members...)
	}
	victim := c.members[0]
	victim.s.Repair(victim.l.Manifest().Segments[0].ID, "suspect")
	if !victim.s.beginRepair() {
		t.Fatal("the repair did not begin")
	}
	for _, merge := range victim.l.MergesLeft(true) {
		c.apply(merge.Data, c.members...)
	}
	c.compact(c.members...)
	for _, d := range victim.l.MergedRoots() {
		c.apply(ledger.RecordCommand(d).Data, c.members...)
	}
	c.compact(c.members...)
	c.flush(c.members...)
	if n := len(victim.l.Manifest().Segments); n != 1 {
		t.Fatalf("%d segments after the compaction", n)
	}
	c.run(func() bool { return victim.failed != nil || !victim.s.needsPolling() })
	if victim.failed != nil {
		t.Fatal(victim.failed)
	}
	c.checkSame(victim, c.members[1])
}

// TestRepairingUntilReported checks that Repairing stays true until Options.Repaired returns.
// Otherwise waiters would conclude that the repair had failed.
func TestRepairingUntilReported(t *testing.T) {
	c := newCopyNet(t, 2)
	victim := c.members[0]
	c.segment(6_000, c.members...)
	id := victim.l.Manifest().Segments[0].ID
	notified, repairing := 0, false
	victim.s.opts.Repaired = func(string, string) { notified, repairing = notified+1, victim.s.Repairing(id) }
	victim.corruptFile(id)
	victim.s.Repair(id, "damaged")
	if !victim.s.Repairing(id) {
		t.Fatal("no repair is pending for a corrupt file that a peer has")
	}
	c.run(func() bool { return !victim.s.AwaitsRepair(id) })
	if notified != 1 || !repairing || victim.s.Repairing(id) {
		t.Fatalf("reported %d times; Repairing was %v during the report and %v afterwards", notified, repairing, victim.s.Repairing(id))
	}
}

// TestRepairYieldsToSnapshot has one source permanently down while the others lack the corrupt
// segment. The fetcher must switch to a snapshot that the leader offers.
func TestRepairYieldsToSnapshot(t *testing.T) {
	c := newCopyNet(t, 4)
	victim, leader, other, gone := c.members[0], c.members[1], c.members[2], c.members[3]
	c.segment(6_000, victim, leader, other)
	offered := false
	c.intercept = func(p bulkPacket) []bulkPacket {
		if p.to == gone.id {
			return nil
		}
		if f, err := parseBulk(p.payload); err == nil && f.kind == bulkChunk && !offered {
			p.payload = (&bulkFrame{kind: bulkRejection, id: f.id}).encode()
		}
		return []bulkPacket{p}
	}
	victim.s.Repair(victim.l.Manifest().Segments[0].ID, "damaged")
	f, err := victim.mem.OpenRW("data/segments/" + victim.l.Manifest().Segments[0].ID + ".seg")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.WriteAt([]byte{0xee, 0xee, 0xee}, 100); err != nil {
		t.Fatal(err)
	}
	c.run(func() bool { return len(victim.s.segments) == 1 && victim.s.segments[0].rejections == 2 })
	c.segment(6_000, leader, other)
	victim.fetchFrom(leader)
	offered = true
	c.fetch(victim)
	c.run(func() bool { return !victim.s.needsPolling() }) // the snapshot includes the file, which repairs it
	c.checkSame(victim, leader)
}
