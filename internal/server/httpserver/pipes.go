package httpserver

import (
	"context"
	"net"
	"net/http"
	"sync"
	"time"
)

// maxIdlePipes is the number of connections that are kept for later calls.
const maxIdlePipes = 256

// A PipeServer serves HTTP over in-memory connections. Unlike direct calls of the handler,
// connections give streams the flow control and deadlines that the API relies on.
type PipeServer struct {
	transport *http.Transport // reaches the server
	server    *http.Server
	running   sync.WaitGroup // the accept loop and the connections
}

// ServePipes starts server and takes ownership of it.
func ServePipes(server *http.Server) *PipeServer {
	l := &pipeListener{conns: make(chan net.Conn), closed: make(chan struct{})}
	s := &PipeServer{server: server,
		transport: &http.Transport{DialContext: l.dial, DisableCompression: true, MaxIdleConnsPerHost: maxIdlePipes}}
	// If the server closed an idle connection, a write that raced with the close would have an
	// unknown outcome.
	server.IdleTimeout = -1
	server.ConnState = func(_ net.Conn, state http.ConnState) {
		switch state {
		case http.StateNew:
			s.running.Add(1)
		case http.StateClosed:
			s.running.Done()
		}
	}
	s.running.Go(func() { _ = server.Serve(l) }) // returns only after Stop
	return s
}

// RoundTrip implements http.RoundTripper. It sends r to the server, whatever its URL's host.
func (s *PipeServer) RoundTrip(r *http.Request) (*http.Response, error) {
	return s.transport.RoundTrip(r)
}

// Stop ends watches and streams, waits up to grace for other responses, and closes all connections.
func (s *PipeServer) Stop(grace time.Duration) {
	s.transport.CloseIdleConnections()
	ctx, cancel := context.WithTimeout(context.Background(), grace)
	defer cancel()
	_ = s.server.Shutdown(ctx) // Close aborts what remains
	_ = s.server.Close()       // closing a pipe cannot fail
}

// Wait returns once all handlers have returned. It must follow Stop.
func (s *PipeServer) Wait() { s.running.Wait() }

// A pipeListener is a net.Listener for the connections that its dial method creates.
type pipeListener struct {
	conns     chan net.Conn
	closed    chan struct{}
	closeOnce sync.Once
}

func (l *pipeListener) dial(context.Context, string, string) (net.Conn, error) {
	ours, theirs := net.Pipe()
	select {
	case l.conns <- theirs:
		return ours, nil
	case <-l.closed:
		return nil, &net.OpError{Op: "dial", Net: "pipe", Err: net.ErrClosed} // tells the client that nothing was sent
	}
}

func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *pipeListener) Close() error {
	l.closeOnce.Do(func() { close(l.closed) })
	return nil
}

func (l *pipeListener) Addr() net.Addr { return &net.UnixAddr{Net: "pipe", Name: "pipe"} }
