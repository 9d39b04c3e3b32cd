package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// isHandshake reports whether err, the error of an attempt, is a failed TLS handshake.
func isHandshake(err error) bool {
	if errors.As(err, new(*unsentError)) {
		return isTLSRejection(err)
	}
	// A relay can send a malformed record at any time. The error has a connection only if it was the first.
	record, isMalformed := errors.AsType[tls.RecordHeaderError](err)
	isNotTLS := (isMalformed && record.Conn != nil) || errors.Is(err, http.ErrSchemeMismatch)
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

// findAlert returns the alert that ended a new connection before the request was written, or nil.
// net/http drops that alert for HTTP/2, but the connection keeps its first read error.
func (p requestProgress) findAlert(ctx context.Context) error {
	conn := p.newConn
	if conn == nil || p.hasHeaders || ctx.Err() != nil {
		return nil
	}
	_ = conn.Close() // it has failed already, and Read must not block
	if _, err := conn.Read(make([]byte, 1)); isHandshakeAlert(err) {
		return err
	}
	return nil
}

// diagnoseWriteError checks whether a write failed because the server rejected the client's
// handshake. A TLS 1.3 server sends its alert while the client is already writing, so the write
// error hides it. diagnoseWriteError therefore sends a request without a body, which can read the
// alert.
func (d *dispatcher) diagnoseWriteError(ctx context.Context, endpoint string, err error) error {
	if !strings.HasPrefix(endpoint, "https:") || isDial(err) || isTLSRejection(err) {
		return err
	}
	var probe requestTrace
	req, wrong := http.NewRequestWithContext(probe.attachTo(ctx), http.MethodGet, endpoint+"/livez", nil)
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
		if cause := cmp.Or(probe.progress().findAlert(ctx), is.Err); isTLSRejection(cause) {
			return &url.Error{Op: was.Op, URL: was.URL, Err: cause}
		}
	}
	return err
}
