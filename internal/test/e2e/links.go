package e2e

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"testing"
	"time"
)

// links simulates the network of a cluster. A proxy in front of each Raft port identifies the
// dialer from the first bytes of a connection, so each direction between two nodes can fail
// independently.
//
// A node sends only on connections that it dialed, and receives only keepalives on them
// (docs/reference/format/transport.md). The direction from a to b is therefore the set of
// connections that a dialed to b.
type links struct {
	t       testing.TB
	mu      sync.Mutex
	state   map[direction]Condition
	site    map[uint64]uint64       // maps a node to the first node of its region
	carried map[direction]int64     // bytes per shared link
	free    map[direction]time.Time // per rate-limited link, the earliest time for the next bytes
	changed chan struct{}           // closed when a state changes
	conns   map[*proxiedConn]struct{}
	closed  bool
	running sync.WaitGroup
}

type direction struct{ from, to uint64 }

// A Condition describes the faults of a direction. The zero value is healthy.
type Condition struct {
	Stalled bool // bytes are held, like packets awaiting retransmission
	Cut     bool // connections are closed, and new ones close immediately
	Delay   time.Duration
	jitter  time.Duration // maximum additional delay
	loss    float64       // fraction of packets delayed by a round trip, with head-of-line blocking as in TCP
	Rate    int           // bytes per second, shared by all connections of the link; 0 is unlimited

	AppendsStalled bool // like stalled, but only for log appends, so heartbeats still arrive
}

// sampleDelay returns a random transit time for one packet.
func (c Condition) sampleDelay() time.Duration {
	took := c.Delay + rand.N(c.jitter+1)
	if rand.Float64() < c.loss {
		took += 2 * c.Delay
	}
	return took
}

// sharedLink returns the link that d shares with all directions between the same two regions. l.mu
// must be held.
func (l *links) sharedLink(d direction) direction {
	return direction{cmp.Or(l.site[d.from], d.from), cmp.Or(l.site[d.to], d.to)}
}

// A proxiedConn is one connection through a proxy.
type proxiedConn struct {
	direction
	near, far net.Conn
	appends   bool          // the connection carries log appends
	ended     chan struct{} // closed when either side has ended
	once      sync.Once
}

func (w *proxiedConn) end() {
	w.once.Do(func() { close(w.ended) })
	w.near.Close()
	w.far.Close()
}

func NewLinks(t testing.TB) *links {
	l := &links{t: t, state: make(map[direction]Condition), free: make(map[direction]time.Time),
		site: make(map[uint64]uint64), carried: make(map[direction]int64),
		changed: make(chan struct{}), conns: make(map[*proxiedConn]struct{})}
	t.Cleanup(func() {
		l.mu.Lock()
		l.closed = true
		for w := range l.conns {
			w.end()
		}
		l.mu.Unlock()
		l.running.Wait()
	})
	return l
}

// ProxyRaft starts a proxy for a Raft port and returns its address.
func (l *links) ProxyRaft(id uint64, target string) string {
	return l.listen(func(near net.Conn) {
		_ = near.SetReadDeadline(time.Now().Add(WaitTimeout))
		if dialler, first, err := readDialer(near); err == nil {
			_ = near.SetReadDeadline(time.Time{})
			l.forward(direction{dialler, id}, target, near, first)
		}
	})
}

// ProxyHTTP returns an address through which a client located at from reaches the HTTP port of to.
func (l *links) ProxyHTTP(from, to *Peer) string {
	return l.listen(func(near net.Conn) { l.forward(direction{from.ID, to.ID}, to.Addr, near, nil) })
}

func (l *links) listen(serve func(net.Conn)) string {
	listener := listenOnFreePort()
	l.running.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			l.running.Go(func() {
				defer conn.Close()
				serve(conn)
			})
		}
	})
	l.t.Cleanup(func() { listener.Close() })
	return listener.Addr().String()
}

// forward proxies one connection until it closes. hello is the data already read from a node, or
// nil for a client.
func (l *links) forward(d direction, target string, near net.Conn, hello []byte) {
	// The target is local, so the dial succeeds or fails immediately.
	far, err := net.DialTimeout("tcp", target, time.Second)
	if err != nil {
		return
	}
	w := &proxiedConn{direction: d, near: near, far: far, ended: make(chan struct{})}
	w.appends = hello != nil && hello[helloClass] == classEntries
	if !l.admit(w) {
		w.end()
		return
	}
	var pumps sync.WaitGroup
	pumps.Go(func() { l.pump(w, far, near, hello) })
	pumps.Go(func() {
		if hello == nil {
			l.pump(w, near, far, nil)
			return
		}
		defer w.end()
		_, _ = io.Copy(returnPath{l, w}, far)
	})
	pumps.Wait()
	l.mu.Lock()
	delete(l.conns, w)
	l.mu.Unlock()
}

