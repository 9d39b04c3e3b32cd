//go:build unix

package wiring

import "syscall"

// inodeOf returns the inode number of a file, or 0 if it is unknown.
func inodeOf(name string) uint64 {
	var stat syscall.Stat_t
	if syscall.Stat(name, &stat) != nil {
		return 0
	}
	return stat.Ino
}
