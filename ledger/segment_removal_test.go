package ledger

import (
	"errors"
	"io/fs"
	"math/rand/v2"
	"path"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/vfs"
)

// TestRemovalDoesNotBlock checks that flushes and file users proceed while a large file is removed,
// and that the file is truncated in steps to keep the file system journal responsive.
func TestRemovalDoesNotBlock(t *testing.T) {
	r := newReplica(t, nil)
	l := r.l
	const id, pieces = "0000000000000000-000000000000000a", 3
	f, err := r.mem.Create(l.dir.segmentFile(id))
	if err != nil {
		t.Fatal(err)
	}
	if err := f.Truncate(pieces * removeStepBytes); err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	var left []int64
	removed := false
	l.setFS(vfs.NewInject(r.mem, func(op vfs.Op) vfs.Decision {
		if !strings.HasSuffix(op.Name, removedSuffix) || op.Kind != vfs.OpTruncate && op.Kind != vfs.OpRemove {
			return vfs.Decision{}
		}
		if op.Kind == vfs.OpTruncate {
			left = append(left, op.Len)
		}
		removed = removed || op.Kind == vfs.OpRemove
		if !l.manifestMu.TryLock() {
			t.Errorf("%v holds up flushes", op)
		} else {
			l.manifestMu.Unlock()
		}
		l.files.isPinned(id) // blocks forever if the removal holds the lock
		return vfs.Decision{}
	}))
	l.files.markObsolete(id)
	for worked := true; worked; {
		if worked, err = l.compactor.removeObsolete(); err != nil {
			t.Fatal(err)
		}
	}
	if len(left) != pieces-1 || left[0] != 2*removeStepBytes || left[1] != removeStepBytes || !removed {
		t.Errorf("cut to %v, removed %v", left, removed)
	}
}

// TestRemovalAfterCrash checks that Open completes a removal interrupted by a crash.
func TestRemovalAfterCrash(t *testing.T) {
	r := newReplica(t, nil)
	const id = "0000000000000000-000000000000000a"
	if err := vfs.WriteFileAtomic(r.mem, r.l.dir.segmentDir(), id+segmentSuffix, []byte("merged")); err != nil {
		t.Fatal(err)
	}
	r.l.files.markObsolete(id)
	if worked, err := r.l.compactor.removeObsolete(); !worked || err != nil {
		t.Fatalf("%v, %v", worked, err)
	}
	mem := r.mem.CrashClone(vfs.CrashOptions{Keep: vfs.KeepAll})
	l, err := Open(testOptions(mem))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if names, err := mem.List(l.dir.segmentDir()); err != nil || len(names) != 0 {
		t.Errorf("%q, %v", names, err)
	}
}

// TestRemovalWaitsForCopies checks that a merged file stays intact while it is being copied, and is
// removed when it is closed.
func TestRemovalWaitsForCopies(t *testing.T) {
	c := newReplicaPair(t)
	c.segment(0, true)
	l := c.leader.l
	part := partOf(l.peekView().state.Segments[0])
	held, err := l.Hold()
	if err != nil {
		t.Fatal(err)
	}
	f, err := l.OpenSegment(part)
	if err != nil {
		t.Fatal(err)
	}
	g, err := held.OpenSegment(part)
	if err != nil {
		t.Fatal(err)
	}
	held.Release()
	for i := range 4 {
		c.segment(i+1, true)
	}
	c.settle()
	if _, err := l.OpenSegment(part); !errors.Is(err, ErrNoSegment) {
		t.Fatalf("it was not merged: %v", err)
	}
	exists := func() bool {
		_, err := c.leader.mem.Stat(l.dir.segmentFile(part.ID()))
		return err == nil
	}
	for _, file := range []*SegmentFile{f, g} {
		if !exists() {
			t.Fatal("the file was removed while open")
		}
		if err := file.Close(); err != nil {
			t.Fatal(err)
		}
		_ = file.Close() // a second Close releases nothing
		if err := compactAll(l); err != nil {
			t.Fatal(err)
		}
	}
	if exists() {
		t.Error("the unused file was not removed")
	}
}

