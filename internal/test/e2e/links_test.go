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

// links is the wire of a cluster: a proxy stands in front of every node's raft port, and learns from the first bytes of
// a connection who dialled. So every direction between two nodes can fail by itself.
//
// A connection is dialled by the node that sends on it, and carries nothing back but signs of life (docs/reference/format/transport.md).
// So the direction from a to b is the connections that a dialled to b, and a one-way fault is one of those alone.
type links struct {
	t       testing.TB
	mu      sync.Mutex
	state   map[direction]condition
	site    map[uint64]uint64       // for a node in a region, the first node there
	carried map[direction]int64     // bytes, by line
	free    map[direction]time.Time // by line: when the next bytes may leave, where the rate is bounded
	changed chan struct{}           // closed when a state changes
	conns   map[*wire]struct{}
	closed  bool
	running sync.WaitGroup
}

type direction struct{ from, to uint64 }

// condition is how a direction fares. The zero condition is a healthy one.
type condition struct {
	stalled bool // bytes wait, as packets do that are lost and sent again
	cut     bool // connections end, and new ones end at once
	delay   time.Duration
	jitter  time.Duration // up to so much more
	loss    float64       // the share of parcels that come a round trip late, and hold up those behind them, as with TCP
	rate    int           // bytes a second, which all connections of the line share; 0 is no bound
}

// travel draws the time that one parcel takes.
func (c condition) travel() time.Duration {
	took := c.delay + rand.N(c.jitter+1)
	if rand.Float64() < c.loss {
		took += 2 * c.delay
	}
	return took
}

// line is what a direction shares with all others between the same two regions. The lock is held.
func (l *links) line(d direction) direction {
	return direction{cmp.Or(l.site[d.from], d.from), cmp.Or(l.site[d.to], d.to)}
}

// wire is one proxied connection.
type wire struct {
	direction
	near, far net.Conn
	ended     chan struct{} // closed when either side has ended
	once      sync.Once
}

func (w *wire) end() {
	w.once.Do(func() { close(w.ended) })
	w.near.Close()
	w.far.Close()
}

func newLinks(t testing.TB) *links {
	l := &links{t: t, state: make(map[direction]condition), free: make(map[direction]time.Time),
		site: make(map[uint64]uint64), carried: make(map[direction]int64),
		changed: make(chan struct{}), conns: make(map[*wire]struct{})}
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

// front puts a proxy in front of a raft port, and returns the address of the proxy.
func (l *links) front(id uint64, target string) string {
	return l.listen(func(near net.Conn) {
		_ = near.SetReadDeadline(time.Now().Add(patience))
		if dialler, first, err := readDialler(near); err == nil {
			_ = near.SetReadDeadline(time.Time{})
			l.carry(direction{dialler, id}, target, near, first)
		}
	})
}

// beside returns the address at which a client that stands beside one node reaches the HTTP port of another.
func (l *links) beside(from, to *peer) string {
	return l.listen(func(near net.Conn) { l.carry(direction{from.id, to.id}, to.addr, near, nil) })
}

func (l *links) listen(serve func(net.Conn)) string {
	l.t.Helper()
	listener, err := net.Listen("tcp", freePorts(l.t, 1)[0])
	if err != nil {
		l.t.Fatal(err)
	}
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

// carry is the life of one connection. That of a node has begun with hello, that of a client with nothing.
func (l *links) carry(d direction, target string, near net.Conn, hello []byte) {
	// The dial goes to a process of this machine: it is answered or refused at once.
	far, err := net.DialTimeout("tcp", target, time.Second)
	if err != nil {
		return
	}
	w := &wire{direction: d, near: near, far: far, ended: make(chan struct{})}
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
		_, _ = io.Copy(wayBack{l, w}, far)
	})
	pumps.Wait()
	l.mu.Lock()
	delete(l.conns, w)
	l.mu.Unlock()
}

// wayBack carries a node's signs of life. They are delayed only on an ocean, whose round trip the nodes measure by them.
type wayBack struct {
	l *links
	w *wire
}

func (b wayBack) Write(p []byte) (int, error) {
	if c := b.l.of(b.w.direction); c.jitter > 0 {
		time.Sleep(c.travel()) // the length of the wire
	}
	return b.w.near.Write(p)
}

// admit takes a connection into the books, unless its link is cut.
func (l *links) admit(w *wire) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed || l.state[w.direction].cut {
		return false
	}
	l.conns[w] = struct{}{}
	return true
}

type parcel struct {
	data []byte
	due  time.Time
}

// pump carries what one side sends, first the bytes that were read already.
func (l *links) pump(w *wire, to, from net.Conn, first []byte) {
	defer w.end()
	parcels := make(chan parcel, 256+l.of(w.direction).delay/(50*time.Microsecond)) // what is on the wire; the sender has to wait when it is full
	l.running.Go(func() {
		defer close(parcels) // what was sent before the end still arrives
		buf, b := first, make([]byte, 32<<10)
		for {
			if len(buf) > 0 {
				select {
				case parcels <- parcel{buf, time.Now().Add(l.of(w.direction).travel())}:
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
			case <-time.After(time.Until(l.turn(w.direction, n))): // the narrowness of the wire
			case <-w.ended:
				return
			}
		}
	})
	for p := range parcels {
		if wait := time.Until(p.due); wait > 0 {
			select {
			case <-time.After(wait): // the length of the wire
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

// turn says when the next bytes of a direction may leave. Whoever asks next comes next.
func (l *links) turn(d direction, bytes int) time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	rate := l.state[d].rate
	d = l.line(d)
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

func (l *links) of(d direction) condition {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.state[d]
}

// awaitOpen waits until the direction is not stalled; false when the connection has ended.
func (l *links) awaitOpen(w *wire) bool {
	for {
		l.mu.Lock()
		stalled, changed := l.state[w.direction].stalled, l.changed
		l.mu.Unlock()
		if !stalled {
			return true
		}
		select {
		case <-changed:
		case <-w.ended:
			return false
		}
	}
}

// set changes the condition of one direction, from now on.
func (l *links) set(from, to *peer, now condition) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.state[direction{from.id, to.id}] = now
	l.apply()
}

// between sets both directions between two groups.
func (l *links) between(a, b []*peer, now condition) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, x := range a {
		for _, y := range b {
			l.state[direction{x.id, y.id}] = now
			l.state[direction{y.id, x.id}] = now
		}
	}
	l.apply()
}

// heal makes all links healthy.
func (l *links) heal() {
	l.mu.Lock()
	defer l.mu.Unlock()
	clear(l.state)
	l.apply()
}

// apply ends what is cut and wakes what is stalled. The lock is held.
func (l *links) apply() {
	for w := range l.conns {
		if l.state[w.direction].cut {
			w.end()
		}
	}
	close(l.changed)
	l.changed = make(chan struct{})
}

const helloHeader = 64 // of a hello; its address and its checksum follow

// readDialler reads the hello that opens a connection between nodes, and returns who dialled, with the bytes read.
func readDialler(conn net.Conn) (from uint64, read []byte, err error) {
	read = make([]byte, helloHeader)
	if _, err := io.ReadFull(conn, read); err != nil {
		return 0, nil, err
	}
	if string(read[:8]) != "SCRIBETP" {
		return 0, nil, fmt.Errorf("no hello: %q", read)
	}
	return binary.BigEndian.Uint64(read[32:]), read, nil
}
