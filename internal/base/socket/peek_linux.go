package socket

import (
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// peek returns the error of a read that neither waits nor consumes data. The call cannot block, so it is
// raw, like those of Direct.
func peek(fd uintptr) error {
	var b [1]byte
	_, _, errno := syscall.RawSyscall6(unix.SYS_RECVFROM, fd, uintptr(unsafe.Pointer(&b[0])), 1, unix.MSG_PEEK|unix.MSG_DONTWAIT, 0, 0)
	if errno != 0 {
		return errno
	}
	return nil
}