// returnPath carries a node's keepalives. They are delayed only on a WAN link, where nodes use them
// to measure the round-trip time.
type returnPath struct {
	l *links
	w *proxiedConn
}

func (b returnPath) Write(p []byte) (int, error) {
	if c := b.l.conditionOf(b.w.direction); c.jitter > 0 {
		time.Sleep(c.sampleDelay()) // propagation delay
	}
	return b.w.near.Write(p)
}

// admit registers a connection, unless its link is cut.
func (l *links) admit(w *proxiedConn) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed || l.state[w.direction].Cut {
		return false
	}
	l.conns[w] = struct{}{}
	return true
}

type packet struct {
	data []byte
	due  time.Time
}

// pump copies data in one direction, starting with the bytes in first.
func (l *links) pump(w *proxiedConn, to, from net.Conn, first []byte) {
	defer w.end()
	// data in flight; the sender blocks when it is full
	parcels := make(chan packet, 256+l.conditionOf(w.direction).Delay/(50*time.Microsecond))
	l.running.Go(func() {
		defer close(parcels) // data sent before the close is still delivered
		buf, b := first, make([]byte, 32<<10)
		for {
			if len(buf) > 0 {
				select {
				case parcels <- packet{buf, time.Now().Add(l.conditionOf(w.direction).sampleDelay())}:
				case <-w.ended:
					return
				}
			}
			n, err := from.Read(b)
			if err != nil {
				return
			}
			buf = bytes.Clone(b[:n])
			select {
			case <-time.After(time.Until(l.reserveBandwidth(w.direction, n))): // bandwidth limit
			case <-w.ended:
				return
			}
		}
	})
	for p := range parcels {
		if wait := time.Until(p.due); wait > 0 {
			select {
			case <-time.After(wait): // propagation delay
			case <-w.ended:
				return
			}
		}
		if !l.awaitOpen(w) {
			return
		}
		if _, err := to.Write(p.data); err != nil {
			return
		}
	}
}

// reserveBandwidth returns the time at which the next bytes of a direction may be sent. Callers are
// served in order.
func (l *links) reserveBandwidth(d direction, bytes int) time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	rate := l.state[d].Rate
	d = l.sharedLink(d)
	l.carried[d] += int64(bytes)
	if rate == 0 {
		return time.Time{}
	}
	at := l.free[d]
	if now := time.Now(); at.Before(now) {
		at = now
	}
	l.free[d] = at.Add(time.Duration(bytes) * time.Second / time.Duration(rate))
	return at
}

func (l *links) conditionOf(d direction) Condition {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.state[d]
}

// awaitOpen waits until the connection is not stalled. It returns false if it closes first.
func (l *links) awaitOpen(w *proxiedConn) bool {
	for {
		l.mu.Lock()
		c, changed := l.state[w.direction], l.changed
		l.mu.Unlock()
		if stalled := c.Stalled || (c.AppendsStalled && w.appends); !stalled {
			return true
		}
		select {
		case <-changed:
		case <-w.ended:
			return false
		}
	}
}

// Set changes the condition of one direction.
func (l *links) Set(from, to *Peer, now Condition) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.state[direction{from.ID, to.ID}] = now
	l.apply()
}

// SetBetween sets the condition of both directions between two groups.
func (l *links) SetBetween(a, b []*Peer, now Condition) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, x := range a {
		for _, y := range b {
			l.state[direction{x.ID, y.ID}] = now
			l.state[direction{y.ID, x.ID}] = now
		}
	}
	l.apply()
}

// Heal makes all links healthy.
func (l *links) Heal() {
	l.mu.Lock()
	defer l.mu.Unlock()
	clear(l.state)
	l.apply()
}

// apply closes cut connections and wakes stalled ones. l.mu must be held.
func (l *links) apply() {
	for w := range l.conns {
		if l.state[w.direction].Cut {
			w.end()
		}
	}
	close(l.changed)
	l.changed = make(chan struct{})
}

const (
	HelloHeader  = 64 // fixed part of a hello; the address and checksum follow
	helloClass   = 10 // offset of the connection's class in a hello
	classEntries = 3  // the class that carries log appends
)

// readDialer reads the hello that opens a peer connection and returns the dialer's ID and the bytes
// read.
func readDialer(conn net.Conn) (from uint64, read []byte, err error) {
	read = make([]byte, HelloHeader)
	if _, err := io.ReadFull(conn, read); err != nil {
		return 0, nil, err
	}
	if string(read[:8]) != "SCRIBETP" {
		return 0, nil, fmt.Errorf("no hello: %q", read)
	}
	return binary.BigEndian.Uint64(read[32:]), read, nil
}
