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

	"github.com/scribe-ledger/scribe/internal/base/metricset"
	"github.com/scribe-ledger/scribe/internal/base/socket"
)

// Options configure a Server. Zero values mean the defaults named here.
type Options struct {
	// TLS makes the port speak TLS, and nothing else. Default none.
	TLS *tls.Config
	// NeedsTLS is the whole answer to a client that speaks plain HTTP there.
	NeedsTLS []byte
	// MaxConns is the number of seats, default 20,000.
	MaxConns int
	// Full answers the one request of a connection that got no seat. It has no default.
	Full http.Handler
	// Common says which raw paths the loop may serve. It has no default.
	Common func(path string) bool
	// StopListening is asked before the listener is closed, and says false while connections wait to be accepted. Default true.
	StopListening func(net.Listener) bool
	// Failed is told why a connection came to nothing. Anyone can cause a call. Default nothing.
	Failed func(reason string)
	// Registerer takes the metrics. Default none.
	Registerer prometheus.Registerer
}

// Server serves one port.
type Server struct {
	opt       Options
	general   general // HTTP/1, and HTTP/2 over TLS
	cleartext general // HTTP/2 without TLS
	handler   http.Handler
	seats     *seats

	draining atomic.Bool
	open     context.Context // done once the port is to close
	shut     context.CancelFunc
	alive    context.Context // of the loop's requests; done once the server is closed
	end      context.CancelFunc

	accepting sync.Mutex // held while Serve accepts
	buffers   sync.Pool  // of *[]byte, for answers

	refused, handedOver prometheus.Counter
}

// New returns a server with the handler, ReadTimeout, IdleTimeout and MaxHeaderBytes of another, all of which must be set. That one is
// the Server's from then on.
func New(server *http.Server, opt Options) *Server {
	opt.MaxConns = cmp.Or(opt.MaxConns, 20_000)
	if opt.Failed == nil {
		opt.Failed = func(string) {}
	}
	var set metricset.Set
	s := &Server{opt: opt, handler: server.Handler, seats: newSeats(opt.MaxConns, &set),
		refused:    set.Counter("scribe_http_connections_refused_total", "Connections that got no seat, because all others were in use."),
		handedOver: set.Counter("scribe_http_connections_general_total", "Connections that left the fast path for the general HTTP server.")}
	set.MustRegister(opt.Registerer)
	s.open, s.shut = context.WithCancel(context.Background())
	s.alive, s.end = context.WithCancel(context.Background())
	s.buffers.New = func() any { return new([]byte) }
	s.general, s.cleartext = s.adopt(server), s.adopt(cleartextHTTP2(server))
	return s
}

// maxUnsent bounds what the kernel keeps for a client that reads slowly. By itself it takes megabytes, which count against a container's
// memory, and which a handler makes in bursts that hold up other requests.
const maxUnsent = 128 << 10

// Serve accepts connections until Shutdown or Close is called, and then returns http.ErrServerClosed. It closes l.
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
	for _, g := range []general{s.general, s.cleartext} {
		g.handed.addr = l.Addr()
		go func() { _ = g.Serve(g.handed) }() // until it is shut down
	}
	for s.seats.awaitLobby(listening) {
		raw, err := l.Accept()
		switch {
		case err == nil:
			socket.LimitUnsent(raw, maxUnsent)
			go s.serve(s.seats.enter(socket.Direct(raw)))
		case s.open.Err() != nil:
			pause(listening, time.Millisecond)
		case errors.Is(err, net.ErrClosed):
			return err
		default: // such as a lack of descriptors, which passes
			s.opt.Failed(err.Error())
			s.seats.evictOne()
			pause(s.open, 10*time.Millisecond)
		}
	}
	return http.ErrServerClosed
}

// backlogTime is how long the port stays open for connections that wait in the kernel. Their clients may have sent requests already.
const backlogTime = time.Second

// closeListener closes l once no connection waits to be accepted, or ctx has ended.
func (s *Server) closeListener(ctx context.Context, l net.Listener) {
	ctx, cancel := context.WithTimeout(ctx, backlogTime)
	defer cancel()
	for s.opt.StopListening != nil && !s.opt.StopListening(l) && pause(ctx, time.Millisecond) {
	}
	_ = l.Close()
}

// refusalTime is how long a connection that is refused has for learning why.
const refusalTime = time.Second

// serve is the life of a connection, until it ends or net/http has it.
func (s *Server) serve(c *conn) {
	if !s.seats.take(c) {
		pause(s.alive, leastIdle) // by then one that is idle now may be closed
		if c.refused = !s.seats.take(c); c.refused {
			s.refused.Inc()
			time.AfterFunc(refusalTime, func() { _ = c.Close() })
		}
	}
	var stream net.Conn = c
	var state *tls.ConnectionState
	if s.opt.TLS != nil {
		secure, ok := s.handshake(c)
		if !ok {
			return
		}
		if stream, state = secure, new(secure.ConnectionState()); state.NegotiatedProtocol == "h2" {
			s.handOver(secure, s.general)
			return
		}
	}
	newLoop(s, c, stream, state).run()
}

// Drain makes every request that begins from now on the last one of its connection. Idle connections stay open, and new ones are
// accepted, so that no request is lost that is on its way.
func (s *Server) Drain() { s.draining.Store(true) }

// Shutdown closes the port and the idle connections, and waits for the others as long as ctx lasts. Close must follow an error.
func (s *Server) Shutdown(ctx context.Context) error {
	s.Drain()
	s.closePort()
	// A connection that was just accepted is about to ask, and net/http would drop its request.
	s.evictUntil(ctx, s.seats.noneNew)
	if err := cmp.Or(s.general.Shutdown(ctx), s.cleartext.Shutdown(ctx)); err != nil {
		return err
	}
	if !s.evictUntil(ctx, s.seats.empty) {
		return ctx.Err()
	}
	return s.Close()
}

// evictUntil closes idle connections until done holds, or ctx ends.
func (s *Server) evictUntil(ctx context.Context, done func() bool) bool {
	for s.seats.evictAll(); !done(); s.seats.evictAll() {
		if !pause(ctx, 2*time.Millisecond) {
			return false
		}
	}
	return true
}

// Close closes the port and all connections at once.
func (s *Server) Close() error {
	s.end()
	s.closePort()
	s.seats.closeAll()
	return errors.Join(s.general.Close(), s.cleartext.Close())
}

// closePort returns when Serve accepts nothing more.
func (s *Server) closePort() {
	s.shut()
	s.accepting.Lock()
	defer s.accepting.Unlock()
}

// pause waits for d, and returns false if ctx ends before.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
