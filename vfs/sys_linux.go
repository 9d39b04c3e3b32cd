package vfs

import (
	"runtime"

	"golang.org/x/sys/unix"
)

// backgroundNice is the nice value of a background thread. backgroundIO is its I/O priority, the
// lowest best-effort level (see ioprio_set(2)). The thread must not starve, because others may be
// waiting for a lock that it holds.
const (
	backgroundNice = 10
	backgroundIO   = 2<<13 | 7
)

func lowerThreadPriority() {
	// The thread now belongs to this goroutine and exits with it.
	tid, ok := lockSideThread()
	if !ok {
		return
	}
	_ = unix.Setpriority(unix.PRIO_PROCESS, tid, backgroundNice)
	const whoProcess = 1
	_, _, _ = unix.Syscall(unix.SYS_IOPRIO_SET, whoProcess, uintptr(tid), backgroundIO)
}

// lockSideThread locks the goroutine to a thread other than the main thread. The main thread is
// unsuitable because its priority is that of the process and it never exits. If lockSideThread
// finds no other thread, it locks nothing.
func lockSideThread() (tid int, ok bool) {
	done := make(chan struct{})
	defer close(done)
	for range 8 {
		runtime.LockOSThread()
		if tid = unix.Gettid(); tid != unix.Getpid() {
			return tid, true
		}
		runtime.UnlockOSThread()
		// A new goroutine normally runs next on this thread, and then occupies the thread, so that
		// the caller resumes on another one.
		occupied := make(chan struct{})
		go func() {
			runtime.LockOSThread()
			defer runtime.UnlockOSThread()
			close(occupied)
			<-done
		}()
		<-occupied
	}
	return 0, false
}

func fdatasync(fd int) error { return unix.Fdatasync(fd) }

// renameExclusive renames a file, and fails if newName exists.
func renameExclusive(oldName, newName string) error {
	return retryEINTR(func() error {
		return unix.Renameat2(unix.AT_FDCWD, oldName, unix.AT_FDCWD, newName, unix.RENAME_NOREPLACE)
	})
}

// startSync starts writeback of dirty pages without waiting (see sync_file_range(2)).
func startSync(fd int, off, n int64) error {
	err := unix.SyncFileRange(fd, off, n, unix.SYNC_FILE_RANGE_WRITE)
	if err == unix.ENOSYS {
		return nil // the later sync does all the work
	}
	return err
}

// fallocate allocates blocks and grows the file (mode 0). ext4 marks the blocks unwritten, so they
// read as zeros.
func fallocate(fd int, size int64) error { return unix.Fallocate(fd, 0, 0, size) }

// dropCache evicts a file's pages from the page cache. Only clean, unmapped pages are evicted, so
// call it after Sync and before Map.
func dropCache(fd int) error { return unix.Fadvise(fd, 0, 0, unix.FADV_DONTNEED) }

// statfsSpace returns the size and free space of a file system. It counts in units of the fragment
// size, because f_bsize is only the preferred transfer size (see statfs(2)).
func statfsSpace(st *unix.Statfs_t) Space {
	unit := st.Frsize
	if unit == 0 {
		unit = st.Bsize
	}
	return Space{Free: st.Bavail * uint64(unit), Total: st.Blocks * uint64(unit)}
}

func syncReachesDisk(string) bool { return true }

const (
	noCOWFlag = 0x00800000 // FS_NOCOW_FL, which chattr +C sets
	zfsMagic  = 0x2fc12fc1
)

func disableCopyOnWrite(name string) bool {
	var st unix.Statfs_t
	if unix.Statfs(name, &st) != nil {
		return true
	}
	switch uint32(st.Type) {
	case unix.BTRFS_SUPER_MAGIC:
		return setNoCOW(name)
	case zfsMagic, unix.BCACHEFS_SUPER_MAGIC:
		return false
	}
	return true
}

// setNoCOW sets the flag that disables copy-on-write. It reads the flag back, because btrfs
// silently ignores the request for a non-empty file.
func setNoCOW(name string) bool {
	fd, err := unix.Open(name, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return false
	}
	defer unix.Close(fd)
	flags, err := unix.IoctlGetUint32(fd, unix.FS_IOC_GETFLAGS)
	if err == nil && flags&noCOWFlag == 0 && unix.IoctlSetPointerInt(fd, unix.FS_IOC_SETFLAGS, int(flags|noCOWFlag)) == nil {
		flags, err = unix.IoctlGetUint32(fd, unix.FS_IOC_GETFLAGS)
	}
	return err == nil && flags&noCOWFlag != 0
}
