package httpserver

import (
	"context"
	"net"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/metricset"
)

// leastIdle is how long a connection must have been without a request before it is closed. Until then one is likely on its way.
const leastIdle = 100 * time.Millisecond

// lastCall is how long a shutdown waits for a first request, which may follow a handshake, or for the rest of a head.
const lastCall = 500 * time.Millisecond

// SeatsFor returns the largest Options.MaxConns with which the connections take no more than so many file descriptors.
func SeatsFor(descriptors int) int { return max(1, (descriptors-1)/9*8) }

// seats bounds the connections. Each open one is in exactly one of its queues.
type seats struct {
	most    int
	start   time.Time
	evicted prometheus.Counter
	moved   chan struct{} // a connection has left the lobby

	mu     sync.Mutex
	lobby  queue // without a seat: waiting for one, or being refused
	silent queue // before their first request, or while one arrives
	idle   queue // between two requests
	busy   queue
}

func newSeats(most int, set *metricset.Set) *seats {
	s := &seats{most: most, start: time.Now(), moved: make(chan struct{}, 1),
		evicted: set.Counter("scribe_http_connections_evicted_total", "Idle connections that were closed to make room for new ones.")}
	set.GaugeFunc("scribe_http_connections_limit", "The most connections that are served at a time.", func() float64 { return float64(most) })
	set.GaugeFunc("scribe_http_connections", "Connections that are served.", func() float64 {
		return float64(s.count(&s.silent, &s.idle, &s.busy))
	})
	return s
}

func (s *seats) count(queues ...*queue) (n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, q := range queues {
		n += q.len
	}
	return n
}

func (s *seats) noneNew() bool { return s.count(&s.lobby, &s.silent) == 0 }
func (s *seats) empty() bool   { return s.count(&s.lobby, &s.silent, &s.idle, &s.busy) == 0 }

// awaitLobby waits until the lobby has room, and returns false once ctx has ended. New connections wait in the kernel meanwhile.
func (s *seats) awaitLobby(ctx context.Context) bool {
	for s.count(&s.lobby) > s.most/8 && ctx.Err() == nil {
		select {
		case <-s.moved:
		case <-ctx.Done():
		}
	}
	return ctx.Err() == nil
}

// enter puts a new connection into the lobby.
func (s *seats) enter(raw net.Conn) *conn {
	c := &conn{Conn: raw, seats: s}
	s.mu.Lock()
	defer s.mu.Unlock()
	c.moveTo(&s.lobby)
	return c
}

// take gives a connection of the lobby a seat, that of an idle one if need be.
func (s *seats) take(c *conn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.in == nil || s.silent.len+s.idle.len+s.busy.len >= s.most && !s.evict(s.victim(), leastIdle) {
		return false
	}
	s.move(c, &s.silent)
	return true
}

// victim is the connection that has been without a request for longest. While those that never sent one have more than a quarter of the
// seats, it is one of them: a flood of them does not drive out the clients' pools.
func (s *seats) victim() *conn {
	silent, idle := s.silent.first, s.idle.first
	if idle == nil || silent != nil && (s.silent.len > s.most/4 || silent.since < idle.since) {
		return silent
	}
	return idle
}

// evict closes a connection without a request, if there is one and it has been so for long enough.
func (s *seats) evict(c *conn, least time.Duration) bool {
	if c == nil || time.Since(s.start)-c.since < least {
		return false
	}
	s.close(c)
	s.evicted.Inc()
	return true
}

// evictOne frees a descriptor, if it can.
func (s *seats) evictOne() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.evict(s.victim(), leastIdle)
}

// evictAll closes all connections of which a shutdown expects no request any more.
func (s *seats) evictAll() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.evict(s.silent.first, lastCall) || s.evict(s.idle.first, leastIdle) {
	}
}

func (s *seats) closeAll() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, q := range []*queue{&s.lobby, &s.silent, &s.idle, &s.busy} {
		for q.first != nil {
			s.close(q.first)
		}
	}
}

func (s *seats) close(c *conn) {
	_ = c.Conn.Close()
	s.move(c, nil)
}

// expect notes that a request has begun to arrive. Its connection counts as a new one, however long it was idle.
func (s *seats) expect(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.in == &s.idle || c.in == &s.silent {
		s.move(c, &s.silent)
	}
}

// begin notes that a connection has a request. It returns false if the connection was closed before.
func (s *seats) begin(c *conn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.in == nil {
		return false
	}
	s.move(c, &s.busy)
	return true
}

// rest notes that all requests of a connection are answered.
func (s *seats) rest(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.in == &s.busy {
		s.move(c, &s.idle)
	}
}

// leave notes that a connection is closed.
func (s *seats) leave(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.move(c, nil)
}

func (s *seats) move(c *conn, to *queue) {
	if c.in == &s.lobby {
		select {
		case s.moved <- struct{}{}:
		default:
		}
	}
	if to != &s.busy {
		c.since = time.Since(s.start)
	}
	c.moveTo(to)
}
