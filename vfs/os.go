package vfs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
)

// Files and directories are private to the server's user, because values may be secret.
const (
	fileMode = 0o600
	dirMode  = 0o700
)

// OS is the real file system. The zero value is ready to use.
type OS struct{}

var _ FS = OS{}

// NewOS returns the real file system.
func NewOS() OS { return OS{} }

// Create implements FS.
func (OS) Create(name string) (File, error) {
	return openOS(name, os.O_RDWR|os.O_CREATE|os.O_EXCL)
}

// Open implements FS.
func (OS) Open(name string) (File, error) { return openOS(name, os.O_RDONLY) }

// OpenRW implements FS.
func (OS) OpenRW(name string) (File, error) { return openOS(name, os.O_RDWR) }

// openOS opens a file. It rejects directories, which open(2) would allow for reading.
func openOS(name string, flags int) (File, error) {
	f, err := os.OpenFile(name, flags, fileMode)
	if err != nil {
		return nil, err
	}
	st, err := f.Stat()
	if err == nil && st.IsDir() {
		err = &fs.PathError{Op: "open", Path: name, Err: syscall.EISDIR}
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &osFile{f: f}, nil
}

// Remove implements FS with unlink(2), so it fails for a directory.
func (OS) Remove(name string) error {
	return pathError("remove", name, retryEINTR(func() error { return unlink(name) }))
}

// Rename implements FS.
func (OS) Rename(oldName, newName string) error { return os.Rename(oldName, newName) }

// Link implements FS.
func (OS) Link(oldName, newName string) error {
	return nameFeature(os.Link(oldName, newName), lacksLinks, errNoLinks)
}

// MkdirAll implements FS. It syncs each new directory into its parent before creating the next, so
// a crash cannot leave a durable child without its parent. If dir already exists, it is synced into
// its parent too, because an earlier process may have crashed right after creating it.
func (o OS) MkdirAll(dir string) error { return makeAll(filepath.Clean(dir), o.SyncDir) }

// makeAll implements MkdirAll, using sync to sync directories.
func makeAll(dir string, sync func(dir string) error) error {
	parent := filepath.Dir(dir)
	switch st, err := os.Stat(dir); {
	case err == nil && st.IsDir():
		if err := sync(parent); err != nil && !cannotSync(err) {
			return err
		}
		return nil
	case err == nil:
		return pathError("mkdir", dir, syscall.ENOTDIR)
	case !errors.Is(err, fs.ErrNotExist):
		return err
	}
	if parent != dir {
		if err := makeAll(parent, sync); err != nil {
			return err
		}
	}
	if err := os.Mkdir(dir, dirMode); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return sync(parent)
}

// cannotSync reports whether err means that this process lacks permission to sync the directory, or
// that the file system does not support directory syncs. An example is a read-only file system that
// contains a mount point. In either case, this process cannot have created the directory's entries.
func cannotSync(err error) bool {
	return errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EROFS) || isUnimplemented(err)
}

// List implements FS.
func (OS) List(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir) // sorted by name
	if err != nil {
		return nil, err
	}
	names := make([]string, len(entries))
	for i, e := range entries {
		names[i] = e.Name()
	}
	return names, nil
}

// Stat implements FS. The size of a directory is reported as 0.
func (OS) Stat(name string) (Info, error) {
	st, err := os.Stat(name)
	if err != nil {
		return Info{}, err
	}
	if st.IsDir() {
		return Info{IsDir: true}, nil
	}
	info := Info{Size: st.Size()}
	if runtime.GOOS != "windows" {
		info.Perm = st.Mode().Perm()
	}
	return info, nil
}

// SyncDir implements FS.
func (OS) SyncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	err = nameFeature(syncDir(d), isUnimplemented, errNoDirSync)
	if cerr := d.Close(); err == nil {
		err = cerr
	}
	if err != nil {
		return fmt.Errorf("sync directory: %w", err)
	}
	return nil
}

// DisableCopyOnWrite implements FS.
func (OS) DisableCopyOnWrite(name string) bool { return disableCopyOnWrite(name) }

// SyncReachesDisk returns false if syncs in dir are known to leave data in the drive's cache.
func (OS) SyncReachesDisk(dir string) bool { return syncReachesDisk(dir) }

// Space implements FS.
func (OS) Space(dir string) (Space, error) {
	var s Space
	err := retryEINTR(func() (err error) {
		s, err = spaceOf(dir)
		return err
	})
	if err == nil && s.Total == 0 {
		s, err = Space{}, ErrUnknownSpace
	}
	return s, pathError("statfs", dir, err)
}

// pathError wraps err with the operation and name. It returns nil if err is nil.
func pathError(op, name string, err error) error {
	if err == nil {
		return nil
	}
	return &fs.PathError{Op: op, Path: name, Err: err}
}

// retryEINTR retries call while it is interrupted by a signal, which the Go runtime uses for
// preemption.
func retryEINTR(call func() error) error {
	for {
		if err := call(); !errors.Is(err, syscall.EINTR) {
			return err
		}
	}
}

// Background permanently lowers the CPU and I/O priority of the calling goroutine and locks it to
// its thread. It is best effort and is meant for large, non-urgent work such as hashing files. Use
// it only for infrequent work, because a busy machine may stall the thread while it holds resources
// that others need.
func Background() { lowerThreadPriority() }
