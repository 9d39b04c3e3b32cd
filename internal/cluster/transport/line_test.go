package transport

import (
	"context"
	"math/rand/v2"
	"net"
	"sync"
	"time"
)

// line is what connections share on their way to another node: so many bytes a second, a length, and packets that are
// lost and sent again, which hold up what follows on their connection.
type line struct {
	rate  int           // bytes a second
	delay time.Duration // one way
	loss  float64       // of packets
	again time.Duration // after which a lost one comes again

	mu   sync.Mutex
	free time.Time // when the next packet may leave
	rng  *rand.Rand
}

const (
	packetBytes = 1448
	wireBytes   = 64 << 10 // what a connection has on its way before a writer must wait
)

// dial is an Options.Dial over the line. The way back is neither slow nor long.
func (l *line) dial(ctx context.Context, addr string) (net.Conn, error) {
	conn, err := dialTCP(ctx, addr)
	if err != nil {
		return nil, err
	}
	c := &lineConn{Conn: conn, line: l, packets: make(chan packet, wireBytes/packetBytes), closed: make(chan struct{})}
	go c.carry()
	return c, nil
}

type packet struct {
	data []byte
	due  time.Time
}

type lineConn struct {
	net.Conn
	line    *line
	packets chan packet
	closed  chan struct{}
	once    sync.Once
}

func (c *lineConn) Write(b []byte) (int, error) {
	for n := 0; n < len(b); {
		p := packet{data: append([]byte(nil), b[n:min(len(b), n+packetBytes)]...)}
		var leaves time.Time
		leaves, p.due = c.line.book(len(p.data))
		time.Sleep(time.Until(leaves)) // the narrowness of the line
		select {
		case c.packets <- p:
			n += len(p.data)
		case <-c.closed:
			return n, net.ErrClosed
		}
	}
	return len(b), nil
}

// book takes the next turn on the line, for whoever comes next.
func (l *line) book(bytes int) (leaves, due time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now := time.Now(); l.free.Before(now) {
		l.free = now
	}
	leaves = l.free
	l.free = l.free.Add(time.Duration(bytes) * time.Second / time.Duration(l.rate))
	due = l.free.Add(l.delay)
	if l.loss > 0 && l.rng.Float64() < l.loss {
		due = due.Add(l.again)
	}
	return leaves, due
}

func (c *lineConn) carry() {
	for {
		select {
		case p := <-c.packets:
			time.Sleep(time.Until(p.due)) // the length of the line
			if _, err := c.Conn.Write(p.data); err != nil {
				_ = c.Close()
				return
			}
		case <-c.closed:
			return
		}
	}
}

func (c *lineConn) Close() error {
	c.once.Do(func() { close(c.closed) })
	return c.Conn.Close()
}
