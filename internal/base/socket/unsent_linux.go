package socket

import (
	"net"

	"golang.org/x/sys/unix"
)

// LimitUnsent limits a TCP connection's unsent data in the kernel to about the given size
// (TCP_NOTSENT_LOWAT). Data in flight is not counted, so high-latency links keep their throughput.
// It has no effect on kernels without the option.
func LimitUnsent(c net.Conn, bytes int) {
	tcp, ok := c.(*net.TCPConn)
	if !ok {
		return
	}
	if raw, err := tcp.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { _ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, bytes) })
	}
}
