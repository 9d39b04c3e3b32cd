package httpserver

import (
	"context"
	"net"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/metricset"
)

// minIdleTime is how long a connection must be idle before it can be evicted. Until then, a request
// is likely to be in transit.
const minIdleTime = 100 * time.Millisecond

// firstRequestGrace is how long a shutdown waits for a connection to send its first request
// (including any handshake) or to finish sending a request's headers.
const firstRequestGrace = 500 * time.Millisecond

// MaxConnsFor returns the largest Options.MaxConns that needs at most the given number of file
// descriptors.
func MaxConnsFor(descriptors int) int { return max(1, (descriptors-1)/9*8) }

// slotTable limits the number of connections. Each open connection is in exactly one of its queues.
type slotTable struct {
	limit   int
	start   time.Time
	now     func() time.Time // the clock by which certificates expire
	evicted prometheus.Counter
	moved   chan struct{} // signaled when a connection leaves the waiting queue

	mu      sync.Mutex
	waiting queue // no slot: waiting for one, or being rejected
	silent  queue // before the first request, while a request is arriving, or after MarkEvictable
	idle    queue // between requests
	busy    queue

	nextExpiry time.Time // no connection expires earlier; zero if none expires
}

func newSlotTable(limit int, set *metricset.Set) *slotTable {
	s := &slotTable{limit: limit, start: time.Now(), now: time.Now, moved: make(chan struct{}, 1),
		evicted: set.Counter("scribe_http_connections_evicted_total", "Idle connections closed to admit new ones.")}
	set.GaugeFunc("scribe_http_connections_limit", "Effective limit on concurrent connections.", func() float64 { return float64(limit) })
	set.GaugeFunc("scribe_http_connections", "Open client connections.", func() float64 {
		return float64(s.countConns(&s.silent, &s.idle, &s.busy))
	})
	return s
}

func (s *slotTable) countConns(queues ...*queue) (n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, q := range queues {
		n += q.len
	}
	return n
}

func (s *slotTable) hasNoNewConns() bool { return s.countConns(&s.waiting, &s.silent) == 0 }
func (s *slotTable) isEmpty() bool       { return s.countConns(&s.waiting, &s.silent, &s.idle, &s.busy) == 0 }

// awaitCapacity blocks until the waiting queue can take another connection; meanwhile, new ones
// stay in the kernel's backlog. It returns false if ctx is done.
func (s *slotTable) awaitCapacity(ctx context.Context) bool {
	for s.countConns(&s.waiting) > s.limit/8 && ctx.Err() == nil {
		select {
		case <-s.moved:
		case <-ctx.Done():
		}
	}
	return ctx.Err() == nil
}

// addWaiting adds a new connection to the waiting queue.
func (s *slotTable) addWaiting(raw net.Conn) *conn {
	c := &conn{Conn: raw, slots: s}
	s.mu.Lock()
	defer s.mu.Unlock()
	c.moveTo(&s.waiting)
	return c
}

// acquireSlot gives a waiting connection a slot, evicting an idle connection if necessary. It
// reports whether it succeeded.
func (s *slotTable) acquireSlot(c *conn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.in == nil || (s.isFull() && !s.evictIfIdle(s.pickVictim(), minIdleTime)) {
		return false
	}
	s.moveConn(c, &s.silent)
	return true
}

// isFull reports whether all slots are in use. The caller must hold s.mu.
func (s *slotTable) isFull() bool { return s.silent.len+s.idle.len+s.busy.len >= s.limit }

// pickVictim returns the connection that has been idle the longest. If silent connections (see
// slotTable.silent) hold more than a quarter of the slots, it picks a silent connection instead, so
// that a flood of such connections does not evict the clients' pooled connections.
func (s *slotTable) pickVictim() *conn {
	silent, idle := s.silent.first, s.idle.first
	if idle == nil || (silent != nil && (s.silent.len > s.limit/4 || silent.since < idle.since)) {
		return silent
	}
	return idle
}

// evictIfIdle closes c if it is not nil and has been idle for at least minIdle.
func (s *slotTable) evictIfIdle(c *conn, minIdle time.Duration) bool {
	if c == nil || time.Since(s.start)-c.since < minIdle {
		return false
	}
	s.close(c)
	s.evicted.Inc()
	return true
}

// evictOne frees a file descriptor if possible.
func (s *slotTable) evictOne() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.evictIfIdle(s.pickVictim(), minIdleTime)
}

// evictAll closes the silent and idle connections whose grace period has ended, during shutdown.
func (s *slotTable) evictAll() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.evictIfIdle(s.silent.first, firstRequestGrace) || s.evictIfIdle(s.idle.first, minIdleTime) {
	}
}

func (s *slotTable) closeAll() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, q := range []*queue{&s.waiting, &s.silent, &s.idle, &s.busy} {
		for q.first != nil {
			s.close(q.first)
		}
	}
}

func (s *slotTable) close(c *conn) {
	_ = c.Conn.Close()
	s.moveConn(c, nil)
}

// markReceiving records that a request has started to arrive, which resets the connection's idle
// time.
func (s *slotTable) markReceiving(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.in == &s.idle || c.in == &s.silent {
		s.moveConn(c, &s.silent)
	}
}

// markBusy records that c is serving a request. It returns false if c is already closed, or if
// its certificate has expired, in which case it closes c.
func (s *slotTable) markBusy(c *conn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.in == nil {
		return false
	}
	if s.hasPassed(c.expires) {
		s.close(c)
		return false
	}
	c.guarded, c.served = c.guarded+1, true
	s.moveConn(c, &s.busy)
	return true
}

// markEvictable records that one of the requests on c no longer protects it from eviction. It
// reports whether c became evictable while all slots are in use.
func (s *slotTable) markEvictable(c *conn) (full bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.in != &s.busy {
		return false
	}
	c.guarded--
	if c.guarded > 0 {
		return false
	}
	s.moveConn(c, &s.silent)
	return s.isFull()
}

// markIdle records that all requests on c are complete.
func (s *slotTable) markIdle(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.in != nil && c.served {
		c.guarded, c.served = 0, false
		s.moveConn(c, &s.idle)
	}
}

// releaseSlot records that c is closed.
func (s *slotTable) releaseSlot(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.moveConn(c, nil)
}

func (s *slotTable) moveConn(c *conn, to *queue) {
	if c.in == &s.waiting {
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
