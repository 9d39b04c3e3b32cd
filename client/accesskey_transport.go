package client

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
)

// ErrKeyInClear indicates that an access key would be sent unencrypted to another machine.
var ErrKeyInClear = errors.New("client: refusing to send an access key over plain HTTP to another machine")

// useKey validates Options.Key and ensures that it is sent only to the endpoints.
func (d *dispatcher) useKey() error {
	if d.opts.Key == "" {
		return nil
	}
	var ok bool
	if d.opts.Key, ok = cleanKey(d.opts.Key); !ok {
		return errors.New("client: invalid access key in Options.Key: expected a single word that starts with " + keyPrefix)
	}
	for _, e := range d.endpoints {
		if !d.opts.KeyInClear && isPlain(e) {
			return fmt.Errorf("%w: %s does not start with https://", ErrKeyInClear, e)
		}
	}
	// net/http would forward the header to subdomains, and from https to http.
	noRedirects := *d.opts.HTTPClient
	noRedirects.CheckRedirect = rejectRedirect
	d.opts.HTTPClient = &noRedirects
	return nil
}

// rejectRedirect keeps the HTTP client from following redirects. The API never redirects, and
// following a redirect would send a write to an arbitrary host.
func rejectRedirect(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }

// isPlain reports whether traffic to endpoint leaves the machine unencrypted.
func isPlain(endpoint string) bool {
	u, err := url.Parse(endpoint)
	if err != nil || u.Scheme == "https" {
		return err != nil
	}
	host := u.Hostname()
	return !strings.EqualFold(host, "localhost") && !net.ParseIP(host).IsLoopback()
}

// accessKey returns the access key for the next request, or "".
func (d *dispatcher) accessKey() string { return cmp.Or(d.renewal.currentKey(false), d.opts.Key) }

// withoutKey removes the access key from the body of the response to req, which may be nil. A
// proxy's error page may echo the request.
func (d *dispatcher) withoutKey(body []byte, req *http.Request) []byte {
	if d.opts.Key == "" {
		return body
	}
	key := d.accessKey()
	if req != nil { // the key may have been renewed since
		key = cmp.Or(strings.TrimPrefix(req.Header.Get("Authorization"), "Bearer "), key)
	}
	return bytes.ReplaceAll(body, []byte(key), []byte("[key]"))
}
