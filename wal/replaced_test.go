//go:build unix

package wal

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
)

// A renumberingFS gives each file another inode number at every lookup.
type renumberingFS struct{ vfs.FS }

type renumberedFile struct{ vfs.File }

func (renumberedFile) MayBeReplaced(string) (bool, error) { return true, nil }

func (r renumberingFS) Create(name string) (vfs.File, error) {
	f, err := r.FS.Create(name)
	return renumberedFile{f}, err
}

func (r renumberingFS) OpenRW(name string) (vfs.File, error) {
	f, err := r.FS.OpenRW(name)
	return renumberedFile{f}, err
}

func openAt(t *testing.T, fsys vfs.FS, dir string) *Log {
	l, err := Open(Options{FS: fsys, Dir: dir, FileBytes: 1 << 16})
	testkit.NoError(t, err)
	t.Cleanup(func() { l.Close() })
	return l
}

// replaceByCopy moves a directory away, and puts a copy in its place.
func replaceByCopy(t *testing.T, dir string) {
	testkit.NoError(t, os.Rename(dir, dir+".old"))
	testkit.NoError(t, os.CopyFS(dir, os.DirFS(dir+".old")))
}

func TestCheckPathFindsTheCopyOfAnIdleLog(t *testing.T) {
	dir, hard := filepath.Join(t.TempDir(), "wal"), raft.HardState{Term: 1, Vote: 1}
	l := openAt(t, vfs.NewOS(), dir)
	mustAppend(t, l, &hard, makeEntries(1, 3, 1, 10))
	testkit.NoError(t, l.CheckPath())

	replaceByCopy(t, dir)
	if err := l.CheckPath(); !errors.Is(err, ErrPoisoned) {
		t.Fatalf("CheckPath: %v", err)
	}
	if err := l.Append(nil, makeEntries(4, 1, 1, 10)); !errors.Is(err, ErrPoisoned) {
		t.Errorf("Append: %v", err)
	}

	l.Close()
	original := openAt(t, vfs.NewOS(), dir+".old")
	if original.LastIndex() != 3 || original.HardState() != hard {
		t.Errorf("the original has %d entries and %+v", original.LastIndex(), original.HardState())
	}
}

func TestCheckPathLeavesARenamedLogUsable(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "wal")
	l := openAt(t, vfs.NewOS(), dir)
	mustAppend(t, l, nil, makeEntries(1, 3, 1, 10))

	testkit.NoError(t, os.Rename(dir, dir+".old"))
	if err := l.CheckPath(); !errors.Is(err, fs.ErrNotExist) || errors.Is(err, ErrPoisoned) {
		t.Errorf("CheckPath: %v", err)
	}
	mustAppend(t, l, nil, makeEntries(4, 1, 1, 10))
}

func TestCheckPathWithUnstableInodeNumbers(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "wal")
	l := openAt(t, renumberingFS{vfs.NewOS()}, dir)
	for i := range uint64(200) { // The log starts several files.
		mustAppend(t, l, nil, makeEntries(i+1, 1, 1, 1000))
		testkit.NoError(t, l.CheckPath())
	}

	end := l.activeFile().end
	testkit.NoError(t, l.CheckPath())
	if l.activeFile().end != end {
		t.Error("a check has appended to the log again")
	}

	// The next append shows a copy on such a file system too.
	replaceByCopy(t, dir)
	mustAppend(t, l, nil, makeEntries(201, 1, 1, 10))
	if err := l.CheckPath(); !errors.Is(err, ErrPoisoned) {
		t.Errorf("CheckPath: %v", err)
	}
}
