package wal

import (
	"testing"

	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
)

// A log continues from an entry only if it contains that exact entry, or did before it was trimmed.
func TestContinues(t *testing.T) {
	fs := vfs.NewMem()
	l := open(t, fs, ByPwrite)
	check := func(name string, index, term uint64, want bool) {
		t.Helper()
		if got := l.Continues(index, term); got != want {
			t.Errorf("%s: Continues(%d, %d) = %t", name, index, term, got)
		}
		in, err := Inspect(InspectOptions{FS: fs, Dir: testDir})
		if err != nil {
			t.Fatal(err)
		}
		if got := in.Continues(index, term); got != want {
			t.Errorf("%s: an inspection has Continues(%d, %d) = %t", name, index, term, got)
		}
	}
	check("new", 0, 0, true)
	check("new", 1, 1, false)
	for i := uint64(1); i <= 8; i++ { // one entry per file
		mustAppend(t, l, &raft.HardState{Term: 9}, makeEntries(i, 1, 5, 3900))
	}
	check("whole", 0, 0, true)
	check("whole", 8, 5, true)
	check("whole", 8, 9, false)
	check("whole", 9, 5, false)
	if err := l.Trim(5); err != nil {
		t.Fatal(err)
	}
	check("trimmed", 4, 5, false)
	check("trimmed", 5, 5, true)
	check("trimmed", 5, 9, false)
	check("trimmed", 6, 5, true)
	if err := l.Reset(20, 9, raft.HardState{Term: 9}); err != nil {
		t.Fatal(err)
	}
	check("reset", 20, 9, true)
	check("reset", 20, 8, false)
	check("reset", 8, 5, false)
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
}

// If no file records the term before the first entry, a log that continues with a lower term is a
// different history.
func TestContinuesAfterTrimmedConflict(t *testing.T) {
	l := open(t, vfs.NewMem(), ByPwrite)
	defer l.Close()
	mustAppend(t, l, nil, makeEntries(1, 1, 5, 3900))
	mustAppend(t, l, nil, makeEntries(2, 1, 5, 1900))
	mustAppend(t, l, nil, makeEntries(3, 1, 5, 1500))
	mustAppend(t, l, nil, makeEntries(4, 1, 5, 1000)) // the third file starts at 4 and then replaces 3
	mustAppend(t, l, nil, makeEntries(3, 1, 7, 1000))
	if err := l.Trim(2); err != nil {
		t.Fatal(err)
	}
	if first := l.FirstIndex(); first != 3 || l.index.termBefore(first) != 0 {
		t.Fatalf("the log begins at %d, and the term before is %d", first, l.index.termBefore(first))
	}
	if !l.Continues(2, 5) || !l.Continues(2, 7) || l.Continues(2, 8) {
		t.Error("a log that continues with term 7 must follow exactly the terms up to 7")
	}
}
