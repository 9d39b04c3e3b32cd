//go:build unix

package userfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

const folderOwner = 4001

// newFolder returns the folder "cache" of a state file in a new working directory, which also has the
// directory "other" with the file "secret".
func newFolder(t *testing.T, isForeign bool) Folder {
	t.Chdir(t.TempDir())
	testkit.NoError(t, os.WriteFile("state", nil, Private))
	testkit.NoError(t, os.Mkdir("other", privateFolder))
	testkit.NoError(t, os.WriteFile("other/secret", []byte("secret"), Private))

	if isForeign && os.Geteuid() != 0 {
		t.Skip("needs root")
	}
	if isForeign {
		testkit.NoError(t, os.Chown("state", folderOwner, folderOwner))
	}

	state, err := ResolveState("state")
	testkit.NoError(t, err)
	return state.Folder("cache")
}

func createIn(f Folder, name string) error {
	file, err := f.Create(name)
	if err != nil {
		return err
	}
	return file.Close()
}

func TestForeignFolderGetsTheOwner(t *testing.T) {
	f := newFolder(t, true).Sub("rows")
	testkit.NoError(t, createIn(f, "partial"))
	testkit.NoError(t, f.Rename("partial", "table"))

	for _, name := range []string{"cache", "cache/rows", "cache/rows/table"} {
		info, err := os.Lstat(name)
		testkit.NoError(t, err)
		if stat := info.Sys().(*syscall.Stat_t); stat.Uid != folderOwner || stat.Gid != folderOwner || info.Mode()&0o077 != 0 {
			t.Errorf("%s belongs to %d:%d, and has the mode %v", name, stat.Uid, stat.Gid, info.Mode())
		}
	}
}

func TestOnlyOwnFolderMayBeALink(t *testing.T) {
	for name, isForeign := range map[string]bool{"own": false, "foreign": true} {
		t.Run(name, func(t *testing.T) {
			f := newFolder(t, isForeign)
			testkit.NoError(t, os.Symlink("other", "cache"))

			err := createIn(f, "table")
			_, missing := os.Stat("other/table")
			if errors.Is(err, ErrLink) != isForeign || errors.Is(missing, fs.ErrNotExist) != isForeign {
				t.Errorf("Create: %v; the file behind the link: %v", err, missing)
			}
		})
	}
}

func TestRootFollowsNoLinkInAForeignFolder(t *testing.T) {
	f := newFolder(t, true)
	testkit.NoError(t, createIn(f, "table"))
	secret, err := filepath.Abs("other/secret")
	testkit.NoError(t, err)
	for name, target := range map[string]string{"inner": "table", "outer": secret, "partial": secret, "rows": "../other"} {
		testkit.NoError(t, os.Symlink(target, "cache/"+name))
	}

	for _, name := range []string{"inner", "outer"} {
		if _, err := f.Open(name); err == nil {
			t.Errorf("the link %s was opened", name)
		}
	}
	if err := f.Sub("rows").Remove("secret"); !errors.Is(err, ErrLink) {
		t.Errorf("removing through a link: %v", err)
	}
	testkit.NoError(t, createIn(f, "partial"))
	testkit.NoError(t, f.Remove("rows"))

	if text, err := os.ReadFile(secret); err != nil || string(text) != "secret" {
		t.Errorf("the file behind the links has %q, %v", text, err)
	}
}
