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
)

// maxDirect bounds what one direct call copies, as neither scheduler nor collector can interrupt it.
const maxDirect = 64 << 10

// Direct returns a connection that behaves like c, and has its other methods if c is one of TCP. Any other is returned as it is.
func Direct(c net.Conn) net.Conn {
	tcp, ok := c.(*net.TCPConn)
	if !ok {
		return c
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return c
	}
	d := &direct{TCPConn: tcp, raw: raw}
	d.in.try = func(fd uintptr) bool { return d.in.make(syscall.SYS_READ, fd) != syscall.EAGAIN }
	d.out.try = func(fd uintptr) bool { _ = d.out.make(syscall.SYS_WRITE, fd); return true }
	return d
}

type direct struct {
	*net.TCPConn
	raw     syscall.RawConn
	in, out call
}

// call has the arguments and results of the system calls of one direction, so that none of them allocates.
type call struct {
	mu    sync.Mutex
	try   func(fd uintptr) (done bool)
	buf   []byte
	n     int
	errno syscall.Errno
}

func (c *call) make(trap, fd uintptr) syscall.Errno {
	for c.errno = syscall.EINTR; c.errno == syscall.EINTR; {
		var n uintptr
		n, _, c.errno = syscall.RawSyscall(trap, fd, uintptr(unsafe.Pointer(&c.buf[0])), uintptr(len(c.buf)))
		c.n = max(0, int(n))
	}
	return c.errno
}

func (d *direct) Read(b []byte) (int, error) {
	if len(b) == 0 || len(b) > maxDirect {
		return d.TCPConn.Read(b)
	}
	c := &d.in
	c.mu.Lock()
	defer c.mu.Unlock()
	c.buf = b
	err := d.raw.Read(c.try)
	switch c.buf = nil; {
	case err != nil || c.errno != 0:
		return 0, d.failure("read", err, c.errno)
	case c.n == 0:
		return 0, io.EOF
	}
	return c.n, nil
}

// Write makes one direct call, and leaves to package net what the kernel has no room for.
func (d *direct) Write(b []byte) (int, error) {
	c := &d.out
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(b) == 0 || len(b) > maxDirect {
		return d.TCPConn.Write(b)
	}
	c.buf = b
	err := d.raw.Write(c.try)
	switch c.buf = nil; {
	case err != nil || c.errno != 0 && c.errno != syscall.EAGAIN:
		return 0, d.failure("write", err, c.errno)
	case c.n == len(b):
		return c.n, nil
	}
	n, err := d.TCPConn.Write(b[c.n:])
	return c.n + n, err
}

// failure is the error that package net would have returned: of the wait, or else of the call.
func (d *direct) failure(op string, wait error, errno syscall.Errno) error {
	cause := os.NewSyscallError(op, errno)
	if wait != nil {
		cause = errors.Unwrap(wait)
	}
	return &net.OpError{Op: op, Net: "tcp", Source: d.LocalAddr(), Addr: d.RemoteAddr(), Err: cause}
}
