package httpserver

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"time"
)

// handshakeRecord is the first byte that a TLS client sends (RFC 8446 §5.1). An HTTP request starts
// with an upper-case letter.
const handshakeRecord = 22

// handshakeTLS performs the TLS handshake and closes the connection if it fails. A plain HTTP
// client receives an HTTP response with the reason, and any other client is given time to read the
// alert.
func (s *Server) handshakeTLS(c *conn) (*tls.Conn, bool) {
	_ = c.SetDeadline(time.Now().Add(s.fallback.ReadTimeout))
	secure := tls.Server(c, s.opt.TLS)
	err := secure.Handshake()
	if err == nil {
		_ = c.SetDeadline(time.Time{})
		return secure, true
	}
	if first, ok := errors.AsType[tls.RecordHeaderError](err); ok && first.Conn != nil && isUpper(first.RecordHeader[0]) {
		_, _ = c.Write(s.opt.NeedsTLS)
		err = errors.New("the client speaks plain HTTP, but this port requires TLS; use an https URL")
	}
	s.opt.Failed(fmt.Sprintf("http: TLS handshake error from %s: %v", c.RemoteAddr(), err))
	// Closing with unread input would reset the connection and discard the reason.
	if c.CloseWrite() == nil {
		_ = c.SetDeadline(time.Now().Add(rejectionTimeout))
		_, _ = io.CopyN(io.Discard, c, 1<<20)
	}
	_ = c.Close()
	return nil, false
}
