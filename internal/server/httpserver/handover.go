package httpserver

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
)

// connKey is the context key for the *conn of a net/http request.
type connKey struct{}

// inputKey is the context key for the *replayConn of a net/http request. HTTP/2 over TLS has none.
type inputKey struct{}

// fallbackServer is a net/http server that receives connections from the fast path.
type fallbackServer struct {
	*http.Server
	listener *handoverListener
}

// newFallback wraps server so that it keeps the connection slots up to date.
func (s *Server) newFallback(server *http.Server) fallbackServer {
	server.Handler = http.HandlerFunc(s.serveFallback)
	server.ConnContext = connContext
	server.ConnState = func(c net.Conn, state http.ConnState) {
		if state == http.StateIdle {
			s.slots.markIdle(unwrapConn(c))
		}
	}
	return fallbackServer{server, newHandoverListener()}
}

// connContext returns the parent of the contexts of all requests on a fallback server's connection.
func connContext(ctx context.Context, c net.Conn) context.Context {
	ctx = context.WithValue(ctx, connKey{}, unwrapConn(c))
	if secure, ok := c.(tlsReplayConn); ok {
		c = secure.replayConn
	}
	input, ok := c.(*replayConn)
	if !ok {
		return ctx
	}

	ctx, input.cancel = context.WithCancel(ctx)
	return context.WithValue(ctx, inputKey{}, input)
}

// preface is the start of the HTTP/2 client connection preface (RFC 9113 §3.4).
const preface = "PRI * HTTP/2.0\r\n"

// cleartextHTTP2 returns a server for HTTP/2 without TLS, which copies its limits from the argument
// like. A single server for both versions would accept a preface in the middle of a connection,
// because it cannot see the requests that the fast path served earlier.
func cleartextHTTP2(like *http.Server) *http.Server {
	s := &http.Server{ReadTimeout: like.ReadTimeout, IdleTimeout: like.IdleTimeout, MaxHeaderBytes: like.MaxHeaderBytes,
		WriteTimeout: like.WriteTimeout, ErrorLog: like.ErrorLog, HTTP2: like.HTTP2, Protocols: new(http.Protocols)}
	s.Protocols.SetUnencryptedHTTP2(true)
	return s
}

// unwrapConn returns the conn underlying a fallback server's connection.
func unwrapConn(c net.Conn) *conn {
	for {
		above, ok := c.(interface{ NetConn() net.Conn })
		if !ok {
			accepted, _ := c.(*conn) // a fallback server receives no other type
			return accepted
		}
		c = above.NetConn()
	}
}

func (s *Server) serveFallback(w http.ResponseWriter, r *http.Request) {
	c, _ := r.Context().Value(connKey{}).(*conn)
	if c.rejected || s.draining.Load() {
		w.Header().Set("Connection", "close") // HTTP/2 turns this into a GOAWAY
	}
	switch {
	case c.rejected:
		s.opt.Full.ServeHTTP(w, r)
	case !s.slots.markBusy(c):
		panic(http.ErrAbortHandler)
	case r.ProtoAtLeast(1, 1), s.opt.Common(r.URL.Path): // common responses have a length
		s.handler.ServeHTTP(w, r)
	default:
		s.serveHTTP10(c, w, r)
	}
}

// serveHTTP10 resets the connection if the handler aborts. In HTTP/1.0, a normal close would mark a
// body of unknown length as complete.
func (s *Server) serveHTTP10(c *conn, w http.ResponseWriter, r *http.Request) {
	tcp, ok := c.Conn.(interface{ SetLinger(int) error })
	if !ok {
		s.handler.ServeHTTP(w, r)
		return
	}
	_ = tcp.SetLinger(0) // in advance, because net/http closes the connection when a write fails
	complete := false
	defer func() {
		if !complete {
			_ = c.Close() // before TLS can announce a normal end
		}
	}()
	s.handler.ServeHTTP(w, r)
	complete = true
	_ = tcp.SetLinger(-1)
}

// handOver passes a connection to a fallback server.
func (s *Server) handOver(c net.Conn, to fallbackServer) {
	s.handedOver.Inc()
	select {
	case to.listener.conns <- c:
	case <-to.listener.open.Done():
		_ = c.Close()
	}
}

// handoverListener is the listener of a fallback server.
type handoverListener struct {
	addr  net.Addr
	conns chan net.Conn
	open  context.Context
	close context.CancelFunc
}

func newHandoverListener() *handoverListener {
	h := &handoverListener{conns: make(chan net.Conn)}
	h.open, h.close = context.WithCancel(context.Background())
	return h
}

func (h *handoverListener) Addr() net.Addr { return h.addr }
func (h *handoverListener) Close() error   { h.close(); return nil }

func (h *handoverListener) Accept() (net.Conn, error) {
	select {
	case c := <-h.conns:
		return c, nil
	case <-h.open.Done():
		return nil, net.ErrClosed
	}
}

// tlsReplayConn is a replayConn over TLS. net/http sets Request.TLS from its ConnectionState.
type tlsReplayConn struct {
	*replayConn
	state *tls.ConnectionState
}

func (r tlsReplayConn) ConnectionState() tls.ConnectionState { return *r.state }
