package socket

import (
	"net"

	"golang.org/x/sys/unix"
)

// LimitUnsent has the kernel take no more of a TCP connection's bytes while about so many wait to be sent (TCP_NOTSENT_LOWAT). Bytes
// that are on their way do not count, so long links stay as fast. A kernel that cannot do so takes as many as before.
func LimitUnsent(c net.Conn, bytes int) {
	tcp, ok := c.(*net.TCPConn)
	if !ok {
		return
	}
	if raw, err := tcp.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { _ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, bytes) })
	}
}
