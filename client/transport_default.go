package client

import (
	"crypto/tls"
	"net/http"
	"net/http/httptrace"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/dial"
	"github.com/scribe-ledger/scribe/internal/base/httppool"
)

const dialTimeout = 3 * time.Second

// usesPool is false only in the second run of this package's tests, which sends every request through
// net/http.
var usesPool = true

// A defaultTransport holds the connections of a client without Options.HTTPClient, for one TLS
// configuration. Small requests use the pool. All others use net/http, as do those through a web proxy
// or over HTTP/2.
type defaultTransport struct {
	*http.Transport
	pool   *httppool.Pool
	config *tls.Config // as given; may be nil
}

func newDefaultTransport(config *tls.Config) *defaultTransport {
	standard := &http.Transport{
		Proxy: http.ProxyFromEnvironment,
		// A dead host must not use up the attempt.
		DialContext: dial.Dialer{Timeout: dialTimeout}.DialContext,
		// The digest covers the bytes as stored.
		DisableCompression: true,
		// Calls share requests anyway, and a request costs both sides half as much again over HTTP/2.
		ForceAttemptHTTP2:   config != nil && slices.Contains(config.NextProtos, "h2"),
		MaxIdleConns:        256,
		MaxIdleConnsPerHost: 256,
		IdleConnTimeout:     90 * time.Second,
		TLSHandshakeTimeout: 10 * time.Second,
		TLSClientConfig:     config.Clone(), // The transport modifies it.
	}
	return &defaultTransport{Transport: standard, pool: httppool.New(standard), config: config}
}

// CloseIdleConnections is called by http.Client.
func (t *defaultTransport) CloseIdleConnections() {
	t.pool.CloseIdleConnections()
	t.Transport.CloseIdleConnections()
}

// currentDefault returns the transport for the next request, or nil if the client has Options.HTTPClient.
func (d *dispatcher) currentDefault() *defaultTransport {
	if renewing := d.renewal.transport; renewing != nil {
		return renewing.currentTransport(false)
	}
	t, _ := d.opts.HTTPClient.Transport.(*defaultTransport)
	return t
}

// poolFor returns the pool that sends req, the request of r, or nil if net/http must send it.
func (d *dispatcher) poolFor(req *http.Request, r *call) *httppool.Pool {
	isStreamed := r.unread || r.upload != nil
	// A caller's trace expects all the events of net/http. A probe has the client's own trace.
	isTraced := !r.probe && httptrace.ContextClientTrace(req.Context()) != nil
	if !usesPool || isStreamed || isTraced {
		return nil
	}
	if t := d.currentDefault(); t != nil && t.pool.CanSend(req) {
		return t.pool
	}
	return nil
}

// standardTransport returns the transport whose proxy and TLS settings apply to the next request. It is
// an *http.Transport, unless Options.HTTPClient has another kind.
func (d *dispatcher) standardTransport() http.RoundTripper {
	if t := d.currentDefault(); t != nil {
		return t.Transport
	}
	return d.opts.HTTPClient.Transport
}
