//go:build unix && !aix

package socket

import "syscall"

// CanPoll indicates that HasInput works on this system.
const CanPoll = true

// HasInput reports whether a read from c would return without waiting: with data, at the end of the
// stream or with an error. It consumes no data.
func HasInput(c syscall.RawConn) bool {
	var recvErr error
	err := c.Control(func(fd uintptr) {
		var b [1]byte
		_, _, recvErr = syscall.Recvfrom(int(fd), b[:], syscall.MSG_PEEK|syscall.MSG_DONTWAIT)
	})
	return err != nil || recvErr != syscall.EAGAIN
}
