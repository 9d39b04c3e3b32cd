package httpserver

import (
	"errors"
	"net"
	"time"
)

// conn is an accepted connection, below TLS. Whoever closes it gives its place back.
type conn struct {
	net.Conn
	seats   *seats
	refused bool // it got no seat; set before the first read

	// Guarded by seats.mu.
	in         *queue        // nil once it is closed
	since      time.Duration // when it came there, if that is a queue of connections without a request
	prev, next *conn
}

func (c *conn) Close() error {
	err := c.Conn.Close()
	c.seats.leave(c)
	return err
}

// CloseWrite lets a client read an answer although the rest of its request is not read.
func (c *conn) CloseWrite() error { return closeWrite(c.Conn) }

func closeWrite(c net.Conn) error {
	if half, ok := c.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return errors.ErrUnsupported
}

// queue is the connections of one state, in the order in which they got into it. They change it twice a request, without allocating.
type queue struct {
	first, last *conn
	len         int
}

// moveTo takes c out of its queue, and puts it at the end of to, unless that is nil.
func (c *conn) moveTo(to *queue) {
	if from := c.in; from != nil {
		if c.prev == nil {
			from.first = c.next
		} else {
			c.prev.next = c.next
		}
		if c.next == nil {
			from.last = c.prev
		} else {
			c.next.prev = c.prev
		}
		from.len--
	}
	if c.in, c.prev, c.next = to, nil, nil; to == nil {
		return
	}
	if c.prev = to.last; c.prev == nil {
		to.first = c
	} else {
		c.prev.next = c
	}
	to.last = c
	to.len++
}
