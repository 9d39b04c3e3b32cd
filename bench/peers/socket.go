package main

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// A conn is one socket. It is owned by the loop's goroutine.
type conn struct {
	fd       int
	secure   *tlsSocket // nil without TLS
	proto    protocol
	in       []byte // in[:filled] has been read but not consumed
	filled   int
	out      []byte
	waiting  bool            // waiting for the socket to become writable
	started  []time.Duration // start time of each slot's request
	freeSlot []int
}

// read reads from the socket once. epoll reports it again if more data is available.
func (lp *loop) read(c *conn) error {
	if c.secure == nil {
		n, err := transfer(unix.SYS_RECVFROM, c.fd, c.in[c.filled:])
		return lp.consume(c, n, err)
	}
	for c.secure.readable = true; ; {
		n, err := c.secure.session.Read(c.in[c.filled:])
		if failure := lp.consume(c, n, err); failure != nil || err != nil {
			return failure
		}
	}
}

// consume handles the result of a read into c.in.
func (lp *loop) consume(c *conn, n int, err error) error {
	switch {
	case n > 0:
	case errors.Is(err, unix.EAGAIN), errors.Is(err, unix.EINTR):
		return nil
	case err != nil:
		return err
	default:
		return errors.New("closed by the server")
	}
	c.filled += n
	lp.now = time.Since(lp.base)
	took, out, err := c.proto.consume(c.in[:c.filled], c.out, func(slot int, reason string) { lp.done(c, slot, reason) })
	if err != nil {
		return err
	}
	c.out = out
	c.filled = copy(c.in, c.in[took:c.filled])
	if c.filled == len(c.in) {
		return fmt.Errorf("a response is longer than %d bytes", len(c.in))
	}
	return nil
}

// write writes as much as the socket accepts, and waits through epoll to write the rest.
func (lp *loop) write(i int, c *conn) error {
	out := &c.out
	if c.secure != nil {
		if _, err := c.secure.session.Write(c.out); err != nil {
			return err
		}
		c.out, out = c.out[:0], &c.secure.records
	}
	n, err := transfer(unix.SYS_SENDTO, c.fd, *out)
	if err != nil && !errors.Is(err, unix.EAGAIN) && !errors.Is(err, unix.EINTR) {
		return err
	}
	*out = slices.Delete(*out, 0, max(n, 0))
	if waiting := len(*out) > 0; waiting != c.waiting {
		c.waiting = waiting
		event := unix.EpollEvent{Events: unix.EPOLLIN, Fd: int32(i)}
		if waiting {
			event.Events |= unix.EPOLLOUT
		}
		return unix.EpollCtl(lp.epoll, unix.EPOLL_CTL_MOD, c.fd, &event)
	}
	return nil
}

// transfer receives or sends without blocking. It does not notify the Go scheduler, whose monitor
// thread would add a tenth to the client's CPU time.
func transfer(call uintptr, fd int, p []byte) (int, error) {
	n, _, errno := unix.RawSyscall6(call, uintptr(fd), uintptr(unsafe.Pointer(unsafe.SliceData(p))), uintptr(len(p)), unix.MSG_DONTWAIT, 0, 0)
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}

func (lp *loop) close() {
	for _, c := range lp.conns {
		unix.Close(c.fd)
	}
	if lp.pacer.timer > 0 {
		unix.Close(lp.pacer.timer)
	}
	if lp.epoll > 0 {
		unix.Close(lp.epoll)
	}
}

// dialSocket connects to an IPv4 address, with TLS if config is set, and only then makes the socket
// non-blocking.
func dialSocket(addr string, config *tls.Config, alpn string) (*conn, error) {
	to, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil, err
	}
	c := new(conn)
	if c.fd, err = unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0); err != nil {
		return nil, err
	}
	err = errors.Join(unix.Connect(c.fd, &unix.SockaddrInet4{Port: int(to.Port()), Addr: to.Addr().As4()}),
		unix.SetsockoptInt(c.fd, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1))
	if err == nil && config != nil {
		c.secure, err = handshake(c.fd, config, alpn)
	}
	if err = errors.Join(err, unix.SetNonblock(c.fd, true)); err != nil {
		unix.Close(c.fd)
		return nil, err
	}
	return c, nil
}
