package client

import (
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

// isHandshake says that client and server did not agree on a TLS connection: one of them refuses the other's certificate or
// version, or does not speak TLS at all. The server has not read a request then.
func isHandshake(err error) bool {
	return errors.Is(err, http.ErrSchemeMismatch) || errors.As(err, new(*tls.CertificateVerificationError)) ||
		errors.As(err, new(tls.RecordHeaderError)) || isRefused(err)
}

// refusals are the alerts (RFC 8446 §6.2) by which a server ends a handshake, and never a connection that has served: bad
// certificate, unsupported, revoked, expired, unknown; handshake failure; unknown CA, access denied; version, insufficient
// security; certificate required.
func refusals() []tls.AlertError {
	return []tls.AlertError{42, 43, 44, 45, 46, 40, 48, 49, 70, 71, 116}
}

// isRefused says that the server ended the handshake. With TLS 1.3 that shows only when its answer is read.
func isRefused(err error) bool {
	var remote *net.OpError
	if !errors.As(err, &remote) || remote.Op != "remote error" {
		return false
	}
	// The standard library's own type of alerts is hidden, and prints as the one that is not.
	return slices.ContainsFunc(refusals(), func(a tls.AlertError) bool { return a.Error() == remote.Err.Error() })
}

// progress is how far a request over TLS was written.
type progress struct{ watched, headers, broken atomic.Bool }

func (p *progress) watch(ctx context.Context) context.Context {
	p.watched.Store(true)
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		WroteHeaders: func() { p.headers.Store(true) },
		WroteRequest: func(w httptrace.WroteRequestInfo) { p.broken.Store(w.Err != nil) },
	})
}

// cut says of a request that has failed that it was not written to its end. The server lacks a part of it then.
// When ctx has ended, net/http may still be writing, so nothing is known.
func (p *progress) cut(ctx context.Context) bool {
	return p.watched.Load() && ctx.Err() == nil && (p.broken.Load() || !p.headers.Load())
}

// unsentError is why a request was not written to its end.
type unsentError struct{ error }

func (e *unsentError) Unwrap() error { return e.error }

// whyCut finds out whether a request was cut off because the server refuses this client. A server that speaks TLS 1.3 says so while
// the client writes already, and then the failure to write hides the reason; a request without a body gets to read it.
func (c *Client) whyCut(ctx context.Context, endpoint string, err error) error {
	if isDial(err) || isHandshake(err) {
		return err
	}
	req, wrong := http.NewRequestWithContext(ctx, http.MethodGet, endpoint+"/livez", nil)
	if wrong != nil {
		return err
	}
	resp, refused := c.opts.HTTPClient.Do(req)
	if refused == nil {
		resp.Body.Close()
		return err
	}
	var was, is *url.Error
	if isHandshake(refused) && errors.As(err, &was) && errors.As(refused, &is) {
		return &url.Error{Op: was.Op, URL: was.URL, Err: is.Err}
	}
	return err
}
