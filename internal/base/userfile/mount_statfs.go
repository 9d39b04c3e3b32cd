//go:build linux || darwin

package userfile

import "syscall"

// readOnlyFlag is ST_RDONLY on Linux, and MNT_RDONLY on macOS.
const readOnlyFlag = 1

// isOnReadOnlyMount reports whether a file or directory is known to be on a read-only mount.
func isOnReadOnlyMount(path string) bool {
	var mount syscall.Statfs_t
	return syscall.Statfs(path, &mount) == nil && mount.Flags&readOnlyFlag != 0
}
