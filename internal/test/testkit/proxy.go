package testkit

import (
	"cmp"
	"io"
	"net/http"
	"net/http/httputil"
	"net/url"
)

// NewProxy returns a reverse proxy to target that uses a ProxyTransport.
func NewProxy(target *url.URL) *httputil.ReverseProxy {
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.Transport = ProxyTransport{}
	return proxy
}

// A ProxyTransport keeps an httputil.ReverseProxy from cutting responses off on a busy machine.
//
// After http.Transport has sent a body of known length, it reads once more to check for excess
// bytes. If the response arrives first, the proxy's server has closed that body. The read then
// fails, and the transport closes the connection in the middle of the response.
type ProxyTransport struct {
	Next http.RoundTripper // nil means http.DefaultTransport
}

// RoundTrip sends r with a body that ends at its declared length.
func (t ProxyTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.ContentLength > 0 {
		r = r.Clone(r.Context())
		r.Body = struct {
			io.Reader
			io.Closer
		}{io.LimitReader(r.Body, r.ContentLength), r.Body}
	}
	return cmp.Or(t.Next, http.DefaultTransport).RoundTrip(r)
}
