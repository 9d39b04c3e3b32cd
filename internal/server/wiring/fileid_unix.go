//go:build unix

package wiring

import "syscall"

// fileID returns the device and inode numbers of a file.
func fileID(name string) (device, inode uint64, isKnown bool) {
	var stat syscall.Stat_t
	err := syscall.Stat(name, &stat)
	return uint64(stat.Dev), stat.Ino, err == nil
}
