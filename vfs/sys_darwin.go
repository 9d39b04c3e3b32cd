package vfs

import "golang.org/x/sys/unix"

// fdatasync syncs a file and flushes the drive's cache, which fsync(2) alone does not do on macOS.
// A network file system may support only fsync.
func fdatasync(fd int) error {
	if supported, err := fullSync(fd); supported {
		return err
	}
	return unix.Fsync(fd)
}

func fullSync(fd int) (supported bool, err error) {
	_, err = unix.FcntlInt(uintptr(fd), unix.F_FULLFSYNC, 0)
	return err != unix.ENOTSUP && err != unix.ENOTTY && err != unix.EINVAL, err
}

// renameExclusive renames a file, and fails if newName exists.
func renameExclusive(oldName, newName string) error {
	return retryEINTR(func() error { return unix.RenamexNp(oldName, newName, unix.RENAME_EXCL) })
}

func syncReachesDisk(dir string) bool {
	fd, err := unix.Open(dir, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return true
	}
	defer unix.Close(fd)
	supported, _ := fullSync(fd)
	return supported
}

// disableCopyOnWrite changes nothing and only reports the current state, because APFS has no flag
// to disable copy-on-write.
func disableCopyOnWrite(name string) bool {
	var st unix.Statfs_t
	return unix.Statfs(name, &st) != nil || unix.ByteSliceToString(st.Fstypename[:]) != "apfs"
}
