package httppool

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"os"
	"syscall"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/socket"
)

// maxHeaderBytes limits the headers of a response, including those of its interim responses. It is the
// default of an http.Transport.
const maxHeaderBytes = 10 << 20

var errLongHeader = fmt.Errorf("the response headers exceed %d bytes", maxHeaderBytes)

// handshakeTimeoutError is a timeout that does not match context.DeadlineExceeded, because the
// request's own deadline has not passed.
type handshakeTimeoutError struct{}

func (handshakeTimeoutError) Error() string { return "TLS handshake timeout" }
func (handshakeTimeoutError) Timeout() bool { return true }

// A conn is a connection that one request uses at a time.
type conn struct {
	host   *host
	tcp    *pollableConn
	stream net.Conn         // tcp, or TLS on top of it
	input  io.LimitedReader // reads from stream
	reader *bufio.Reader    // reads from input

	isReused    bool // it was open before the current request asked for it
	hasResponse bool // a byte of the current response has arrived
	idleSince   time.Time
}

// A pollableConn is a TCP connection whose reads can be kept from waiting.
type pollableConn struct {
	net.Conn
	raw       syscall.RawConn
	isPolling bool
}

func (c *pollableConn) Read(b []byte) (int, error) {
	if c.isPolling && !socket.HasInput(c.raw) {
		// Unlike other errors, a timeout leaves a TLS connection usable.
		return 0, os.ErrDeadlineExceeded
	}
	return c.Conn.Read(b)
}

// connect opens a connection, and completes its TLS handshake.
func (h *host) connect(ctx context.Context) (*conn, error) {
	u, isTLS := url.URL{Host: h.address.host}, h.address.scheme == "https"
	defaultPort := "80"
	if isTLS {
		defaultPort = "443"
	}
	plain, err := h.settings.DialContext(ctx, "tcp", net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), defaultPort)))
	if err != nil {
		return nil, err
	}
	raw, err := plain.(syscall.Conn).SyscallConn()
	if err != nil {
		return nil, errors.Join(err, plain.Close())
	}
	c := &conn{host: h, tcp: &pollableConn{Conn: socket.Direct(plain), raw: raw}}
	c.stream = c.tcp
	if isTLS {
		if c.stream, err = h.handshake(ctx, c.tcp, u.Hostname()); err != nil {
			_ = plain.Close() // The handshake's error explains more.
			return nil, err
		}
	}
	c.input = io.LimitedReader{R: c.stream, N: math.MaxInt64}
	c.reader = bufio.NewReader(&c.input)
	return c, nil
}

func (h *host) handshake(ctx context.Context, plain net.Conn, hostname string) (net.Conn, error) {
	config := cmp.Or(h.settings.TLSClientConfig.Clone(), &tls.Config{})
	config.ServerName = cmp.Or(config.ServerName, hostname)
	ctx, cancel := context.WithTimeout(ctx, h.settings.TLSHandshakeTimeout)
	defer cancel()
	secure := tls.Client(plain, config)
	err := secure.HandshakeContext(ctx)
	if err != nil && ctx.Err() == context.DeadlineExceeded {
		return nil, handshakeTimeoutError{}
	}
	if record, ok := err.(tls.RecordHeaderError); ok && string(record.RecordHeader[:]) == "HTTP/" {
		return nil, http.ErrSchemeMismatch
	}
	return secure, err
}

// isOpenAndSilent reports whether the server has neither closed an idle connection nor sent a response,
// such as a 408, that no request has asked for. It reads through TLS, which consumes harmless messages
// such as session tickets.
func (c *conn) isOpenAndSilent() bool {
	c.tcp.isPolling = true
	_, err := c.reader.Peek(1)
	c.tcp.isPolling = false
	return err == os.ErrDeadlineExceeded
}

// hasIdledTooLong reports whether an idle connection has outlived its timeout by the wall clock. The
// timer that should have closed it uses the monotonic clock, which stops while the machine is suspended.
func (c *conn) hasIdledTooLong() bool {
	return time.Since(c.idleSince.Round(0)) > c.host.settings.IdleConnTimeout
}

