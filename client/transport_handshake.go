package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"slices"
	"sync/atomic"
)

// isHandshake reports whether err, the error of an attempt, is a failed TLS handshake. In that case the
// server has not read a request.
func isHandshake(err error) bool {
	if errors.As(err, new(*unsentError)) {
		return isTLSRejection(err)
	}
	// A relay can send a malformed record at any time. The error has a connection only if it was the first.
	record, isMalformed := errors.AsType[tls.RecordHeaderError](err)
	isNotTLS := isMalformed && record.Conn != nil
	return isNotTLS || errors.As(err, new(*tls.CertificateVerificationError)) || isHandshakeAlert(err)
}

// isTLSRejection reports whether err, the error of a request that was not written, indicates that one
// side rejected the other's certificate or version, or does not use TLS.
func isTLSRejection(err error) bool {
	return errors.Is(err, http.ErrSchemeMismatch) || errors.As(err, new(*tls.CertificateVerificationError)) ||
		errors.As(err, new(tls.RecordHeaderError)) || isHandshakeAlert(err)
}

// handshakeAlerts returns the alerts (RFC 8446 §6.2) that a server sends only during a handshake:
// bad, unsupported, revoked, expired or unknown certificate; handshake failure; unknown CA; access
// denied; protocol version; insufficient security; certificate required.
func handshakeAlerts() []tls.AlertError {
	return []tls.AlertError{42, 43, 44, 45, 46, 40, 48, 49, 70, 71, 116}
}

// isHandshakeAlert reports whether the server aborted the handshake. With TLS 1.3, the client sees
// this only when it reads the response.
func isHandshakeAlert(err error) bool {
	var remote *net.OpError
	if !errors.As(err, &remote) || remote.Op != "remote error" {
		return false
	}
	// crypto/tls returns an unexported alert type, which can only be compared by its text.
	return slices.ContainsFunc(handshakeAlerts(), func(a tls.AlertError) bool { return a.Error() == remote.Err.Error() })
}

// writeProgress tracks how much of a request was written over TLS.
type writeProgress struct {
	watched, headers, broken atomic.Bool
	newConn                  atomic.Pointer[tls.Conn] // nil unless the request is its first
}

func (p *writeProgress) withTrace(ctx context.Context) context.Context {
	p.watched.Store(true)
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn: func(got httptrace.GotConnInfo) {
			if conn, ok := got.Conn.(*tls.Conn); ok && !got.Reused {
				p.newConn.Store(conn)
			}
		},
		WroteHeaders: func() { p.headers.Store(true) },
		WroteRequest: func(w httptrace.WroteRequestInfo) { p.broken.Store(w.Err != nil) },
	})
}

// isIncomplete reports whether a failed request was only partly written, in which case the server
// cannot have received all of it. It reports false after ctx has ended, because net/http may still
// be writing.
func (p *writeProgress) isIncomplete(ctx context.Context) bool {
	return p.watched.Load() && ctx.Err() == nil && (p.broken.Load() || !p.headers.Load())
}

// findAlert returns the alert that ended a new connection before the request was written, or nil.
// net/http drops that alert for HTTP/2, but the connection keeps its first read error.
func (p *writeProgress) findAlert(ctx context.Context) error {
	conn := p.newConn.Load()
	if conn == nil || p.headers.Load() || ctx.Err() != nil {
		return nil
	}
	_ = conn.Close() // it has failed already, and Read must not block
	if _, err := conn.Read(make([]byte, 1)); isHandshakeAlert(err) {
		return err
	}
	return nil
}

// An unsentError is the error of a request that was not written completely.
type unsentError struct{ error }

func (e *unsentError) Unwrap() error { return e.error }

// diagnoseWriteError checks whether a write failed because the server rejected the client's
// handshake. A TLS 1.3 server sends its alert while the client is already writing, so the write
// error hides it. diagnoseWriteError therefore sends a request without a body, which can read the
// alert.
func (d *dispatcher) diagnoseWriteError(ctx context.Context, endpoint string, err error) error {
	if isDial(err) || isTLSRejection(err) {
		return err
	}
	var probe writeProgress
	req, wrong := http.NewRequestWithContext(probe.withTrace(ctx), http.MethodGet, endpoint+"/livez", nil)
	if wrong != nil {
		return err
	}
	resp, refused := d.opts.HTTPClient.Do(req)
	if refused == nil {
		resp.Body.Close()
		return err
	}
	var was, is *url.Error
	if errors.As(err, &was) && errors.As(refused, &is) {
		if cause := cmp.Or(probe.findAlert(ctx), is.Err); isTLSRejection(cause) {
			return &url.Error{Op: was.Op, URL: was.URL, Err: cause}
		}
	}
	return err
}