// TestRemovalWaitsForReadersOfEvicted checks that an evicted file remains while it is read or
// copied, even if its segment is merged and its other table has no readers.
func TestRemovalWaitsForReadersOfEvicted(t *testing.T) {
	for _, who := range []string{"a reader", "a copy", "a state held"} {
		t.Run(who, func(t *testing.T) {
			store := newMemStore()
			r := newReplica(t, func(o *Options) { o.Cold, o.CompactFanIn = store, 2 })
			c := &cluster{t: t}
			for range 2 {
				c.write(5, 100)
				c.seal(r.l)
			}
			c.tier(store, r)
			id := ids(r.l)[0]
			file := r.l.dir.segmentFile(id)
			var letGo func()
			switch who {
			case "a reader":
				it, err := r.l.Entries(EntriesOptions{})
				if err != nil || !it.Next() {
					t.Fatal(err)
				}
				letGo = func() { it.Close() }
			case "a copy":
				f, err := r.l.OpenSegment(partOf(r.l.peekView().state.Segments[0]))
				if err != nil {
					t.Fatal(err)
				}
				letGo = func() { f.Close() }
			default:
				held, err := r.l.Hold()
				if err != nil {
					t.Fatal(err)
				}
				letGo = held.Release
			}
			if err := r.l.Evict(t.Context(), id); err != nil {
				t.Fatal(err)
			}
			c.merge(r.l)
			if n := len(ids(r.l)); n != 1 {
				t.Fatalf("%d segments, want one", n)
			}
			if _, err := r.mem.Stat(file); err != nil {
				t.Fatalf("the file was removed while used by %s: %v", who, err)
			}
			letGo()
			if err := compactAll(r.l); err != nil {
				t.Fatal(err)
			}
			if _, err := r.mem.Stat(file); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("the unused file was not removed: %v", err)
			}
		})
	}
}

// TestRemovalIsAtomicAfterPowerLoss checks that a file being truncated in steps is either complete
// or absent under its old name.
func TestRemovalIsAtomicAfterPowerLoss(t *testing.T) {
	r := newReplica(t, nil)
	const id, size = "0000000000000000-000000000000000a", 3 * removeStepBytes
	name := r.l.dir.segmentFile(id)
	f, err := r.mem.Create(name)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(f.Truncate(size), f.Sync(), f.Close(), r.mem.SyncDir(r.l.dir.segmentDir())); err != nil {
		t.Fatal(err)
	}
	cuts := 0
	r.l.setFS(vfs.NewInject(r.mem, vfs.OnOp(func(op vfs.Op) {
		for seed := uint64(0); seed < 8 && op.Kind.Mutates(); seed++ {
			cuts++
			disk := r.mem.CrashClone(vfs.CrashOptions{Keep: vfs.KeepRandom, Rand: rand.New(rand.NewPCG(seed, 1))})
			if info, err := disk.Stat(name); err == nil && info.Size != size {
				t.Fatalf("power cut before %v leaves %d of %d bytes under the old name", op, info.Size, int64(size))
			}
		}
	})))
	r.l.files.markObsolete(id)
	for worked := true; worked; {
		if worked, err = r.l.compactor.removeObsolete(); err != nil {
			t.Fatal(err)
		}
	}
	if cuts == 0 {
		t.Fatal("nothing was removed")
	}
}

// TestRemovalSkipsFailures checks that a file that cannot be removed blocks neither other removals
// nor merges, and is removed later.
func TestRemovalSkipsFailures(t *testing.T) {
	for _, kind := range []vfs.OpKind{vfs.OpRename, vfs.OpRemove} {
		t.Run(kind.String(), func(t *testing.T) {
			c := newReplicaPair(t)
			l, mem, bad := c.leader.l, c.leader.mem, true
			names := []string{"0000000000000000-0000000000000100", "0000000000000000-0000000000000200"}
			for _, id := range names {
				if err := vfs.WriteFileAtomic(mem, l.dir.segmentDir(), id+segmentSuffix, []byte("merged")); err != nil {
					t.Fatal(err)
				}
			}
			l.setFS(vfs.NewInject(mem, func(op vfs.Op) vfs.Decision {
				if bad && op.Kind == kind && strings.HasPrefix(op.Name, l.dir.segmentFile(names[0])) {
					return vfs.Decision{Err: vfs.ErrInjected}
				}
				return vfs.Decision{}
			}))
			for _, id := range names {
				l.files.markObsolete(id)
			}
			for i := range 2 {
				c.segment(i, true)
			}
			c.apply(l.MergesLeft(true)[0].Data)
			var err error
			for range 20 {
				_, err = l.CompactStep()
			}
			if !errors.Is(err, vfs.ErrInjected) || len(l.MergedRoots()) != 1 {
				t.Fatalf("%d merges are built; %v", len(l.MergedRoots()), err)
			}
			if _, err := mem.Stat(l.dir.segmentFile(names[1])); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("the other file: %v", err)
			}
			bad = false
			if err := compactAll(l); err != nil {
				t.Fatal(err)
			}
			if left, err := mem.List(l.dir.segmentDir()); err != nil || len(left) != 3 {
				t.Errorf("left are %q, %v; want two segments and their merge", left, err)
			}
		})
	}
}

