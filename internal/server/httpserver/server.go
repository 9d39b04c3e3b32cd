package httpserver

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/backoff"
	"github.com/scribe-ledger/scribe/internal/base/metricset"
	"github.com/scribe-ledger/scribe/internal/base/socket"
)

// Options configures a Server.
type Options struct {
	// TLS, if set, makes the port accept only TLS.
	TLS *tls.Config
	// CloseExpiredClients closes a connection when its verified client certificate expires, by the
	// clock of TLS. Otherwise a certificate is checked only in the handshake.
	CloseExpiredClients bool
	// NeedsTLS is the raw response to a client that sends plain HTTP to a TLS port.
	NeedsTLS []byte
	// MaxConns is the number of connection slots. The default is 20,000.
	MaxConns int
	// Full handles the single request of a connection that got no slot. It is required.
	Full http.Handler
	// Common reports whether the fast path may serve a raw path. It is required.
	Common func(path string) bool
	// StopListening, if set, is polled before the listener is closed. It returns false while
	// connections are waiting to be accepted.
	StopListening func(net.Listener) bool
	// Failed, if set, receives the reason for each failed connection. Any remote peer can trigger a
	// call.
	Failed func(reason string)
	// Registerer, if set, registers the metrics.
	Registerer prometheus.Registerer
}

// Server serves one port.
type Server struct {
	opt       Options
	fallback  fallbackServer // HTTP/1, and HTTP/2 over TLS
	cleartext fallbackServer // HTTP/2 without TLS
	handler   http.Handler
	slots     *slotTable

	draining       atomic.Bool
	open           context.Context // canceled when the listener should close
	stopAccepting  context.CancelFunc
	alive          context.Context // context of fast path requests; canceled by Close
	cancelRequests context.CancelFunc

	accepting sync.Mutex // held while Serve runs
	buffers   sync.Pool  // of *[]byte, for responses

	rejected, handedOver prometheus.Counter
}

// New returns a Server that uses the Handler, ReadTimeout, IdleTimeout and MaxHeaderBytes of
// server, all of which must be set. It takes ownership of server.
func New(server *http.Server, opt Options) *Server {
	opt.MaxConns = cmp.Or(opt.MaxConns, 20_000)
	if opt.Failed == nil {
		opt.Failed = func(string) {}
	}
	var set metricset.Set
	s := &Server{opt: opt, handler: server.Handler, slots: newSlotTable(opt.MaxConns, &set),
		rejected: set.Counter("scribe_http_connections_refused_total",
			"Connections rejected because all others were busy."),
		handedOver: set.Counter("scribe_http_connections_general_total",
			"Connections that left the fast path for the general HTTP server, net/http.")}
	set.MustRegister(opt.Registerer)
	if opt.TLS != nil && opt.TLS.Time != nil {
		s.slots.now = opt.TLS.Time
	}
	s.open, s.stopAccepting = context.WithCancel(context.Background())
	s.alive, s.cancelRequests = context.WithCancel(context.Background())
	s.buffers.New = func() any { return new([]byte) }
	s.fallback, s.cleartext = s.newFallback(server), s.newFallback(cleartextHTTP2(server))
	return s
}

// maxUnsent limits the kernel's send buffer for a slow client. By default the kernel buffers
// megabytes, which count against a container's memory and which a handler produces in bursts that
// delay other requests.
const maxUnsent = 128 << 10

