package wal

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/scribe-ledger/scribe/vfs"
)

// TestGolden checks that the sample matches the version 1 golden file and can be read. If the file
// is missing, the test writes it and fails.
func TestGolden(t *testing.T) {
	name := filepath.Join("testdata", "v1.log")
	got := sample(t)
	want, err := os.ReadFile(name)
	if os.IsNotExist(err) {
		if err := os.WriteFile(name, got, 0o644); err != nil {
			t.Fatal(err)
		}
		t.Fatalf("%s was written; look at it and commit it", name)
	}
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(got, want) {
		t.Fatalf("the bytes of a log file changed: a new format needs a new version number and a reader for the old one")
	}
	f, sc, err := replayBytes(t, want)
	if err != nil {
		t.Fatal(err)
	}
	if f.span.endIndex() != 5 || f.span.term(3) != 2 || !sc.clean {
		t.Fatalf("the golden file holds %+v, %+v", f.span, sc)
	}
}

// TestFileTruncatedWhileMapped checks that a memory fault in a truncated file becomes an error
// instead of a crash.
func TestFileTruncatedWhileMapped(t *testing.T) {
	forEachMethod(t, func(t *testing.T, m AppendMethod) {
		dir := t.TempDir()
		l, err := Open(Options{FS: vfs.NewOS(), Dir: dir, FileBytes: 1 << 16, Method: m})
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		mustAppend(t, l, nil, makeEntries(1, 20, 1, 1000))
		if err := os.Truncate(filepath.Join(dir, logName(1)), 4096); err != nil {
			t.Fatal(err)
		}
		if _, err := l.Entries(1, 3, 1<<20); err != nil {
			t.Fatalf("entries before the cut: %v", err)
		}
		_, err = allEntries(l)
		if err == nil {
			t.Fatal("entries beyond the end of the file were read")
		}
		mustBeCorrupt(t, err)
		if m == ByStores {
			if err := l.Append(nil, makeEntries(21, 1, 1, 10)); err == nil || l.Err() == nil {
				t.Fatalf("append into missing pages: %v, poisoned by %v", err, l.Err())
			}
		}
	})
}
