package ledger

import (
	"path"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/vfs"
)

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
