package ledger

import (
	"bytes"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"
	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/vfs"
)

// A replicaPair is a leader, which proposes maintenance commands, and a follower that apply the
// same log.
type replicaPair struct {
	t                testing.TB
	leader, follower *replica
	log              [][]byte
}

func newReplicaPair(t testing.TB) *replicaPair {
	merging := func(o *Options) { o.CompactFanIn = 2 }
	return &replicaPair{t: t, leader: newReplica(t, merging), follower: newReplica(t, merging)}
}

// record records the merges that a replica has built.
func (c *replicaPair) record(r *replica) {
	c.t.Helper()
	for _, d := range r.l.MergedRoots() {
		c.apply(RecordCommand(d).Data)
	}
	if err := compactAll(r.l); err != nil {
		c.t.Fatal(err)
	}
}

// merge builds the pending merges on a replica and records them.
func (c *replicaPair) merge(r *replica) {
	c.t.Helper()
	if err := compactAll(r.l); err != nil {
		c.t.Fatal(err)
	}
	c.record(r)
}

func (c *replicaPair) apply(data []byte) {
	c.t.Helper()
	data = bytes.Clone(data)
	c.log = append(c.log, data)
	command.StampTime(data, int64(len(c.log)))
	a := mustApply(c.t, c.leader.l, uint64(len(c.log)), data)
	b := mustApply(c.t, c.follower.l, uint64(len(c.log)), bytes.Clone(data))
	if a != b {
		c.t.Fatalf("command %d gives %+v on one replica and %+v on the other", len(c.log), a, b)
	}
}

func (c *replicaPair) proposeDue() {
	c.t.Helper()
	for _, w := range c.leader.l.DueCommands(time.UnixMicro(0)) {
		c.apply(w.Data)
	}
}

// segment adds a segment on the leader, and on the follower if it flushes.
func (c *replicaPair) segment(i int, flush bool) {
	c.t.Helper()
	for k := range 5 {
		c.apply(putCommand(c.t, fmt.Sprintf("k/%d", (i+k*k)%7), valueOf(uint64(i), 60)))
	}
	c.apply(SealNow())
	for range 2 {
		if err := flushAll(c.leader.l); err != nil {
			c.t.Fatal(err)
		}
		if flush {
			if err := flushAll(c.follower.l); err != nil {
				c.t.Fatal(err)
			}
		}
		for _, d := range c.leader.l.BuiltRoots() {
			c.apply(RecordCommand(d).Data)
		}
	}
}

// settle runs the leader until it has no more work.
func (c *replicaPair) settle() {
	c.t.Helper()
	for range 40 {
		if err := errors.Join(flushAll(c.leader.l), compactAll(c.leader.l)); err != nil {
			c.t.Fatal(err)
		}
		c.proposeDue()
	}
}

// TestReplicasAgreeOnMerges checks that two replicas have the same entries, segments, roots and
// files, regardless of when each flushes, merges or restarts.
func TestReplicasAgreeOnMerges(t *testing.T) {
	most := 0
	rapid.Check(t, func(rt *rapid.T) {
		c := newReplicaPair(t)
		for i := range rapid.IntRange(1, 60).Draw(rt, "commands") {
			key := fmt.Sprintf("k/%d", rapid.IntRange(0, 9).Draw(rt, "key"))
			c.apply(putCommand(t, key, valueOf(uint64(i), rapid.IntRange(0, 300).Draw(rt, "size"))))
			if rapid.IntRange(0, 4).Draw(rt, "seal") == 0 {
				c.apply(SealNow())
			}
			for range rapid.IntRange(0, 4).Draw(rt, "leader works") {
				_, err1 := c.leader.l.FlushStep()
				_, err2 := c.leader.l.CompactStep()
				if err := errors.Join(err1, err2); err != nil {
					rt.Fatal(err)
				}
				c.proposeDue()
			}
			if rapid.IntRange(0, 3).Draw(rt, "follower flushes") == 0 {
				if _, err := c.follower.l.FlushStep(); err != nil {
					rt.Fatal(err)
				}
			}
			if rapid.IntRange(0, 3).Draw(rt, "follower merges") == 0 {
				if _, err := c.follower.l.CompactStep(); err != nil {
					rt.Fatal(err)
				}
			}
			if rapid.IntRange(0, 15).Draw(rt, "restart") == 0 {
				c.follower.restart(t, c.log)
			}
		}
		c.apply(SealNow())
		c.settle()
		if err := errors.Join(flushAll(c.follower.l), compactAll(c.follower.l)); err != nil {
			rt.Fatal(err)
		}
		if !c.leader.l.MergesDone() || !c.follower.l.MergesDone() {
			rt.Fatal("merges are left")
		}
		size, root := c.leader.l.Root()
		if s, r := c.follower.l.Root(); s != size || r != root {
			rt.Fatalf("one replica has %d entries with root %v, the other %d with %v", size, root, s, r)
		}
		a, b := c.leader.segmentFiles(t), c.follower.segmentFiles(t)
		if len(a) == 0 || len(a) != len(b) || len(a) != len(c.leader.l.Manifest().Segments) {
			rt.Fatalf("%d segment files on one replica, %d on the other; %d are listed", len(a), len(b),
				len(c.leader.l.Manifest().Segments))
		}
		for name := range a {
			if !bytes.Equal(a[name], b[name]) {
				rt.Fatalf("segment file %s differs", name)
			}
		}
		am, bm := *c.leader.l.peekView().state, *c.follower.l.peekView().state
		am.Version, bm.Version = 0, 0 // Version counts edits, and a lagging replica may combine merges
		if !bytes.Equal(am.Encode(), bm.Encode()) {
			rt.Fatal("manifests differ")
		}
		most = max(most, int(testutil.ToFloat64(c.leader.l.metrics.compactions)))
	})
	if most < 3 {
		t.Fatalf("at most %d merges in any case: too few", most)
	}
}

