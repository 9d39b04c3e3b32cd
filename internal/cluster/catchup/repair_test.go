package catchup

import (
	"errors"
	"testing"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/vfs"
)

// TestFetchRepairs: a damaged segment is fetched whole from another member while the ledger goes on. When no member has its
// file, the node is told that it must rebuild its state.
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
		t.Fatalf("the damage is not seen: %v", err)
	}
	c.run(func() bool { return read() == nil })
	for range 100 {
		c.step()
	}
	if victim.failed != nil || victim.s.busy() {
		t.Fatalf("it goes on: %v", victim.failed)
	}
	if want := int(victim.l.Manifest().Segments[2].Bytes); c.bytes > want+want/10 {
		t.Errorf("%d bytes came for a file of %d", c.bytes, want)
	}
	c.checkSame(victim, c.members[1])

	spoil()
	c.intercept = func(p bulkPacket) []bulkPacket {
		if f, err := parseBulk(p.payload); err == nil && f.kind == bulkChunk {
			p.payload = (&bulkFrame{kind: bulkRefusal, id: f.id}).encode()
		}
		return []bulkPacket{p}
	}
	if err := read(); !errors.As(err, &corrupt) {
		t.Fatalf("the damage is not seen: %v", err)
	}
	c.run(func() bool { return victim.failed != nil })
	if !errors.As(victim.failed, &corrupt) {
		t.Fatalf("the node is told %v", victim.failed)
	}
}

// TestRepairingUntilReported: a repair counts as under way until Options.Repaired has returned, or its waiters would think
// that it had failed.
func TestRepairingUntilReported(t *testing.T) {
	c := newCopyNet(t, 2)
	victim := c.members[0]
	c.segment(6_000, c.members...)
	id := victim.l.Manifest().Segments[0].ID
	told, mends := 0, false
	victim.s.opts.Repaired = func(string, string) { told, mends = told+1, victim.s.Repairing(id) }
	victim.damageFile(id)
	victim.s.Repair(id, "damaged")
	if !victim.s.Repairing(id) {
		t.Fatal("a damaged file that a member has is not going to be repaired")
	}
	c.run(func() bool { return !victim.s.AwaitsRepair(id) })
	if told != 1 || !mends || victim.s.Repairing(id) {
		t.Fatalf("told %d times, under way then %v, afterwards %v", told, mends, victim.s.Repairing(id))
	}
}

// TestRepairYieldsToSnapshot: no source that answers has the damaged segment, and one is gone for good. The fetcher takes the
// snapshot that the leader offers meanwhile.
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
			p.payload = (&bulkFrame{kind: bulkRefusal, id: f.id}).encode()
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
	c.run(func() bool { return len(victim.s.segments) == 1 && victim.s.segments[0].refusals == 2 })
	c.segment(6_000, leader, other)
	victim.fetchFrom(leader)
	offered = true
	c.fetch(victim)
	c.run(func() bool { return !victim.s.busy() }) // the file is in the snapshot, too, and then repaired
	c.checkSame(victim, leader)
}
