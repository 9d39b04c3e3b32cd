package httpserver

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"runtime/debug"
	"time"
)

// restTime is how long the loop waits for the rest of a request that has begun. Some clients send head and body apart. One that takes
// longer is left to net/http, whose timeouts begin then.
const restTime = 100 * time.Millisecond

// loop serves the requests of one connection, as long as they have the narrow form. It belongs to the connection's goroutine.
type loop struct {
	server *Server
	conn   *conn
	stream net.Conn // conn, or TLS over it

	buf     []byte // all of it is room for reading
	unread  []byte // the part of buf that was read, and not answered
	reading deadline
	used    bool // a request has been answered

	request  request
	response response
}

func newLoop(s *Server, c *conn, stream net.Conn, state *tls.ConnectionState) *loop {
	l := &loop{server: s, conn: c, stream: stream, buf: make([]byte, 1<<10), reading: deadline{set: stream.SetReadDeadline}}
	l.request.Request = (&http.Request{Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1, Header: http.Header{},
		RemoteAddr: c.RemoteAddr().String(), TLS: state}).WithContext(s.alive)
	l.response = response{to: stream, header: http.Header{}, writing: deadline{set: stream.SetWriteDeadline}}
	return l
}

// run returns when the connection is closed, or net/http has it.
func (l *loop) run() {
	for ; l.await(); l.used = true {
		if !l.next() {
			l.handOver()
			return
		}
		if !l.server.seats.begin(l.conn) || !l.answer() {
			break
		}
		l.server.seats.rest(l.conn)
	}
	_ = l.stream.Close()
}

// await returns whether a request begins in time. As for net/http, a connection is idle until four bytes of its next one are there.
func (l *loop) await() bool {
	patience, least := l.server.general.ReadTimeout, 1
	if l.used {
		patience, least = l.server.general.IdleTimeout, 4
	}
	l.reading.in(patience)
	for len(l.unread) < least {
		if !l.read() {
			return false
		}
	}
	return true
}

// read adds to the unread bytes, and returns false if nothing came. It makes room only for bytes that have come.
func (l *loop) read() bool {
	if len(l.unread) == len(l.buf) {
		l.buf = make([]byte, min(4*len(l.buf), maxHead+maxBody))
	}
	had := copy(l.buf, l.unread)
	n, _ := l.stream.Read(l.buf[had:]) // an error that comes with bytes comes again
	l.unread = l.buf[:had+n]
	return n > 0
}

// next takes the request that has begun out of the unread bytes. It returns false, and takes nothing, if that is net/http's.
func (l *loop) next() bool {
	s, r := l.server, &l.request
	head, form := 0, partial
	for waits := false; ; waits = true {
		if form == partial {
			head, form = r.parseHead(l.unread, min(maxHead, s.general.MaxHeaderBytes), s.opt.Common)
		}
		if form == unusual || form == narrow && l.conn.refused {
			return false
		}
		if end := head + int(r.ContentLength); form == narrow && end <= len(l.unread) {
			r.setBody(l.unread[head:end])
			l.unread = l.unread[end:]
			return true
		}
		if !waits {
			s.seats.expect(l.conn)
			l.reading.in(min(restTime, s.general.ReadTimeout/8))
		}
		if !l.read() {
			return false
		}
	}
}

// answer calls the handler, and says whether the connection can take another request.
func (l *loop) answer() (goesOn bool) {
	s, r, w := l.server, l.request.Request, &l.response
	defer func() {
		if fault := recover(); fault != nil {
			w.abort()
			if fault != http.ErrAbortHandler { //nolint:errorlint // the very value is the signal
				s.opt.Failed(fmt.Sprintf("panic serving %s: %v\n%s", r.RemoteAddr, fault, debug.Stack()))
			}
		}
	}()
	w.reset(r, &s.buffers)
	if s.draining.Load() {
		w.header.Set("Connection", "close")
	}
	s.handler.ServeHTTP(w, r)
	return w.finish()
}

// handOver gives net/http the connection, as if the unread bytes had yet to come.
func (l *loop) handOver() {
	_ = l.stream.SetDeadline(time.Time{})
	s, rest := l.server, &replay{l.stream, l.unread}
	s.seats.expect(l.conn)
	switch {
	case l.request.TLS != nil:
		s.handOver(secureReplay{rest, l.request.TLS}, s.general)
	case !l.used && bytes.HasPrefix(l.unread, []byte(preface)):
		s.handOver(rest, s.cleartext)
	default:
		if !l.used && l.unread[0] == handshakeRecord {
			s.opt.Failed(l.request.RemoteAddr + " speaks TLS, and this port has none: set tls.cert_file, or use http://")
		}
		s.handOver(rest, s.general)
	}
}

// deadline is one of a connection's two. Moving it costs a timer, so it is set a 64th later than asked for, and stays while that will do.
type deadline struct {
	set   func(time.Time) error
	at    time.Time // as it is set
	slack time.Duration
}

func (d *deadline) in(wait time.Duration) { d.moveTo(time.Now().Add(wait)) }

func (d *deadline) moveTo(want time.Time) {
	if late := d.at.Sub(want); 0 <= late && late <= d.slack {
		return
	}
	d.slack = max(0, time.Until(want)/64)
	d.at = want.Add(d.slack)
	_ = d.set(d.at) // a connection that is closed says so at its next use
}
