//go:build linux && !race

package socket

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// maxDirect limits the bytes copied by one direct call, since neither the scheduler nor the garbage
// collector can interrupt it.
const maxDirect = 64 << 10

// Direct wraps a TCP connection so that it uses raw system calls. The result keeps all methods of
// *net.TCPConn. Other connections are returned unchanged.
func Direct(c net.Conn) net.Conn {
	tcp, ok := c.(*net.TCPConn)
	if !ok {
		return c
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return c
	}
	d := &directConn{TCPConn: tcp, raw: raw}
	d.in.try = func(fd uintptr) bool { return d.in.rawSyscall(unix.SYS_RECVFROM, fd) != syscall.EAGAIN }
	d.out.try = func(fd uintptr) bool { _ = d.out.rawSyscall(unix.SYS_SENDTO, fd); return true }
	return d
}

type directConn struct {
	*net.TCPConn
	raw     syscall.RawConn
	in, out call
}

// call holds the arguments and results of one direction's system calls, to avoid allocations.
type call struct {
	mu    sync.Mutex
	try   func(fd uintptr) (done bool)
	buf   []byte
	n     int
	errno syscall.Errno
}

// rawSyscall calls recvfrom or sendto, which skip the file layer that read and write pass through.
func (c *call) rawSyscall(trap, fd uintptr) syscall.Errno {
	for c.errno = syscall.EINTR; c.errno == syscall.EINTR; {
		var n uintptr
		n, _, c.errno = syscall.RawSyscall6(trap, fd, uintptr(unsafe.Pointer(&c.buf[0])), uintptr(len(c.buf)), unix.MSG_NOSIGNAL, 0, 0)
		c.n = max(0, int(n))
	}
	return c.errno
}

func (d *directConn) Read(b []byte) (int, error) {
	if len(b) == 0 || len(b) > maxDirect {
		return d.TCPConn.Read(b)
	}
	c := &d.in
	c.mu.Lock()
	defer c.mu.Unlock()
	c.buf = b
	err := d.raw.Read(c.try)
	c.buf = nil
	switch {
	case err != nil || c.errno != 0:
		return 0, d.newOpError("read", err, c.errno)
	case c.n == 0:
		return 0, io.EOF
	}
	return c.n, nil
}

// Write makes one direct call and leaves any remainder to package net.
func (d *directConn) Write(b []byte) (int, error) {
	c := &d.out
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(b) == 0 || len(b) > maxDirect {
		return d.TCPConn.Write(b)
	}
	c.buf = b
	err := d.raw.Write(c.try)
	c.buf = nil
	switch {
	case err != nil || (c.errno != 0 && c.errno != syscall.EAGAIN):
		return 0, d.newOpError("write", err, c.errno)
	case c.n == len(b):
		return c.n, nil
	}
	n, err := d.TCPConn.Write(b[c.n:])
	return c.n + n, err
}

// newOpError returns the error that package net would have returned: the wait error if there is
// one, otherwise errno.
func (d *directConn) newOpError(op string, wait error, errno syscall.Errno) error {
	cause := os.NewSyscallError(op, errno)
	if wait != nil {
		cause = errors.Unwrap(wait)
	}
	return &net.OpError{Op: op, Net: "tcp", Source: d.LocalAddr(), Addr: d.RemoteAddr(), Err: cause}
}