// TestStagingsPinOnce checks that each staging pins an examined segment once and unpins it once on
// Close, without affecting the pins of other stagings.
func TestStagingsPinOnce(t *testing.T) {
	r := newReplica(t, func(o *Options) { o.CompactFanIn = -1 })
	for i := range 3 {
		mustApply(t, r.l, uint64(2*i+1), putCommand(t, string(keyOf(uint64(i))), valueOf(uint64(i), 50)))
		mustApply(t, r.l, uint64(2*i+2), SealNow())
	}
	if err := flushAll(r.l); err != nil {
		t.Fatal(err)
	}
	index := uint64(6)
	for _, d := range r.l.BuiltRoots() {
		index++
		mustApply(t, r.l, index, RecordCommand(d).Data)
	}
	if err := flushAll(r.l); err != nil {
		t.Fatal(err)
	}
	segments := len(r.l.Manifest().Segments)
	expect := func(when string, each int) {
		t.Helper()
		got := r.l.files.pinCounts()
		if each > 0 && len(got) != segments || each == 0 && len(got) != 0 {
			t.Fatalf("%s: pinned are %v", when, got)
		}
		for id, n := range got {
			if n != each {
				t.Fatalf("%s: %s is pinned %d times", when, id, n)
			}
		}
	}
	if segments == 0 {
		t.Fatal("no segments")
	}
	first, second := stage(t, r.l, r.l, StageOptions{}), stage(t, r.l, r.l, StageOptions{})
	examine(t, first)
	expect("after one has examined", 1)
	examine(t, second)
	expect("after both have examined", 2)
	first.Close()
	expect("one is closed", 1)
	first.Close() // does nothing
	expect("one is closed again", 1)
	second.Close()
	expect("both are closed", 0)
}

// TestOpenRemovesPartialFiles checks that Open removes partial flush and merge files and nothing
// else.
func TestOpenRemovesPartialFiles(t *testing.T) {
	r := newReplica(t, nil)
	mustApply(t, r.l, 1, putCommand(t, "k", valueOf(1, 50)))
	mustApply(t, r.l, 2, SealNow())
	if err := flushAll(r.l); err != nil {
		t.Fatal(err)
	}
	whole := r.segmentFiles(t)
	opts := r.l.opts
	for _, name := range []string{r.l.dir.segmentFile("0000000000000000-0000000000000009") + temporarySuffix,
		r.l.dir.segmentFile("0000000000000000-0000000000000009") + ".scratch" + temporarySuffix,
		path.Join(opts.Dir, manifestName+temporarySuffix)} {
		f, err := r.mem.Create(name)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := f.WriteAt([]byte("half"), 0); err != nil {
			t.Fatal(err)
		}
		if err := f.Close(); err != nil {
			t.Fatal(err)
		}
	}
	left := r.mem.CrashClone(vfs.CrashOptions{Keep: vfs.KeepAll})
	opts.FS = left
	next, err := Open(opts)
	if err != nil {
		t.Fatal(err)
	}
	defer next.Close()
	for _, dir := range []string{opts.Dir, next.dir.segmentDir()} {
		names, err := left.List(dir)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range names {
			if strings.HasSuffix(name, temporarySuffix) {
				t.Errorf("%s is left", path.Join(dir, name))
			}
		}
	}
	if got := (&replica{left, next}).segmentFiles(t); len(got) != len(whole) {
		t.Errorf("%d files are left of %d", len(got), len(whole))
	}
}
