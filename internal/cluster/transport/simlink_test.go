package transport

import (
	"context"
	"math/rand/v2"
	"net"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/dial"
)

// A simLink simulates a network link shared by connections, with limited bandwidth, latency, and
// packet loss whose retransmission blocks the rest of that connection.
type simLink struct {
	rate  int           // bytes per second
	delay time.Duration // one way
	loss  float64       // packet loss probability
	again time.Duration // retransmission delay

	// connect opens the underlying connection. The default is dial.TCP.
	connect func(context.Context, string) (net.Conn, error)

	mu   sync.Mutex
	free time.Time // when the next packet may leave
	rng  *rand.Rand
}

const (
	packetBytes = 1448
	wireBytes   = 64 << 10 // bytes in flight per connection before a writer blocks
)

// dial is an Options.Dial over the link. The reverse direction has no limit or delay.
func (l *simLink) dial(ctx context.Context, addr string) (net.Conn, error) {
	connect := l.connect
	if connect == nil {
		connect = dial.TCP
	}
	conn, err := connect(ctx, addr)
	if err != nil {
		return nil, err
	}
	c := &simLinkConn{Conn: conn, simLink: l, packets: make(chan packet, wireBytes/packetBytes), closed: make(chan struct{})}
	go c.carry()
	return c, nil
}

type packet struct {
	data []byte
	due  time.Time
}

type simLinkConn struct {
	net.Conn
	simLink *simLink
	packets chan packet
	closed  chan struct{}
	once    sync.Once
}

func (c *simLinkConn) Write(b []byte) (int, error) {
	for n := 0; n < len(b); {
		p := packet{data: append([]byte(nil), b[n:min(len(b), n+packetBytes)]...)}
		var leaves time.Time
		leaves, p.due = c.simLink.reserveSlot(len(p.data))
		time.Sleep(time.Until(leaves)) // simulates bandwidth
		select {
		case c.packets <- p:
			n += len(p.data)
		case <-c.closed:
			return n, net.ErrClosed
		}
	}
	return len(b), nil
}

// reserveSlot reserves the next transmission slot on the link.
func (l *simLink) reserveSlot(bytes int) (leaves, due time.Time) {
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

func (c *simLinkConn) carry() {
	for {
		select {
		case p := <-c.packets:
			select {
			case <-time.After(time.Until(p.due)): // simulates latency
			case <-c.closed:
				return
			}
			if _, err := c.Conn.Write(p.data); err != nil {
				_ = c.Close()
				return
			}
		case <-c.closed:
			return
		}
	}
}

func (c *simLinkConn) Close() error {
	c.once.Do(func() { close(c.closed) })
	return c.Conn.Close()
}
