package main

import (
	"errors"
	"fmt"
	"net/netip"
	"time"

	"golang.org/x/sys/unix"
)

// A conn is one socket. It is owned by the loop's goroutine.
type conn struct {
	fd       int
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
	n, err := unix.Read(c.fd, c.in[c.filled:])
	switch {
	case errors.Is(err, unix.EAGAIN), errors.Is(err, unix.EINTR):
		return nil
	case err != nil:
		return err
	case n == 0:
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
	n, err := unix.Write(c.fd, c.out)
	if err != nil && !errors.Is(err, unix.EAGAIN) && !errors.Is(err, unix.EINTR) {
		return err
	}
	c.out = c.out[:copy(c.out, c.out[max(n, 0):])]
	if waiting := len(c.out) > 0; waiting != c.waiting {
		c.waiting = waiting
		event := unix.EpollEvent{Events: unix.EPOLLIN, Fd: int32(i)}
		if waiting {
			event.Events |= unix.EPOLLOUT
		}
		return unix.EpollCtl(lp.epoll, unix.EPOLL_CTL_MOD, c.fd, &event)
	}
	return nil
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

// dialSocket connects to an IPv4 address and only then makes the socket non-blocking.
func dialSocket(addr string) (int, error) {
	to, err := netip.ParseAddrPort(addr)
	if err != nil {
		return 0, err
	}
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return 0, err
	}
	err = errors.Join(unix.Connect(fd, &unix.SockaddrInet4{Port: int(to.Port()), Addr: to.Addr().As4()}),
		unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1), unix.SetNonblock(fd, true))
	if err != nil {
		unix.Close(fd)
		return 0, err
	}
	return fd, nil
}
