package ledger

import (
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/vfs"
)

// TestMergeLeavesSpace checks that a merge waits, leaving no files, instead of using the space that
// flushes need. Flushes continue, and the merge runs once there is space.
func TestMergeLeavesSpace(t *testing.T) {
	c := newReplicaPair(t)
	for i := range 2 {
		c.segment(i, false)
	}
	r := c.leader
	for range 10 { // until a merge is decided
		if err := flushAll(r.l); err != nil {
			t.Fatal(err)
		}
		c.proposeDue()
	}
	for _, v := range r.l.peekView().tables {
		t.Logf("segment %s, %d bytes", v.Info().ID, v.Info().Bytes)
	}
	limit := func(spare int64) { r.mem.SetLimit(r.mem.Used() + r.l.UnflushedBytes() + spare) }
	limit(compactionMarginBytes)
	if _, err := r.l.CompactStep(); !vfs.IsNoSpace(err) {
		t.Fatalf("a merge that would leave too little: %v", err)
	}
	names, err := r.mem.List("data/segments")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		if strings.HasSuffix(name, temporarySuffix) {
			t.Errorf("%s was not removed", name)
		}
	}
	c.apply(putCommand(t, "more", valueOf(1, 60)))
	c.apply(SealNow())
	if err := flushAll(r.l); err != nil {
		t.Errorf("a flush: %v", err)
	}
	limit(compactionMarginBytes + 1<<20)
	if worked, err := r.l.CompactStep(); !worked || err != nil {
		t.Errorf("with space: %v, %v", worked, err)
	}
}

// TestUnflushedBytes checks that UnflushedBytes is at least the size of the resulting segments.
func TestUnflushedBytes(t *testing.T) {
	for _, size := range []int{0, 10, 250, 5000} {
		r := newReplica(t, func(o *Options) { o.SealBytes, o.Compression = 1<<30, segfile.NoCompression })
		for i := range 200 {
			mustApply(t, r.l, uint64(i+1), putCommand(t, string(keyOf(uint64(i*31))), valueOf(uint64(i), size)))
		}
		active := r.l.UnflushedBytes()
		mustApply(t, r.l, 201, SealNow())
		if sealed := r.l.UnflushedBytes(); sealed < active {
			t.Errorf("values of %d bytes: %d in an active memtable, %d once it is sealed", size, active, sealed)
		}
		before := r.mem.Used()
		if err := flushAll(r.l); err != nil {
			t.Fatal(err)
		}
		// Allow for 4 KiB pages, the footer and the index, which the margin covers.
		if took := r.mem.Used() - before; took > active+64<<10 {
			t.Errorf("values of %d bytes: %d were counted, and the segment takes %d", size, active, took)
		}
		if left := r.l.UnflushedBytes(); left >= active/2 {
			t.Errorf("values of %d bytes: %d are counted once the segment is built", size, left)
		}
	}
}

// TestSpaceToMerge checks the exact space that a merge needs: the size of its inputs, scratch space
// per entry, the margin, and space for unflushed entries.
func TestSpaceToMerge(t *testing.T) {
	r := newReplica(t, func(o *Options) { o.CompactFanIn = -1 })
	index := uint64(0)
	apply := func(data []byte) { index++; mustApply(t, r.l, index, data) }
	for i := range 3 {
		for k := range 20 {
			apply(putCommand(t, string(keyOf(uint64(20*i+k))), valueOf(uint64(k), 200)))
		}
		apply(SealNow())
	}
	if err := flushAll(r.l); err != nil {
		t.Fatal(err)
	}
	for _, d := range r.l.BuiltRoots() {
		apply(RecordCommand(d).Data)
	}
	if err := flushAll(r.l); err != nil {
		t.Fatal(err)
	}
	apply(putCommand(t, "in memory", valueOf(1, 300)))
	tables := r.l.peekView().tables
	if len(tables) < 3 {
		t.Fatalf("%d segments", len(tables))
	}
	need := compactionMarginBytes + r.l.UnflushedBytes()
	for _, s := range r.l.Manifest().Segments {
		need += int64(s.Bytes+s.Bytes/4) + compactionScratchBytes*int64(s.Entries)
	}
	r.mem.SetLimit(r.mem.Used() + need - 1)
	if err := r.l.compactor.checkSpace(tables); !vfs.IsNoSpace(err) {
		t.Errorf("a byte less than is needed: %v", err)
	}
	r.mem.SetLimit(r.mem.Used() + need)
	if err := r.l.compactor.checkSpace(tables); err != nil {
		t.Errorf("as much as is needed: %v", err)
	}
}
