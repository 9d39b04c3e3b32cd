package dial

import (
	"fmt"
	"net/http"
)

// DescribeProxy names the web proxy through which transport sends req, without its credentials, and
// says how to bypass it. It returns "" if there is none, or if transport does not tell.
func DescribeProxy(transport http.RoundTripper, req *http.Request) string {
	t, ok := transport.(*http.Transport)
	if !ok || t.Proxy == nil || req == nil {
		return ""
	}
	proxy, err := t.Proxy(req)
	if err != nil || proxy == nil {
		return ""
	}
	return fmt.Sprintf("through the web proxy %s://%s; to connect directly, add %s to NO_PROXY", proxy.Scheme, proxy.Host, req.URL.Hostname())
}

// A ProxyError is the failure of a request that went through a web proxy.
type ProxyError struct {
	Err   error
	Proxy string // from DescribeProxy
}

func (e *ProxyError) Error() string { return e.Err.Error() + " (" + e.Proxy + ")" }
func (e *ProxyError) Unwrap() error { return e.Err }

// WithProxy returns err as a ProxyError if transport sends req through a web proxy. err may be nil.
func WithProxy(err error, transport http.RoundTripper, req *http.Request) error {
	if err == nil {
		return nil
	}
	if proxy := DescribeProxy(transport, req); proxy != "" {
		return &ProxyError{err, proxy}
	}
	return err
}

// A ProxyNamer is a transport whose errors name their web proxy.
type ProxyNamer struct{ *http.Transport }

// RoundTrip implements http.RoundTripper.
func (t ProxyNamer) RoundTrip(req *http.Request) (*http.Response, error) {
	resp, err := t.Transport.RoundTrip(req)
	return resp, WithProxy(err, t.Transport, req)
}
