package httpserver

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
)

// connKey finds the *conn in the context of a request of net/http.
type connKey struct{}

// general is a server of net/http whose connections are handed to it.
type general struct {
	*http.Server
	handed *handover
}

// adopt makes a server keep the seats up to date.
func (s *Server) adopt(server *http.Server) general {
	server.Handler = http.HandlerFunc(s.serveGeneral)
	server.ConnContext = func(ctx context.Context, c net.Conn) context.Context {
		return context.WithValue(ctx, connKey{}, below(c))
	}
	server.ConnState = func(c net.Conn, state http.ConnState) {
		if state == http.StateIdle {
			s.seats.rest(below(c))
		}
	}
	return general{server, newHandover()}
}

// preface is how a client begins HTTP/2 (RFC 9113 §3.4).
const preface = "PRI * HTTP/2.0\r\n"

// cleartextHTTP2 returns a server with the limits of another one, for HTTP/2 without TLS. One server for both versions would take a
// preface in the middle of a connection, as it does not see what the loop has served before.
func cleartextHTTP2(like *http.Server) *http.Server {
	s := &http.Server{ReadTimeout: like.ReadTimeout, IdleTimeout: like.IdleTimeout, MaxHeaderBytes: like.MaxHeaderBytes,
		ErrorLog: like.ErrorLog, HTTP2: like.HTTP2, Protocols: new(http.Protocols)}
	s.Protocols.SetUnencryptedHTTP2(true)
	return s
}

// below returns the conn that a connection of a general server goes over.
func below(c net.Conn) *conn {
	for {
		above, ok := c.(interface{ NetConn() net.Conn })
		if !ok {
			accepted, _ := c.(*conn) // a general server is handed nothing else
			return accepted
		}
		c = above.NetConn()
	}
}

func (s *Server) serveGeneral(w http.ResponseWriter, r *http.Request) {
	c, _ := r.Context().Value(connKey{}).(*conn)
	if c.refused || s.draining.Load() {
		w.Header().Set("Connection", "close") // HTTP/2 makes a GOAWAY of it
	}
	switch {
	case c.refused:
		s.opt.Full.ServeHTTP(w, r)
	case s.seats.begin(c):
		s.handler.ServeHTTP(w, r)
	default:
		panic(http.ErrAbortHandler)
	}
}

// handOver gives a connection to a general server.
func (s *Server) handOver(c net.Conn, to general) {
	s.handedOver.Inc()
	select {
	case to.handed.conns <- c:
	case <-to.handed.open.Done():
		_ = c.Close()
	}
}

// handover is the listener of a general server.
type handover struct {
	addr  net.Addr
	conns chan net.Conn
	open  context.Context
	close context.CancelFunc
}

func newHandover() *handover {
	h := &handover{conns: make(chan net.Conn)}
	h.open, h.close = context.WithCancel(context.Background())
	return h
}

func (h *handover) Addr() net.Addr { return h.addr }
func (h *handover) Close() error   { h.close(); return nil }

func (h *handover) Accept() (net.Conn, error) {
	select {
	case c := <-h.conns:
		return c, nil
	case <-h.open.Done():
		return nil, net.ErrClosed
	}
}

// replay is a connection whose next bytes were read already.
type replay struct {
	net.Conn
	read []byte
}

func (r *replay) Read(b []byte) (int, error) {
	if len(r.read) == 0 {
		return r.Conn.Read(b)
	}
	n := copy(b, r.read)
	if r.read = r.read[n:]; len(r.read) == 0 {
		r.read = nil
	}
	return n, nil
}

func (r *replay) NetConn() net.Conn { return r.Conn }
func (r *replay) CloseWrite() error { return closeWrite(r.Conn) }

// secureReplay is a replay over TLS. net/http fills Request.TLS from its ConnectionState.
type secureReplay struct {
	*replay
	state *tls.ConnectionState
}

func (r secureReplay) ConnectionState() tls.ConnectionState { return *r.state }
