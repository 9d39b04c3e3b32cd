//go:build unix && !aix && !linux

package socket

import "syscall"

// peek returns the error of a read that neither waits nor consumes data.
func peek(fd uintptr) error {
	var b [1]byte
	_, _, err := syscall.Recvfrom(int(fd), b[:], syscall.MSG_PEEK|syscall.MSG_DONTWAIT)
	return err
}