// TestCompactFinished checks that a merge built before a restart is reused, and that its inputs are
// removed after their last reader finishes.
func TestCompactFinished(t *testing.T) {
	c := newReplicaPair(t)
	for i := range 2 {
		c.segment(i, true)
	}
	a, b := c.leader.l.DueMerges(), c.leader.l.DueMerges()
	if len(a) != 1 || len(b) != 1 || &a[0].Data[0] == &b[0].Data[0] {
		t.Fatalf("commands %v and %v must not share memory, because the log owns proposed data", a, b)
	}
	c.proposeDue()
	if err := compactAll(c.follower.l); err != nil {
		t.Fatal(err)
	}
	if got := c.follower.l.MergedRoots(); len(got) != 1 {
		t.Fatalf("built are %+v", got)
	}
	firstInput := c.follower.l.Manifest().Segments[0].ID
	c.follower.restart(t, c.log)
	if worked, err := c.follower.l.CompactStep(); !worked || err != nil {
		t.Fatal(worked, err)
	}
	if n := testutil.ToFloat64(c.follower.l.metrics.compactWritten); n != 0 {
		t.Errorf("%v bytes are written again", n)
	}
	it, err := c.follower.l.Scan(ScanOptions{AsOf: ^uint64(0)})
	if err != nil {
		t.Fatal(err)
	}
	c.record(c.follower)
	if n := len(c.follower.segmentFiles(t)); n != 3 {
		t.Errorf("%d files while a reader holds the inputs", n)
	}
	// After a crash with an open reader, the next Open removes the inputs.
	left, opts := c.follower.mem.CrashClone(vfs.CrashOptions{Keep: vfs.KeepAll}), c.follower.l.opts
	opts.FS = left
	next, err := Open(opts)
	if err != nil {
		t.Fatal(err)
	}
	if n := len((&replica{left, next}).segmentFiles(t)); n != 1 {
		t.Errorf("%d files after a restart", n)
	}
	if err := next.Close(); err != nil {
		t.Fatal(err)
	}
	// A staging keeps the input that it has pinned.
	c.follower.l.files.pin(firstInput)
	for it.Next() {
	}
	if err := it.Close(); err != nil {
		t.Fatal(err)
	}
	if err := compactAll(c.follower.l); err != nil {
		t.Fatal(err)
	}
	if n := len(c.follower.segmentFiles(t)); n != 2 {
		t.Errorf("%d files when one is pinned", n)
	}
	c.follower.l.files.unpin(firstInput)
	if err := compactAll(c.follower.l); err != nil {
		t.Fatal(err)
	}
	if n := len(c.follower.segmentFiles(t)); n != 1 {
		t.Errorf("%d files after the inputs were released", n)
	}
}

