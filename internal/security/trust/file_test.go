//go:build unix

package trust

import (
	"cmp"
	"encoding/json"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// A fileVector is a row of state_files.json. sdk/testdata/README.md defines its fields.
type fileVector struct {
	Name, State, Want string
	AsRoot            bool   `json:"as_root"`
	ReadOnly          string `json:"read_only"`
	Reject            bool
	Owner             int
	Files             []struct {
		Path, Type, Target string
		Owner              int
	}
}

func TestLinksAndOwners(t *testing.T) {
	text, err := os.ReadFile("../../../sdk/testdata/state_files.json")
	testkit.NoError(t, err)
	var vectors []fileVector
	testkit.NoError(t, json.Unmarshal(text, &vectors))
	keys, _, _ := rotations(t)
	old, next := State{Pin: signedNote(t, 1, keys[0])}, State{Pin: signedNote(t, 2, keys[0])}
	for _, v := range vectors {
		t.Run(v.Name, func(t *testing.T) {
			if v.AsRoot && os.Geteuid() != 0 {
				t.Skip("needs root")
			}
			v.createFiles(t, old)
			want := listFiles(t)
			err := saveWithHashes(t, v.State, next)
			if (err != nil) != v.Reject {
				t.Fatalf("got the error %v", err)
			}
			if !v.Reject {
				want = append(want, v.checkSaved(t, next)...)
			}
			slices.Sort(want)
			if got := listFiles(t); !slices.Equal(got, slices.Compact(want)) {
				t.Errorf("the files are %q", got)
			}
		})
	}
}

func TestFailedWriteKeepsTheFile(t *testing.T) {
	keys, _, _ := rotations(t)
	name := filepath.Join(t.TempDir(), "state")
	testkit.NoError(t, Store(name, State{Pin: signedNote(t, 1, keys[0])}.Encode()))
	testkit.NoError(t, os.MkdirAll(name+".tmp/in the way", 0o700))
	if Store(name, State{Pin: signedNote(t, 2, keys[0])}.Encode()) == nil {
		t.Error("the write did not fail")
	}
	if s, err := Load(name); err != nil || s.Pin.Size != 1 {
		t.Errorf("%+v, %v", s, err)
	}
}

// createFiles creates the vector's files in a new working directory.
func (v fileVector) createFiles(t *testing.T, s State) {
	root := t.TempDir()
	t.Chdir(root)
	for _, f := range v.Files {
		switch f.Type {
		case "directory":
			testkit.NoError(t, os.Mkdir(f.Path, 0o755))
		case "state":
			testkit.NoError(t, os.WriteFile(f.Path, s.Encode(), 0o644))
		case "pipe":
			testkit.NoError(t, syscall.Mkfifo(f.Path, 0o644))
		case "link":
			if strings.HasPrefix(f.Target, "/") {
				f.Target = root + f.Target
			}
			testkit.NoError(t, os.Symlink(f.Target, f.Path))
		}
		if f.Owner != 0 {
			testkit.NoError(t, os.Lchown(f.Path, f.Owner, f.Owner))
		}
	}

	if v.ReadOnly == "" {
		return
	}
	dir := filepath.Join(root, v.ReadOnly)
	if out, err := exec.Command("mount", "--bind", "-o", "ro", dir, dir).CombinedOutput(); err != nil {
		t.Skipf("needs the right to mount: %s", out)
	}
	t.Cleanup(func() { testkit.NoError(t, exec.Command("umount", dir).Run()) })
}

// checkSaved checks the files that saving s must have written, and returns their names.
func (v fileVector) checkSaved(t *testing.T, s State) []string {
	if got, err := Load(v.Want); err != nil || got.Pin.Size != s.Pin.Size {
		t.Errorf("%s has %+v, %v", v.Want, got, err)
	}
	names := []string{v.Want, v.Want + ".lock", v.Want + ".hashes"}
	for _, name := range names {
		info, err := os.Lstat(name)
		testkit.NoError(t, err)
		stat := info.Sys().(*syscall.Stat_t)
		hasOwner := int(stat.Uid) == cmp.Or(v.Owner, os.Geteuid()) && (v.Owner == 0 || int(stat.Gid) == v.Owner)
		if info.Mode() != 0o600 || !hasOwner {
			t.Errorf("%s has the mode %v and the owner %d:%d", name, info.Mode(), stat.Uid, stat.Gid)
		}
	}
	return names
}

func saveWithHashes(t *testing.T, name string, s State) error {
	if _, err := Load(name); err != nil {
		return err
	}
	lock, err := Lock(t.Context(), name)
	if err != nil {
		return err
	}
	defer lock.Close()
	SharedHashes{name}.appendToFile(make([]byte, nodeBytes))
	return Store(name, s.Encode())
}

func listFiles(t *testing.T) (names []string) {
	testkit.NoError(t, filepath.WalkDir(".", func(name string, _ fs.DirEntry, err error) error {
		names = append(names, name)
		return err
	}))
	slices.Sort(names)
	return names
}
