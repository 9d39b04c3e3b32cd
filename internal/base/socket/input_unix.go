//go:build unix && !aix

package socket

import "syscall"

// CanPoll indicates that HasInput works on this system.
const CanPoll = true

// HasInput reports whether a read from c would return without waiting: with data, at the end of the
// stream or with an error. It consumes no data.
func HasInput(c syscall.RawConn) bool {
	var recvErr error
	err := c.Control(func(fd uintptr) { recvErr = peek(fd) })
	return err != nil || recvErr != syscall.EAGAIN
}
