package httpserver

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"runtime/debug"
	"time"
)

// remainderTimeout is how long the fast path waits for the rest of a partial request; some clients
// send the headers and body separately. Slower requests are handed over to net/http, whose timeouts
// start then.
const remainderTimeout = 100 * time.Millisecond

// fastPath serves a connection's requests while they conform to the supported subset. Only the
// connection's goroutine uses it.
type fastPath struct {
	server *Server
	conn   *conn
	stream *replayConn // over conn, or over TLS over it

	buf     []byte // read buffer
	unread  []byte // the part of buf that has been read but not processed
	reading deadline
	used    bool // at least one request has been served

	request  request
	response response
	watcher  disconnectWatcher
}

func newFastPath(s *Server, c *conn, beneath net.Conn, state *tls.ConnectionState) *fastPath {
	stream := newReplayConn(beneath, nil)
	l := &fastPath{server: s, conn: c, stream: stream, buf: make([]byte, 1<<10), reading: deadline{set: stream.SetReadDeadline}}
	connected, cancel := context.WithCancel(s.alive)
	stream.cancel, l.watcher.input = cancel, stream
	l.request.Request = (&http.Request{Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1, Header: http.Header{},
		RemoteAddr: c.RemoteAddr().String(), TLS: state}).WithContext(connected)
	l.response = response{to: beneath, conn: c, watcher: &l.watcher, header: http.Header{}, writing: deadline{set: stream.SetWriteDeadline}}
	return l
}

// run serves requests until the connection is closed or handed over.
func (l *fastPath) run() {
	defer l.stream.cancel()
	for ; l.awaitRequest(); l.used = true {
		if !l.readRequest() {
			l.handOver()
			return
		}
		if !l.server.slots.markBusy(l.conn) || !l.serveRequest() {
			break
		}
		l.server.slots.markIdle(l.conn)
	}
	_ = l.stream.Close()
}

// awaitRequest reports whether a request starts before the deadline. As in net/http, a connection
// is idle until four bytes of its next request arrive.
func (l *fastPath) awaitRequest() bool {
	timeout, minBytes := l.server.fallback.ReadTimeout, 1
	if l.used {
		timeout, minBytes = l.server.fallback.IdleTimeout, 4
	}
	if l.watcher.hasClearedDeadline.Load() {
		l.watcher.hasClearedDeadline.Store(false)
		l.reading = deadline{set: l.reading.set}
	}
	l.reading.setAfter(timeout)
	for len(l.unread) < minBytes {
		if !l.readMore() {
			return false
		}
	}
	return true
}

// readMore appends to l.unread and reports whether it read anything. The buffer grows only when it
// is full.
func (l *fastPath) readMore() bool {
	if len(l.unread) == len(l.buf) {
		l.buf = make([]byte, min(4*len(l.buf), maxHead+maxBody))
	}
	had := copy(l.buf, l.unread)
	n, _ := l.stream.Read(l.buf[had:]) // an error returned with data recurs on the next read
	l.unread = l.buf[:had+n]
	return n > 0
}

// readRequest consumes the next request from l.unread. If net/http must handle the request, it
// consumes nothing and returns false.
func (l *fastPath) readRequest() bool {
	s, r := l.server, &l.request
	head, form := 0, incomplete
	for waits := false; ; waits = true {
		if form == incomplete {
			head, form = r.parseHead(l.unread, min(maxHead, s.fallback.MaxHeaderBytes), s.opt.Common)
		}
		if form == unsupported || (form == supported && l.conn.rejected) {
			return false
		}
		if end := head + int(r.ContentLength); form == supported && end <= len(l.unread) {
			r.setBody(l.unread[head:end])
			l.unread = l.unread[end:]
			return true
		}
		if !waits {
			s.slots.markReceiving(l.conn)
			l.reading.setAfter(min(remainderTimeout, s.fallback.ReadTimeout/8))
		}
		if !l.readMore() {
			return false
		}
	}
}

// serveRequest calls the handler and reports whether the connection can be reused.
func (l *fastPath) serveRequest() (keepAlive bool) {
	s, r, w := l.server, l.request.Request, &l.response
	defer func() {
		if fault := recover(); fault != nil {
			w.abort()
			if fault != http.ErrAbortHandler {
				s.opt.Failed(fmt.Sprintf("panic serving %s: %v\n%s", r.RemoteAddr, fault, debug.Stack()))
			}
		}
	}()
	w.reset(r, &s.buffers)
	if s.draining.Load() {
		w.header.Set("Connection", "close")
	}
	if r.Method == http.MethodPost {
		// A POST can start a scan or wait for memory. The other methods concern a single key.
		l.watcher.startTimer()
		defer l.watcher.stopTimer()
	}
	s.handler.ServeHTTP(w, r)
	return w.finish()
}

// handOver passes the connection to net/http, which rereads the unprocessed bytes.
func (l *fastPath) handOver() {
	_ = l.stream.SetDeadline(time.Time{})
	s, rest := l.server, newReplayConn(l.stream, l.unread)
	s.slots.markReceiving(l.conn)
	switch {
	case l.request.TLS != nil:
		s.handOver(tlsReplayConn{rest, l.request.TLS}, s.fallback)
	case !l.used && bytes.HasPrefix(l.unread, []byte(preface)):
		s.handOver(rest, s.cleartext)
	default:
		if !l.used && l.unread[0] == handshakeRecord {
			s.opt.Failed(l.request.RemoteAddr + " speaks TLS, but this port does not: set tls.cert_file, or use http://")
		}
		s.handOver(rest, s.fallback)
	}
}

// deadline is a connection's read or write deadline. Moving a deadline resets a timer, so the
// deadline is set 1/64 later than requested. It is not moved again while new requests fall within
// that slack.
type deadline struct {
	set   func(time.Time) error
	at    time.Time // the deadline currently set
	slack time.Duration
}

func (d *deadline) setAfter(wait time.Duration) { d.moveTo(time.Now().Add(wait)) }

func (d *deadline) moveTo(want time.Time) {
	if late := d.at.Sub(want); 0 <= late && late <= d.slack {
		return
	}
	d.slack = max(0, time.Until(want)/64)
	d.at = want.Add(d.slack)
	_ = d.set(d.at) // a closed connection fails on its next use
}
