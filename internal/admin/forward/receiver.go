package forward

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/backoff"
	"github.com/scribe-ledger/scribe/internal/base/dial"
	"github.com/scribe-ledger/scribe/internal/base/release"
)

const (
	// DefaultTimeout is the default of ReceiverOptions.Timeout.
	DefaultTimeout = time.Minute
	// A request may take a second longer than its timeout for each slowestRate bytes.
	slowestRate    = 100 << 10
	connectTimeout = 10 * time.Second
	// maxResponseBytes is how much of a response is read, so that its connection can be reused.
	maxResponseBytes = 64 << 10
)

// ReceiverOptions describes the endpoint that gets the lines.
type ReceiverOptions struct {
	URL     string
	TLS     *tls.Config   // nil trusts the system's CAs
	Timeout time.Duration // of a small request; 0 means DefaultTimeout
	// Header, if not nil, returns further headers for each request. With reread, it bypasses any cache.
	Header func(reread bool) http.Header
}

// A Receiver is the endpoint that gets the lines. It has an HTTP client of its own, so that it never
// gets the access key or the client certificate for the ledger.
type Receiver struct {
	url     string
	timeout time.Duration
	header  func(reread bool) http.Header
	client  *http.Client

	wasRejected bool // the last request has got a rejection, perhaps for an outdated token
}

// NewReceiver checks the options, and sends nothing.
func NewReceiver(o ReceiverOptions) (*Receiver, error) {
	parsed, err := url.Parse(o.URL)
	isHTTP := err == nil && (parsed.Scheme == "http" || parsed.Scheme == "https")
	if !isHTTP || parsed.Hostname() == "" {
		// The URL is not quoted, because it can hold a token.
		return nil, errors.New("expected an http:// or https:// URL with a host, such as http://127.0.0.1:4195/scribe")
	}
	if _, err := strconv.ParseUint(cmp.Or(parsed.Port(), "80"), 10, 16); err != nil {
		return nil, errors.New("the port exceeds 65535")
	}
	if o.TLS != nil && parsed.Scheme == "http" {
		return nil, errors.New("an http:// URL is not encrypted, so its CA file would have no effect; use https://")
	}

	transport := &http.Transport{
		Proxy:              http.ProxyFromEnvironment,
		DialContext:        dial.Dialer{Timeout: connectTimeout}.DialContext,
		TLSClientConfig:    o.TLS,
		IdleConnTimeout:    30 * time.Second,
		DisableCompression: true,
	}
	// A followed redirect would become a GET, whose 200 would pass for the acceptance of the lines.
	keepRedirect := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }

	return &Receiver{
		url:     o.URL,
		timeout: cmp.Or(o.Timeout, DefaultTimeout),
		header:  o.Header,
		client:  &http.Client{Transport: transport, CheckRedirect: keepRedirect},
	}, nil
}

// A statusError is a response other than 2xx.
type statusError struct {
	status     int
	retryAfter time.Duration
}

func (e *statusError) Error() string {
	return strings.TrimSpace(fmt.Sprintf("the receiver has responded with %d %s", e.status, http.StatusText(e.status)))
}

// isPermanent reports whether the same request is unlikely to succeed until a person acts.
func (e *statusError) isPermanent() bool {
	switch e.status {
	case http.StatusRequestTimeout, http.StatusTooEarly, http.StatusTooManyRequests:
		return false
	}
	return e.status < http.StatusInternalServerError
}

// isAboutContent reports whether a receiver has responded that a line or the size of a request is at
// fault. Any other failure would be the same with other lines.
func isAboutContent(err error) bool {
	response, isResponse := errors.AsType[*statusError](err)
	statuses := []int{http.StatusBadRequest, http.StatusRequestEntityTooLarge, http.StatusUnprocessableEntity}
	return isResponse && slices.Contains(statuses, response.status)
}

// post sends one request, and returns nil if the receiver has accepted all of its lines.
func (r *Receiver) post(ctx context.Context, batch []line) error {
	size := sizeOf(batch)
	timeout := r.timeout + time.Duration(size/slowestRate)*time.Second
	ctx, cancel := dial.WithTimeoutCause(ctx, timeout,
		fmt.Errorf("the receiver has not responded within %v; raise --to-timeout if it needs longer", timeout))
	defer cancel()

	openBody := newBodyOpener(batch)
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, r.url, openBody())
	if err != nil {
		return withoutURL(err)
	}
	request.ContentLength = int64(size)
	request.GetBody = func() (io.ReadCloser, error) { return openBody(), nil }
	request.Header.Set("Content-Type", "application/x-ndjson")
	request.Header.Set("User-Agent", "scribe/"+strings.TrimPrefix(release.Version(), "v"))
	if r.header != nil {
		for name, values := range r.header(r.wasRejected) {
			request.Header[name] = values
		}
	}

	response, err := r.client.Do(request)
	if err != nil {
		return dial.WithProxy(withoutURL(err), r.client.Transport, request)
	}
	defer response.Body.Close()
	_, _ = io.Copy(io.Discard, io.LimitReader(response.Body, maxResponseBytes)) // The status alone decides.

	r.wasRejected = response.StatusCode/100 != 2
	if r.wasRejected {
		return &statusError{status: response.StatusCode, retryAfter: backoff.RetryAfter(response.Header, time.Now())}
	}
	return nil
}

// newBodyOpener returns a function that opens the text of a batch, which it does not copy.
func newBodyOpener(batch []line) func() io.ReadCloser {
	// The transport may still read a body after an early response, when batch holds other lines.
	var chunks net.Buffers
	for _, l := range batch {
		chunks = append(chunks, l.chunks...)
	}

	return func() io.ReadCloser { return io.NopCloser(new(slices.Clone(chunks))) }
}

// withoutURL removes the URL, which can hold a token, from an error of package http.
func withoutURL(err error) error {
	if inner, hasURL := errors.AsType[*url.Error](err); hasURL {
		return inner.Err
	}
	return err
}