// Serve accepts connections until Shutdown or Close is called, and then returns
// http.ErrServerClosed. It closes l.
func (s *Server) Serve(l net.Listener) error {
	s.accepting.Lock()
	defer s.accepting.Unlock()
	defer l.Close()
	listening, closed := context.WithCancel(s.alive)
	defer closed()
	defer context.AfterFunc(s.open, func() {
		s.closeListener(listening, l)
		closed()
	})()
	for _, g := range []fallbackServer{s.fallback, s.cleartext} {
		g.listener.addr = l.Addr()
		go func() { _ = g.Serve(g.listener) }() // returns at shutdown
	}
	if s.opt.CloseExpiredClients {
		go s.closeExpiredClients() // outlives Serve, because requests continue during a shutdown
	}
	for s.slots.awaitCapacity(listening) {
		raw, err := l.Accept()
		switch {
		case err == nil:
			socket.LimitUnsent(raw, maxUnsent)
			go s.serveConn(s.slots.addWaiting(socket.Direct(raw)))
		case s.open.Err() != nil:
			_ = backoff.Sleep(listening, time.Millisecond)
		case errors.Is(err, net.ErrClosed):
			return err
		default: // a temporary error, such as running out of descriptors
			s.opt.Failed(err.Error())
			s.slots.evictOne()
			_ = backoff.Sleep(s.open, 10*time.Millisecond)
		}
	}
	return http.ErrServerClosed
}

// backlogTime is how long the listener stays open for connections in the kernel's backlog, whose
// clients may already have sent requests.
const backlogTime = time.Second

// closeListener closes l once its backlog is empty or ctx is done.
func (s *Server) closeListener(ctx context.Context, l net.Listener) {
	ctx, cancel := context.WithTimeout(ctx, backlogTime)
	defer cancel()
	for s.opt.StopListening != nil && !s.opt.StopListening(l) && backoff.Sleep(ctx, time.Millisecond) == nil {
	}
	_ = l.Close()
}

// rejectionTimeout is how long a rejected connection stays open so that the client can read the
// reason.
const rejectionTimeout = time.Second

// serveConn serves c until it is closed or handed over to net/http.
func (s *Server) serveConn(c *conn) {
	if !s.slots.acquireSlot(c) {
		_ = backoff.Sleep(s.alive, minIdleTime) // by then, a currently idle connection can be evicted
		c.rejected = !s.slots.acquireSlot(c)
		if c.rejected {
			s.rejected.Inc()
			time.AfterFunc(rejectionTimeout, func() { _ = c.Close() })
		}
	}
	var stream net.Conn = c
	var state *tls.ConnectionState
	if s.opt.TLS != nil {
		secure, ok := s.handshakeTLS(c)
		if !ok {
			return
		}
		stream, state = secure, new(secure.ConnectionState())
		if s.opt.CloseExpiredClients {
			s.slots.setExpiry(c, expiryOfChains(state.VerifiedChains))
		}
		if state.NegotiatedProtocol == "h2" {
			s.handOver(secure, s.fallback)
			return
		}
	}
	newFastPath(s, c, stream, state).run()
}

// Drain makes every subsequent request the last on its connection. Idle connections stay open and
// new ones are still accepted, so no request in transit is lost.
func (s *Server) Drain() { s.draining.Store(true) }

// Shutdown closes the listener and idle connections, then waits for the remaining connections until
// ctx is done. If it returns an error, the caller must call Close.
func (s *Server) Shutdown(ctx context.Context) error {
	s.Drain()
	s.closePort()
	// A newly accepted connection is about to send a request, which net/http would drop.
	s.evictUntil(ctx, s.slots.hasNoNewConns)
	if err := cmp.Or(s.fallback.Shutdown(ctx), s.cleartext.Shutdown(ctx)); err != nil {
		return err
	}
	if !s.evictUntil(ctx, s.slots.isEmpty) {
		return ctx.Err()
	}
	return s.Close()
}

// evictUntil closes idle connections until done returns true. It returns false if ctx is done
// first.
func (s *Server) evictUntil(ctx context.Context, done func() bool) bool {
	for s.slots.evictAll(); !done(); s.slots.evictAll() {
		if backoff.Sleep(ctx, 2*time.Millisecond) != nil {
			return false
		}
	}
	return true
}

// Close immediately closes the listener and all connections.
func (s *Server) Close() error {
	s.cancelRequests()
	s.closePort()
	s.slots.closeAll()
	return errors.Join(s.fallback.Close(), s.cleartext.Close())
}

// closePort stops accepting connections and waits for Serve to return.
func (s *Server) closePort() {
	s.stopAccepting()
	s.accepting.Lock()
	defer s.accepting.Unlock()
}
