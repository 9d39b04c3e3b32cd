package client

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"

	"github.com/scribe-ledger/scribe/internal/base/reload"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/certs"
)

// A CredentialSource supplies credentials that can change. Either function may be nil. The client
// calls them for every request, possibly concurrently, so they must be fast. After a server has
// rejected a credential, the client passes true for rejected, to ask for a result that is not
// cached.
type CredentialSource struct {
	// Key returns the current value for Options.Key. If a server rejects an access key and Key then
	// returns another one, the call is retried.
	Key func(rejected bool) string
	// TLS returns the current value for Options.TLS. It returns the same pointer until the settings
	// change. After a change, requests use new connections.
	TLS func(rejected bool) *tls.Config
}

// CredentialFiles names the files that hold a client's credentials. Each is optional.
type CredentialFiles struct {
	AccessKey     string // an access key, as for ReadKey
	CA            string // the PEM certificates of the trusted CAs; the default is the system's CAs
	Cert, CertKey string // a PEM client certificate and its private key
	// Invalid, if set, is called once for each change that leaves the files unusable.
	Invalid func(error)
}

// Open reads the files and returns a source for Options.Credentials, which clients can share. While
// it is in use, the source rereads the files every second and after a rejection. It keeps the
// previous credentials while a file is missing, incomplete or does not match the others. It needs
// no closing.
func (f CredentialFiles) Open() (source CredentialSource, err error) {
	if (f.Cert == "") != (f.CertKey == "") {
		return source, errors.New("client: CredentialFiles.Cert and CertKey must be set together")
	}
	if f.AccessKey != "" {
		source.Key, err = f.openKey()
	}
	if err == nil && (f.CA != "" || f.Cert != "") {
		source.TLS, err = f.openTLS()
	}
	if err != nil {
		return CredentialSource{}, fmt.Errorf("client: %w", err)
	}
	return source, nil
}

func (f CredentialFiles) openKey() (func(bool) string, error) {
	first, err := ReadKey(f.AccessKey)
	if err != nil {
		return nil, err
	}
	if reload.IsStream(f.AccessKey) {
		return func(bool) string { return first }, nil
	}
	key, err := reload.NewValue(first, func() (string, error) { return ReadKey(f.AccessKey) }, func(key string) (string, error) {
		if _, err := access.HashSecret(key); err != nil { // for example, half-written
			return "", fmt.Errorf("%s: %w", f.AccessKey, err)
		}
		return key, nil
	}, f.reportChange)
	return key.Get, err
}

func (f CredentialFiles) openTLS() (func(bool) *tls.Config, error) {
	first, err := certs.ReadBundle(certs.Files{CA: f.CA, Cert: f.Cert, Key: f.CertKey})
	if err != nil {
		return nil, err
	}
	config, err := reload.NewValue(first, first.Reread, certs.Bundle.Config, f.reportChange)
	return config.Get, err
}

func (f CredentialFiles) reportChange(err error) {
	if err != nil && f.Invalid != nil {
		f.Invalid(err)
	}
}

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
