//go:build unix

package userfile

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// writers has every way to write a target. Package trust tests the rules for links and owners.
var writers = map[string]func(Target, Content) error{
	"Replace":       func(t Target, c Content) error { return t.Replace(Private, c) },
	"ReplaceLocked": Target.ReplaceLocked,
	"Create":        Target.Create,
	"Overwrite":     func(t Target, content Content) error { return t.Overwrite(Public, content) },
}

func TestRootAppendsThroughNoForeignLink(t *testing.T) {
	t.Chdir(t.TempDir())
	must(t, errors.Join(os.WriteFile("file", []byte("old"), 0o600), os.Symlink("file", "link")))
	f, err := OpenForAppend("link")
	must(t, err)
	must(t, f.Close())
	if os.Geteuid() != 0 {
		return
	}
	must(t, os.Lchown("link", 4001, 4001))
	if _, err := OpenForAppend("link"); err == nil {
		t.Error("root follows another user's link to its own file")
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func mustResolve(t *testing.T, name string) Target {
	t.Helper()
	target, err := Resolve(name)
	must(t, err)
	return target
}

func TestWritersFollowALink(t *testing.T) {
	const user = 4001
	for name, write := range writers {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			must(t, os.Symlink("file", "link"))
			wantOwner := os.Geteuid()
			if wantOwner == 0 {
				wantOwner = user
				must(t, errors.Join(os.Chown(".", user, user), os.Lchown("link", user, user)))
			}
			must(t, write(mustResolve(t, "link"), Bytes([]byte("new"))))
			info, err := os.Lstat("file")
			must(t, err)
			if info.Size() != 3 || int(info.Sys().(*syscall.Stat_t).Uid) != wantOwner {
				t.Errorf("%+v", info.Sys())
			}
			if name != "Overwrite" && info.Mode() != Private {
				t.Error(info.Mode())
			}
		})
	}
}

func TestFailedWriteLeavesNoTrace(t *testing.T) {
	errFull := errors.New("the disk is full")
	fail := func(w io.Writer) error { return errors.Join(Bytes([]byte("part"))(w), errFull) }
	t.Chdir(t.TempDir())
	must(t, WritePrivate("file", []byte("old")))
	for writer, name := range map[string]string{"Replace": "file", "ReplaceLocked": "file", "Create": "new"} {
		if err := writers[writer](mustResolve(t, name), fail); !errors.Is(err, errFull) {
			t.Errorf("%s: %v", writer, err)
		}
		names, _ := filepath.Glob("*")
		content, _ := os.ReadFile("file")
		if len(names) != 1 || string(content) != "old" {
			t.Errorf("%s left %q, and the file has %q", writer, names, content)
		}
	}
	if err := mustResolve(t, "file").Create(Bytes(nil)); !errors.Is(err, os.ErrExist) {
		t.Errorf("Create with an existing file: %v", err)
	}
}

// A shell passes such a name for >(command).
func TestUnnamedPipeIsWrittenTo(t *testing.T) {
	for _, writer := range []string{"Replace", "Create", "Overwrite"} {
		r, w, err := os.Pipe()
		must(t, err)
		must(t, writers[writer](mustResolve(t, fmt.Sprint("/dev/fd/", w.Fd())), Bytes([]byte("new"))))
		must(t, w.Close())
		got, err := io.ReadAll(r)
		must(t, errors.Join(err, r.Close()))
		if string(got) != "new" {
			t.Errorf("%s: read %q", writer, got)
		}
	}
}

func TestLongestName(t *testing.T) {
	must(t, WritePrivate(filepath.Join(t.TempDir(), "x"+strings.Repeat("é", 127)), nil))
}