// TestHeldWhileMerged checks that a held snapshot's files remain until it is released, and that the
// receiver does not fetch entries that it has in differently merged segments.
func TestHeldWhileMerged(t *testing.T) {
	c := newReplicaPair(t)
	for i := range 4 {
		c.segment(i, true)
	}
	l := c.leader.l
	held, err := l.Hold()
	if err != nil {
		t.Fatal(err)
	}
	before, _ := held.Snapshot()
	c.settle()
	if n := len(l.Manifest().Segments); n > 3 {
		t.Fatalf("%d segments: nothing was merged", n)
	}
	old, err := manifest.Decode(before)
	if err != nil {
		t.Fatal(err)
	}
	for _, g := range old.Segments {
		f, err := held.OpenSegment(partOf(g))
		if err != nil {
			t.Fatal(err)
		}
		f.Close()
	}
	held.Release()
	if err := compactAll(l); err != nil {
		t.Fatal(err)
	}
	if files, listed := len(c.leader.segmentFiles(t)), len(l.Manifest().Segments); files != listed {
		t.Errorf("%d files for %d segments", files, listed)
	}
	// The leader's state has merged segments, but the follower's does not.
	now, _, err := l.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	s, err := c.follower.l.Stage(now, StageOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for done := false; !done; {
		if done, err = s.Examine(); err != nil {
			t.Fatal(err)
		}
	}
	if missing := s.Missing(); len(missing) > 0 {
		t.Fatalf("missing are %+v", missing)
	}
	if err := s.Prepare(); err != nil {
		t.Fatal(err)
	}
	if err := c.follower.l.Install(s); err != nil {
		t.Fatal(err)
	}
	if err := compactAll(c.follower.l); err != nil {
		t.Fatal(err)
	}
	if !c.follower.l.MergesDone() {
		t.Error("the follower did not perform the merges of the installed snapshot")
	}
}

// TestCompactCorrupt checks that corrupt data is not merged and that the corrupt file is reported.
func TestCompactCorrupt(t *testing.T) {
	var corruptErr error
	mem := vfs.NewMem()
	o := testOptions(mem)
	o.CompactFanIn, o.OnCorruptFile = 2, func(err error) { corruptErr = err }
	l, err := Open(o)
	if err != nil {
		t.Fatal(err)
	}
	c := &replicaPair{t: t, leader: &replica{mem, l}, follower: newReplica(t, nil)}
	for i := range 2 {
		c.segment(i, true)
	}
	c.proposeDue()
	name := flipSegmentBit(t, c.leader, l.Manifest().Segments[1].ID)
	var corrupt *vfs.CorruptError
	if _, err := l.CompactStep(); !errors.As(err, &corrupt) || corrupt.File != name || corruptErr == nil {
		t.Fatalf("%v, reported %v", err, corruptErr)
	}
	if names, err := mem.List(l.dir.segmentDir()); err != nil || len(names) != 2 {
		t.Errorf("unexpected files in the segments directory: %v, %v", names, err)
	}
}

// TestCompactChecksLeaves checks that a merge verifies each entry's leaf hash, so that memory
// corruption from before the checksums were computed does not spread.
func TestCompactChecksLeaves(t *testing.T) {
	c := newReplicaPair(t)
	l := c.leader.l
	c.segment(0, true)
	c.apply(putCommand(t, "k", valueOf(1, 60)))
	m := l.peekView().active
	entryOf(m, m.At(m.First())).Value[0] ^= 1 // the memtable's own copy, because the value is small
	c.segment(1, false)
	c.proposeDue()
	if p := l.partition.Load(); len(p.compactions) != 1 {
		t.Fatalf("%d merges are decided", len(p.compactions))
	}
	name := l.dir.segmentFile(l.Manifest().Segments[1].ID)
	var corrupt *vfs.CorruptError
	if _, err := l.CompactStep(); !errors.As(err, &corrupt) || corrupt.File != name {
		t.Fatalf("the merge gives %v", err)
	}
	if got := l.MergedRoots(); len(got) > 0 {
		t.Errorf("built are %+v", got)
	}
}

// TestRecordedCompactionInsideStalledOne checks that a replica builds a recorded compaction that it
// lacks, even if a pending compaction that covers it cannot be built. A leader could otherwise
// never upload that segment.
func TestRecordedCompactionInsideStalledOne(t *testing.T) {
	c := newReplicaPair(t)
	for i := range 3 {
		c.segment(i, true)
	}
	l := c.follower.l
	g := l.Manifest().Segments
	inner := manifest.Range{FirstSeq: g[1].FirstSeq, LastSeq: g[2].LastSeq}
	c.apply(command.EncodeMerge(inner))
	c.merge(c.leader)
	c.apply(command.EncodeMerge(manifest.Range{FirstSeq: 0, LastSeq: inner.LastSeq}))
	flipSegmentBit(t, c.follower, g[0].ID)
	for range 6 {
		_, _ = l.CompactStep() // the pending compaction fails each time
	}
	late := l.UntieredInMerges()
	if len(late) != 2 || late[1].FirstSeq != inner.FirstSeq || late[1].LastSeq != inner.LastSeq {
		t.Fatalf("%d segments can be uploaded, want the first and %+v", len(late), inner)
	}
}

// flipSegmentBit corrupts the first block of a segment file, and returns the file's name.
func flipSegmentBit(t *testing.T, r *replica, id string) string {
	t.Helper()
	name := r.l.dir.segmentFile(id)
	f, err := r.mem.OpenRW(name)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var b [1]byte
	if _, err := f.ReadAt(b[:], 40); err != nil {
		t.Fatal(err)
	}
	b[0] ^= 4
	if _, err := f.WriteAt(b[:], 40); err != nil {
		t.Fatal(err)
	}
	return name
}
