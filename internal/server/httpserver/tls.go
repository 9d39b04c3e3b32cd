package httpserver

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"time"
)

// handshakeRecord is the first byte that a client of TLS sends (RFC 8446 §5.1). A request of HTTP begins with a capital letter.
const handshakeRecord = 22

// handshake begins TLS on a connection, or closes it. A client that is refused is told why: one that speaks plain HTTP gets an answer,
// and any other gets to read the alert.
func (s *Server) handshake(c *conn) (*tls.Conn, bool) {
	_ = c.SetDeadline(time.Now().Add(s.general.ReadTimeout))
	secure := tls.Server(c, s.opt.TLS)
	err := secure.Handshake()
	if err == nil {
		_ = c.SetDeadline(time.Time{})
		return secure, true
	}
	if first, ok := errors.AsType[tls.RecordHeaderError](err); ok && first.Conn != nil && isUpper(first.RecordHeader[0]) {
		_, _ = c.Write(s.opt.NeedsTLS)
		err = errors.New("the client speaks plain HTTP, and this port takes TLS; it needs an https URL")
	}
	s.opt.Failed(fmt.Sprintf("http: TLS handshake error from %s: %v", c.RemoteAddr(), err))
	// Bytes that are left unread would reset the connection, and take the reason with them.
	if c.CloseWrite() == nil {
		_ = c.SetDeadline(time.Now().Add(refusalTime))
		_, _ = io.CopyN(io.Discard, c, 1<<20)
	}
	_ = c.Close()
	return nil, false
}
