package servertest

import (
	"context"
	"io"
	"net"
	"net/http"
	"regexp"
	"slices"
	"sync"
	"testing"
)

// Server is implemented by *http.Server and *httpserver.Server.
type Server interface {
	Serve(net.Listener) error
	Close() error
}

// Pipes is an in-memory listener.
type Pipes struct {
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

// Serve runs a server until the test ends.
func Serve(t testing.TB, s Server) *Pipes {
	p := &Pipes{conns: make(chan net.Conn), closed: make(chan struct{})}
	var serving sync.WaitGroup
	serving.Go(func() { _ = s.Serve(p) })
	t.Cleanup(func() {
		_ = s.Close()
		serving.Wait()
	})
	return p
}

// Dial returns a connection that the server has accepted, or nil once the listener is closed.
func (p *Pipes) Dial() net.Conn {
	ours, theirs := net.Pipe()
	select {
	case p.conns <- theirs:
		return ours
	case <-p.closed:
		return nil
	}
}

// DialContext is like Dial, in the form of net.Dialer. It ignores its arguments.
func (p *Pipes) DialContext(context.Context, string, string) (net.Conn, error) {
	conn := p.Dial()
	if conn == nil {
		return nil, net.ErrClosed
	}
	return conn, nil
}

// NewTransport serves a handler until the test ends, and returns a transport that sends the requests
// for all hosts to that handler.
func NewTransport(t testing.TB, h http.Handler) *http.Transport {
	return &http.Transport{DialContext: Serve(t, &http.Server{Handler: h}).DialContext}
}

// Exchange opens a connection and writes the given bytes to it, piece bytes at a time. It returns
// everything received until the server closes the connection, with dates and request IDs masked.
func (p *Pipes) Exchange(sent []byte, piece int) string {
	c := p.Dial()
	defer c.Close()
	go func() {
		for part := range slices.Chunk(sent, piece) {
			_, _ = c.Write(part) // the server may have closed
		}
	}()
	got, _ := io.ReadAll(c)
	return varying.ReplaceAllString(string(got), "…")
}

var varying = regexp.MustCompile(`\nDate: \w{3}, \d\d \w{3} \d{4} [\d:]{8} GMT|\b[0-9a-f]{16}-`)

// Accept implements net.Listener.
func (p *Pipes) Accept() (net.Conn, error) {
	select {
	case c := <-p.conns:
		return c, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (p *Pipes) Close() error {
	p.once.Do(func() { close(p.closed) })
	return nil
}

// Addr implements net.Listener.
func (p *Pipes) Addr() net.Addr { return &net.UnixAddr{Name: "pipe"} }
