package vfs

import (
	"errors"
	"os"
	"syscall"

	"golang.org/x/sys/windows"
)

// Nodes do not run on Windows. These functions cover what the command-line client needs there:
// reading a node's files and writing a few small ones of its own.

// errInvalidCall is one of the errors of a call that a file system does not implement.
const errInvalidCall = windows.ERROR_INVALID_FUNCTION

// renameExclusive renames a file, and fails if newName exists.
func renameExclusive(oldName, newName string) error {
	from, err := windows.UTF16PtrFromString(oldName)
	if err != nil {
		return err
	}
	to, err := windows.UTF16PtrFromString(newName)
	if err != nil {
		return err
	}
	return windows.MoveFileEx(from, to, windows.MOVEFILE_WRITE_THROUGH)
}

func unlink(name string) error {
	p, err := windows.UTF16PtrFromString(name)
	if err != nil {
		return err
	}
	return windows.DeleteFile(p)
}

// syncDir does nothing, because NTFS journals directory changes.
func syncDir(*os.File) error { return nil }

func fdatasync(fd int) error { return windows.FlushFileBuffers(windows.Handle(fd)) }

// fallocate is unsupported, so Preallocate writes zeros.
func fallocate(int, int64) error { return syscall.EOPNOTSUPP }

func lowerThreadPriority() {}

func startSync(int, int64, int64) error { return nil } // the later sync does all the work

func dropCache(int) error { return nil }

func spaceOf(dir string) (Space, error) {
	p, err := windows.UTF16PtrFromString(dir)
	if err != nil {
		return Space{}, err
	}
	var s Space
	err = windows.GetDiskFreeSpaceEx(p, &s.Free, &s.Total, nil)
	return s, err
}

// blocksOf returns a file's length and its allocated bytes. It assumes that the file is not sparse,
// which holds unless sparseness was explicitly requested.
func blocksOf(fd int) (length, bytes int64, err error) {
	var st windows.ByHandleFileInformation
	if err := windows.GetFileInformationByHandle(windows.Handle(fd), &st); err != nil {
		return 0, 0, err
	}
	length = int64(st.FileSizeHigh)<<32 | int64(st.FileSizeLow)
	return length, length, nil
}

// mmap reads the file into memory. That suffices for readers, and only a node writes to a mapping.
func mmap(fd, length int, writable bool) ([]byte, error) {
	if writable {
		return nil, syscall.ENOTSUP
	}
	data := make([]byte, length)
	for done := 0; done < length; {
		at := windows.Overlapped{Offset: uint32(done), OffsetHigh: uint32(uint64(done) >> 32)}
		var n uint32
		if err := windows.ReadFile(windows.Handle(fd), data[done:], &n, &at); err != nil {
			return nil, err
		}
		done += int(n)
	}
	return data, nil
}

func msync([]byte) error { return nil }

func munmap([]byte) error { return nil }

// lockFile locks a file without blocking. It returns EWOULDBLOCK if the lock is held. It locks a
// byte far beyond the end, because other processes must read the file to identify the holder, and
// they cannot read a locked range.
func lockFile(fd int, exclusive bool) error {
	flags := uint32(windows.LOCKFILE_FAIL_IMMEDIATELY)
	if exclusive {
		flags |= windows.LOCKFILE_EXCLUSIVE_LOCK
	}
	err := windows.LockFileEx(windows.Handle(fd), flags, 0, 1, 0, &windows.Overlapped{OffsetHigh: 1 << 30})
	if errors.Is(err, windows.ERROR_LOCK_VIOLATION) {
		return syscall.EWOULDBLOCK
	}
	return err
}

func syncReachesDisk(string) bool { return true }

func disableCopyOnWrite(string) bool { return true }

// KeepOwner does nothing, because files inherit the permissions of their directory.
func KeepOwner(string) error { return nil }
