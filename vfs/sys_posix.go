//go:build unix && !linux && !darwin

package vfs

import "golang.org/x/sys/unix"

func fdatasync(fd int) error { return unix.Fsync(fd) }

func syncReachesDisk(string) bool { return true }

func disableCopyOnWrite(string) bool { return true }

func renameExclusive(string, string) error { return unix.ENOTSUP }
