//go:build unix

package wal

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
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

// checkRejectedAsCopy checks that Open rejects the log in dir, and that a rejection leaves the mark.
func checkRejectedAsCopy(t *testing.T, dir string) {
	t.Helper()
	for range 2 {
		_, err := Open(Options{FS: vfs.NewOS(), Dir: dir})
		if err == nil || !strings.Contains(err.Error(), "is a copy that replaced the original") {
			t.Fatalf("Open of the copy: %v", err)
		}
	}
}

func checkUnmarked(t *testing.T, dir string) {
	t.Helper()
	if _, err := os.Stat(filepath.Join(dir, copyMarkName)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("%s is marked as a copy: %v", dir, err)
	}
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
	if _, err := Open(Options{FS: vfs.NewOS(), Dir: dir, Owner: Owner{Node: 9}}); err == nil {
		t.Error("another owner opens the copy")
	}
	checkRejectedAsCopy(t, dir)
	testkit.NoError(t, os.Truncate(filepath.Join(dir, copyMarkName), 0))
	checkRejectedAsCopy(t, dir)

	checkUnmarked(t, dir+".old")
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
	checkUnmarked(t, dir)
	checkUnmarked(t, dir+".old")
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
	checkUnmarked(t, dir)

	// The next append shows a copy on such a file system too.
	replaceByCopy(t, dir)
	mustAppend(t, l, nil, makeEntries(201, 1, 1, 10))
	if err := l.CheckPath(); !errors.Is(err, ErrPoisoned) {
		t.Errorf("CheckPath: %v", err)
	}
}

// fillFile appends entries until the log has no room for another in its first file.
func fillFile(t *testing.T, l *Log, size int) {
	for l.activeFile() == nil || l.activeFile().hasSpace(BatchBytes(makeEntries(1, 1, 1, size))) {
		mustAppend(t, l, nil, makeEntries(l.LastIndex()+1, 1, 1, size))
	}
}

// A log that continued in the copy would leave neither directory with all entries.
func TestLogDoesNotContinueInACopy(t *testing.T) {
	const size = 5000
	moves := map[string]func(t *testing.T, dir, earlyCopy string){
		"an earlier copy": func(t *testing.T, dir, earlyCopy string) {
			testkit.NoError(t, os.Rename(dir, dir+".old"))
			testkit.NoError(t, os.Rename(earlyCopy, dir))
		},
		"a current copy": func(t *testing.T, dir, _ string) { replaceByCopy(t, dir) },
		"nothing":        func(t *testing.T, dir, _ string) { testkit.NoError(t, os.Rename(dir, dir+".old")) },
	}
	for name, move := range moves {
		t.Run(name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "wal")
			l := openAt(t, vfs.NewOS(), dir)
			testkit.NoError(t, l.Prepare())
			testkit.NoError(t, os.CopyFS(dir+".copy", os.DirFS(dir)))
			fillFile(t, l, size)
			last := l.LastIndex()

			move(t, dir, dir+".copy")
			err := l.Append(nil, makeEntries(last+1, 1, 1, size))
			if !errors.Is(err, ErrPoisoned) || !strings.Contains(err.Error(), "move the original back") {
				t.Fatalf("Append: %v", err)
			}

			l.Close()
			if name == "nothing" {
				checkUnmarked(t, dir)
			} else {
				checkRejectedAsCopy(t, dir)
			}
			checkUnmarked(t, dir+".old")
			if got := openAt(t, vfs.NewOS(), dir+".old").LastIndex(); got != last {
				t.Errorf("the original has %d entries, want %d", got, last)
			}
		})
	}
}

// A swappingFS calls swap before it renames a file.
type swappingFS struct {
	vfs.FS
	swap func()
}

func (s *swappingFS) Rename(oldName, newName string) error {
	s.swap()
	return s.FS.Rename(oldName, newName)
}

func TestCopyArrivesWhileTheLogStartsAFile(t *testing.T) {
	dir, fsys := filepath.Join(t.TempDir(), "wal"), &swappingFS{vfs.NewOS(), func() {}}
	l := openAt(t, fsys, dir)
	testkit.NoError(t, l.Prepare())
	testkit.NoError(t, os.CopyFS(dir+".copy", os.DirFS(dir)))
	fillFile(t, l, 5000)

	fsys.swap = func() {
		fsys.swap = func() {} // Marking the copy renames a file too.
		testkit.NoError(t, os.Rename(dir, dir+".old"))
		testkit.NoError(t, os.Rename(dir+".copy", dir))
	}
	if err := l.Append(nil, makeEntries(l.LastIndex()+1, 1, 1, 5000)); !errors.Is(err, ErrPoisoned) {
		t.Errorf("Append: %v", err)
	}
	checkRejectedAsCopy(t, dir)
}

