package vfs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
)

// failing returns the real file system, on which all operations of the given kinds fail with err.
func failing(err error, kinds ...OpKind) FS {
	return NewInject(NewOS(), FailFrom(0, err).Kinds(kinds...).Hook)
}

func TestPortableLinkHasOneWinner(t *testing.T) {
	for _, errno := range []error{syscall.EPERM, syscall.EOPNOTSUPP, syscall.ENOSYS} {
		fsys, dir := Portable(failing(errno, OpLink)), t.TempDir()
		name := path.Join(dir, "object")
		var results [8]error
		var writers sync.WaitGroup
		for i := range results {
			temp := fmt.Sprint(name, i)
			if err := writeSynced(fsys, temp, []byte{byte(i)}); err != nil {
				t.Fatal(err)
			}
			writers.Go(func() { results[i] = fsys.Link(temp, name) })
		}
		writers.Wait()
		content, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(errno, err, results)
		}
		for i, err := range results {
			want := fs.ErrExist
			if i == int(content[0]) {
				want = nil
			}
			if !errors.Is(err, want) {
				t.Errorf("%v: the file is that of writer %d, and writer %d got %v", errno, content[0], i, err)
			}
		}
	}
}

func TestPortableSyncsFileInsteadOfDirectory(t *testing.T) {
	var synced []string
	record := OnOp(func(op Op) {
		if op.Kind == OpSync {
			synced = append(synced, path.Base(op.Name))
		}
	})
	fsys := Portable(NewInject(failing(syscall.EINVAL, OpSyncDir), record))
	if err := WriteFileAtomic(fsys, t.TempDir(), "file", []byte("v")); err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(synced, []string{"file.tmp", "file"}) {
		t.Errorf("synced %q", synced)
	}
}

// Neither a failed sync nor a new process may leave a name unsynced that is then reported as durable.
func TestPortableRepeatsAFailedSync(t *testing.T) {
	name := path.Join(t.TempDir(), "file")
	if err := writeSynced(NewOS(), name, nil); err != nil {
		t.Fatal(err)
	}
	fsys := Portable(NewInject(failing(syscall.EINVAL, OpSyncDir), FailFrom(0, syscall.EIO).Kinds(OpSync).Hook))
	if err := SyncName(fsys, name); !errors.Is(err, syscall.EIO) {
		t.Errorf("the first sync: %v", err)
	}
	if err := fsys.SyncDir(path.Dir(name)); !errors.Is(err, syscall.EIO) {
		t.Errorf("the second sync: %v", err)
	}
}

func TestPortableReturnsOtherFailures(t *testing.T) {
	for _, c := range []struct {
		errno error
		kind  OpKind
	}{{syscall.EIO, OpSyncDir}, {syscall.ENOSPC, OpSyncDir}, {syscall.EIO, OpSync}, {syscall.EINVAL, OpSync}, {syscall.EIO, OpLink}} {
		fsys, dir := Portable(failing(c.errno, c.kind)), t.TempDir()
		err := WriteFileAtomic(fsys, dir, "file", nil)
		if err == nil {
			err = fsys.Link(path.Join(dir, "file"), path.Join(dir, "link"))
		}
		if !errors.Is(err, c.errno) {
			t.Errorf("%v fails with %v: got %v", c.kind, c.errno, err)
		}
	}
}

// procfs cannot sync its directories.
func TestMissingDirectorySyncIsNamed(t *testing.T) {
	const dir = "/proc/self"
	err := NewOS().SyncDir(dir)
	if !IsUnsupported(err) || !strings.Contains(err.Error(), "does not support directory sync") {
		t.Errorf("the strict file system: %v", err)
	}
	if err := Portable(NewOS()).SyncDir(dir); err != nil {
		t.Errorf("the portable file system: %v", err)
	}
}
