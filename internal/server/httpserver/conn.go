package httpserver

import (
	"errors"
	"net"
	"time"
)

// conn is an accepted connection, beneath any TLS layer. Closing it releases its slot.
type conn struct {
	net.Conn
	slots    *slotTable
	rejected bool // no slot was available; set before the first read

	// Guarded by slots.mu.
	in         *queue        // nil once closed
	since      time.Duration // when it entered the queue; not updated for the busy queue
	expires    time.Time     // of the client's certificate; zero without Options.CloseExpiredClients
	prev, next *conn
	guarded    int  // requests since it was last idle that MarkEvictable was not called for
	served     bool // it has had a request since it was last idle
}

func (c *conn) Close() error {
	err := c.Conn.Close()
	c.slots.releaseSlot(c)
	return err
}

// CloseWrite half-closes the connection, so that the client can read the response even if part of
// its request is unread.
func (c *conn) CloseWrite() error { return closeWrite(c.Conn) }

func closeWrite(c net.Conn) error {
	if half, ok := c.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return errors.ErrUnsupported
}

// queue is an intrusive FIFO list of the connections in one state. A connection changes queues
// twice per request, without allocating.
type queue struct {
	first, last *conn
	len         int
}

// moveTo removes c from its queue and appends it to the given one, if that is not nil.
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
	c.in, c.prev, c.next = to, nil, nil
	if to == nil {
		return
	}
	c.prev = to.last
	if c.prev == nil {
		to.first = c
	} else {
		c.prev.next = c
	}
	to.last = c
	to.len++
}