func TestCheckPathFindsACopyFromBeforeTheActiveFile(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "wal")
	l := openAt(t, vfs.NewOS(), dir)
	fillFile(t, l, 5000)
	testkit.NoError(t, os.CopyFS(dir+".copy", os.DirFS(dir)))
	mustAppend(t, l, nil, makeEntries(l.LastIndex()+1, 1, 1, 5000))

	testkit.NoError(t, os.Rename(dir, dir+".old"))
	testkit.NoError(t, os.Mkdir(dir, 0o700)) // as at a mount point that has lost its volume
	if err := l.CheckPath(); !errors.Is(err, fs.ErrNotExist) || errors.Is(err, ErrPoisoned) {
		t.Errorf("CheckPath with an empty directory: %v", err)
	}

	testkit.NoError(t, os.Remove(dir))
	testkit.NoError(t, os.Rename(dir+".copy", dir))
	if err := l.CheckPath(); !errors.Is(err, ErrPoisoned) {
		t.Errorf("CheckPath with the copy: %v", err)
	}
	checkRejectedAsCopy(t, dir)
}

func TestRollMarksACopyFromBeforeTheActiveFile(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "wal")
	l := openAt(t, vfs.NewOS(), dir)
	fillFile(t, l, 5000)
	testkit.NoError(t, os.CopyFS(dir+".copy", os.DirFS(dir)))
	mustAppend(t, l, nil, makeEntries(l.LastIndex()+1, 1, 1, 5000))
	fillFile(t, l, 5000)

	testkit.NoError(t, os.Rename(dir, dir+".old"))
	testkit.NoError(t, os.Rename(dir+".copy", dir))
	if err := l.Append(nil, makeEntries(l.LastIndex()+1, 1, 1, 5000)); !errors.Is(err, ErrPoisoned) {
		t.Errorf("Append: %v", err)
	}
	checkRejectedAsCopy(t, dir)
}

// A markingFS calls beforeMark before it creates the mark of a copy, and fails with its error.
type markingFS struct {
	vfs.FS
	beforeMark func() error
}

func (m markingFS) Create(name string) (vfs.File, error) {
	if strings.HasPrefix(filepath.Base(name), copyMarkName) {
		if err := m.beforeMark(); err != nil {
			return nil, err
		}
	}
	return m.FS.Create(name)
}

func TestLogStopsAndOpensIfTheMarkMissesTheCopy(t *testing.T) {
	moveBack := func(dir string) error { return errors.Join(os.Rename(dir, dir+".copy"), os.Rename(dir+".old", dir)) }
	cases := map[string]func(dir string) error{
		"the original returns first": moveBack,
		"the mark fails":             func(dir string) error { return errors.Join(moveBack(dir), fs.ErrPermission) },
	}
	for name, beforeMark := range cases {
		t.Run(name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "wal")
			l := openAt(t, markingFS{vfs.NewOS(), func() error { return beforeMark(dir) }}, dir)
			mustAppend(t, l, nil, makeEntries(1, 3, 1, 10))

			replaceByCopy(t, dir)
			if err := l.CheckPath(); !errors.Is(err, ErrPoisoned) {
				t.Fatalf("CheckPath: %v", err)
			}
			l.Close()

			testkit.NoError(t, vfs.NewOS().SyncDir(dir+".copy")) // This fails unless the original is back.
			if got := openAt(t, vfs.NewOS(), dir).LastIndex(); got != 3 {
				t.Errorf("the original has %d entries", got)
			}
			checkUnmarked(t, dir)
		})
	}
}

func TestAnotherMembersLogIsNoCopy(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "wal")
	l := openAt(t, vfs.NewOS(), dir)
	mustAppend(t, l, nil, makeEntries(1, 3, 1, 10))

	opts := Options{FS: vfs.NewOS(), Dir: dir, FileBytes: 1 << 16, Owner: Owner{Node: 9}}
	testkit.NoError(t, os.Rename(dir, dir+".old"))
	other, err := Open(opts)
	testkit.NoError(t, err)
	testkit.NoError(t, other.Close())
	if err := l.CheckPath(); !errors.Is(err, ErrPoisoned) {
		t.Fatalf("CheckPath: %v", err)
	}

	other, err = Open(opts)
	testkit.NoError(t, err)
	testkit.NoError(t, other.Close())
	checkUnmarked(t, dir)
}

// A listingFS calls beforeList before it lists a directory.
type listingFS struct {
	vfs.FS
	beforeList func()
}

func (l *listingFS) List(dir string) ([]string, error) {
	l.beforeList()
	return l.FS.List(dir)
}

func TestOriginalReturnsDuringCheckPath(t *testing.T) {
	dir, fsys := filepath.Join(t.TempDir(), "wal"), &listingFS{vfs.NewOS(), func() {}}
	l := openAt(t, fsys, dir)
	mustAppend(t, l, nil, makeEntries(1, 3, 1, 10))

	testkit.NoError(t, os.Rename(dir, dir+".old"))
	fsys.beforeList = func() { testkit.NoError(t, os.Rename(dir+".old", dir)) }
	testkit.NoError(t, l.CheckPath())
	mustAppend(t, l, nil, makeEntries(4, 1, 1, 10))
}
