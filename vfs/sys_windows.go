package vfs

import (
	"errors"
	"os"
	"syscall"

	"golang.org/x/sys/windows"
)

// These are what the command-line client needs on Windows, where no node runs: reading the files of one, and writing a few
// small files of its own.

func unlink(name string) error {
	p, err := windows.UTF16PtrFromString(name)
	if err != nil {
		return err
	}
	return windows.DeleteFile(p)
}

// syncDir has nothing to do: NTFS journals names.
func syncDir(*os.File) error { return nil }

func fdatasync(fd int) error { return windows.FlushFileBuffers(windows.Handle(fd)) }

// fallocate is unsupported, so Preallocate writes zeros.
func fallocate(int, int64) error { return syscall.EOPNOTSUPP }

func background() {}

func startSync(int, int64, int64) error { return nil } // the sync does it all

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

// blocksOf takes a file for one without holes, which it is unless somebody asked for them.
func blocksOf(fd int) (length, bytes int64, err error) {
	var st windows.ByHandleFileInformation
	if err := windows.GetFileInformationByHandle(windows.Handle(fd), &st); err != nil {
		return 0, 0, err
	}
	length = int64(st.FileSizeHigh)<<32 | int64(st.FileSizeLow)
	return length, length, nil
}

// mmap reads the file into memory: that is as good for who only reads it, and only a node writes to a mapping.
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

// lockFile does not wait: EWOULDBLOCK says that another has the lock. It locks a byte far behind the end, since others may
// not read what is locked, and the file says who has it.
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

// KeepOwner has nothing to do: files inherit the rights of their directory.
func KeepOwner(string) error { return nil }
