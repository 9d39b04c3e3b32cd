package vfs

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"syscall"
)

// Lock implements FS with flock(2), which the kernel releases however the process exits. The file
// contains the holder's process ID, but only for error messages, so a full disk does not prevent
// locking. The file is never removed, because a lock on an unlinked file excludes no one.
func (OS) Lock(name string) (io.Closer, error) {
	lock, err := flock(name, os.O_RDWR|os.O_CREATE, true)
	if err != nil {
		return nil, err
	}
	lock.writeHolder()
	return lock, nil
}

// LockShared takes a shared lock on an existing file, which excludes Lock. It modifies nothing and
// is meant for read-only tools. It returns ErrLocked if the exclusive lock is held, and
// fs.ErrNotExist if the file does not exist.
func (OS) LockShared(name string) (io.Closer, error) {
	lock, err := flock(name, os.O_RDONLY, false)
	if err != nil {
		return nil, err
	}
	return lock, nil
}

// flock opens and locks a file without blocking. It returns ErrLocked if the lock is held.
func flock(name string, openFlags int, exclusive bool) (*osFile, error) {
	f, err := os.OpenFile(name, openFlags, fileMode)
	if err != nil {
		return nil, err
	}
	lock := &osFile{f: f}
	err = lock.withFD("flock", func(fd int) error { return lockFile(fd, exclusive) })
	if errors.Is(err, syscall.EWOULDBLOCK) {
		err = fmt.Errorf("%w: %s, %s", ErrLocked, name, lock.describeHolder())
	}
	if err != nil {
		return nil, errors.Join(nameFeature(err, lacksLocks, errNoLocks), f.Close())
	}
	return lock, nil
}

// writeHolder records this process as the lock holder. On failure it empties the file, because a
// stale ID would be misleading. It overwrites before truncating, which works on a full disk.
func (f *osFile) writeHolder() {
	n, err := f.WriteAt([]byte(strconv.Itoa(os.Getpid())+"\n"), 0)
	if err != nil {
		n = 0
	}
	_ = f.Truncate(int64(n)) // the lock is held regardless of the file's contents
}

// describeHolder describes the lock holder on a best-effort basis. The holder may be between
// writing and truncating.
func (f *osFile) describeHolder() string {
	buf := make([]byte, 20)
	n, err := f.ReadAt(buf, 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return "holder unknown"
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(buf[:n])))
	if err != nil {
		return "holder unknown"
	}
	return fmt.Sprintf("held by process %d", pid)
}
