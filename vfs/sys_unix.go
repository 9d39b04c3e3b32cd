//go:build unix

package vfs

import (
	"os"

	"golang.org/x/sys/unix"
)

// errInvalidCall is one of the errors of a call that a file system does not implement.
const errInvalidCall = unix.EINVAL

func unlink(name string) error { return unix.Unlink(name) }

func syncDir(d *os.File) error { return d.Sync() }

func spaceOf(dir string) (Space, error) {
	var st unix.Statfs_t
	if err := unix.Statfs(dir, &st); err != nil {
		return Space{}, err
	}
	return statfsSpace(&st), nil
}

// blocksOf returns a file's length and its allocated bytes.
func blocksOf(fd int) (length, bytes int64, err error) {
	var st unix.Stat_t
	if err := unix.Fstat(fd, &st); err != nil {
		return 0, 0, err
	}
	return st.Size, st.Blocks * 512, nil // st_blocks is in 512-byte units, regardless of the block size
}

func mmap(fd, length int, writable bool) ([]byte, error) {
	prot := unix.PROT_READ
	if writable {
		prot |= unix.PROT_WRITE
	}
	return unix.Mmap(fd, 0, length, prot, unix.MAP_SHARED)
}

func msync(data []byte) error { return unix.Msync(data, unix.MS_SYNC) }

func munmap(data []byte) error { return unix.Munmap(data) }

// lockFile locks a file without blocking. It returns EWOULDBLOCK if the lock is held.
func lockFile(fd int, exclusive bool) error {
	how := unix.LOCK_SH
	if exclusive {
		how = unix.LOCK_EX
	}
	return unix.Flock(fd, how|unix.LOCK_NB)
}