// close closes an idle connection. Unlike abort, it notifies the server of a TLS connection.
func (c *conn) close() {
	_ = c.stream.Close() // The server may have closed it already.
}

// abort closes the socket, which ends any read or write in progress.
func (c *conn) abort() {
	_ = c.tcp.Close() // It may be closed already.
}

// exchange writes message, which is req in its wire format, and reads the headers of the response. After
// an error, the connection is closed. Otherwise, the response's body owns it.
func (c *conn) exchange(req *http.Request, message []byte) (*http.Response, error) {
	ctx := req.Context()
	if trace := httptrace.ContextClientTrace(ctx); trace != nil && trace.GotConn != nil {
		trace.GotConn(httptrace.GotConnInfo{Conn: c.stream, Reused: c.isReused})
	}
	b := &body{conn: c, ctx: ctx, stopAbort: context.AfterFunc(ctx, c.abort)}
	c.hasResponse = false
	written, writeErr := c.stream.Write(message)
	if writeErr != nil && written == 0 {
		b.finish(false)
		return nil, &IncompleteError{Err: writeErr}
	}
	// A server may reject a request by its headers, and close the connection while the body is written. The
	// read does not wait then, because the connection is broken.
	resp, err := c.readResponse(req)
	if err != nil && writeErr != nil {
		err = &IncompleteError{Err: writeErr, IsPartial: true}
	}
	if err != nil {
		b.finish(false)
		return nil, err
	}
	b.source = resp.Body
	b.canReuse = writeErr == nil && !resp.Close && resp.StatusCode != http.StatusSwitchingProtocols
	if resp.Body == http.NoBody {
		b.finish(b.canReuse)
	} else {
		resp.Body = b
	}
	return resp, nil
}

// readResponse reads the headers of the final response.
func (c *conn) readResponse(req *http.Request) (*http.Response, error) {
	c.input.N = maxHeaderBytes
	defer func() { c.input.N = math.MaxInt64 }()
	if _, err := c.reader.Peek(1); err != nil {
		return nil, err
	}
	c.hasResponse = true
	for {
		resp, err := http.ReadResponse(c.reader, req)
		if err != nil && c.input.N == 0 {
			return nil, errLongHeader
		}
		if err != nil {
			return nil, err
		}
		isInterim := resp.StatusCode/100 == 1 && resp.StatusCode != http.StatusSwitchingProtocols
		if !isInterim {
			return resp, nil
		}
	}
}

// canRepeat reports whether req may be sent on another connection after its exchange has failed with err.
// The server may have closed an idle connection just as the request was written. A new connection has no
// such excuse, so the repeats end.
func (c *conn) canRepeat(req *http.Request, err error) bool {
	isRead := req.Method == http.MethodGet || req.Method == http.MethodHead
	incomplete, ok := err.(*IncompleteError)
	isUnsent := ok && !incomplete.IsPartial
	return c.isReused && !c.hasResponse && (isRead || isUnsent)
}

// A body is the body of a response. It holds the connection until its end, an error or Close.
type body struct {
	source    io.Reader
	conn      *conn
	ctx       context.Context
	stopAbort func() bool
	canReuse  bool  // the connection can serve another request after this body
	err       error // what further reads return; nil while the body holds the connection
}

func (b *body) Read(p []byte) (int, error) {
	if b.err != nil {
		return 0, b.err
	}
	n, err := b.source.Read(p)
	if err == nil {
		return n, nil
	}
	if err != io.EOF && b.ctx.Err() != nil {
		err = context.Cause(b.ctx)
	}
	b.err = err
	b.finish(b.canReuse && err == io.EOF)
	return n, err
}

// Close closes the connection if the body has not been read to its end.
func (b *body) Close() error {
	if b.err == nil {
		b.err = http.ErrBodyReadAfterClose
		b.finish(false)
	}
	return nil
}

// finish gives up the connection.
func (b *body) finish(canReuse bool) {
	wasAborted := !b.stopAbort()
	hasExcess := b.conn.reader.Buffered() > 0
	if canReuse && !wasAborted && !hasExcess {
		b.conn.host.release(b.conn)
	} else {
		b.conn.abort()
	}
}
