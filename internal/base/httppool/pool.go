package httppool

import (
	"bytes"
	"context"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"
	"unicode"

	"github.com/scribe-ledger/scribe/internal/base/socket"
)

const (
	// MaxBodyBytes is the size of the largest request body that a Pool sends.
	MaxBodyBytes = 32 << 10
	// maxHeadBytes is the same for the target and the header values together.
	maxHeadBytes = 16 << 10
)

// A Pool sends requests, and keeps their connections for later ones.
type Pool struct {
	settings *http.Transport

	mu    sync.Mutex
	hosts map[address]*host
}

// New returns a pool with the dialer, TLS configuration, handshake timeout and limits for idle
// connections of settings. All but the TLS configuration must be set, and compression must be off.
func New(settings *http.Transport) *Pool {
	return &Pool{settings: settings, hosts: make(map[address]*host)}
}

// CanSend reports whether Do treats req as the http.Transport would.
func (p *Pool) CanSend(req *http.Request) bool {
	needsPunycode := strings.ContainsFunc(req.URL.Host, func(c rune) bool { return c > unicode.MaxASCII })
	if !socket.CanPoll || !isSmall(req) || needsPunycode || p.mayNegotiate() || !isPlainHeader(req.Header) {
		return false
	}
	if p.settings.Proxy == nil {
		return true
	}
	proxy, err := p.settings.Proxy(req)
	return proxy == nil && err == nil
}

func isSmall(req *http.Request) bool {
	headBytes := len(req.URL.Path) + len(req.URL.RawQuery)
	for _, values := range req.Header {
		for _, value := range values {
			headBytes += len(value)
		}
	}
	isEmpty := req.Body == nil || req.Body == http.NoBody
	hasSmallBody := req.ContentLength > 0 && req.ContentLength <= MaxBodyBytes
	return headBytes <= maxHeadBytes && (isEmpty || hasSmallBody)
}

// mayNegotiate reports whether a handshake could select a protocol other than HTTP/1.1.
func (p *Pool) mayNegotiate() bool {
	if p.settings.ForceAttemptHTTP2 {
		return true
	}
	config := p.settings.TLSClientConfig
	return config != nil && slices.ContainsFunc(config.NextProtos, func(name string) bool { return name != "http/1.1" })
}

// isPlainHeader reports whether h has only ordinary names and values. Request.Write silently drops or
// alters an invalid field, whereas an http.Transport returns an error.
func isPlainHeader(h http.Header) bool {
	isUnusual := func(c rune) bool {
		isLetter := (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z')
		isDigit := c >= '0' && c <= '9'
		return !isLetter && !isDigit && c != '-'
	}
	isControl := func(c rune) bool { return c < ' ' || c == 0x7f }
	for name, values := range h {
		if name == "" || strings.ContainsFunc(name, isUnusual) {
			return false
		}
		for _, value := range values {
			if strings.ContainsFunc(value, isControl) {
				return false
			}
		}
	}
	return true
}

// An IncompleteError is the failure of a request that was not written completely. Do does not return
// one after the request's context has ended.
type IncompleteError struct {
	Err       error
	IsPartial bool // the server may have received the beginning of the request
}

func (e *IncompleteError) Error() string { return e.Err.Error() }
func (e *IncompleteError) Unwrap() error { return e.Err }

// Timeout is called by url.Error.Timeout.
func (e *IncompleteError) Timeout() bool { return os.IsTimeout(e.Err) }

var requestBuffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// Do is like the method of an http.Client that follows no redirects. CanSend must have accepted req.
// Of the hooks of an httptrace.ClientTrace, only GotConn is meaningful. The connection returns to the
// pool when the response's body has been read to its end.
func (p *Pool) Do(req *http.Request) (*http.Response, error) {
	message := requestBuffers.Get().(*bytes.Buffer)
	defer requestBuffers.Put(message)
	message.Reset()
	if err := req.Write(message); err != nil {
		return nil, describe(req, &IncompleteError{Err: err})
	}
	ctx, h := req.Context(), p.hostOf(req.URL)
	for ctx.Err() == nil {
		c, err := h.takeConn(ctx)
		if err != nil && ctx.Err() != nil {
			break
		}
		if err != nil {
			return nil, describe(req, &IncompleteError{Err: err})
		}
		resp, err := c.exchange(req, message.Bytes())
		if err == nil {
			return resp, nil
		}
		if ctx.Err() == nil && !c.canRepeat(req, err) {
			return nil, describe(req, err)
		}
	}
	return nil, describe(req, context.Cause(ctx))
}

// describe returns the error that an http.Client would return for a request that failed with err.
func describe(req *http.Request, err error) error {
	op := req.Method[:1] + strings.ToLower(req.Method[1:])
	return &url.Error{Op: op, URL: req.URL.Redacted(), Err: err}
}

func (p *Pool) hostOf(u *url.URL) *host {
	at := address{scheme: u.Scheme, host: u.Host}
	p.mu.Lock()
	defer p.mu.Unlock()
	h := p.hosts[at]
	if h == nil {
		h = &host{settings: p.settings, address: at, dials: make(map[*dial]struct{})}
		p.hosts[at] = h
	}
	return h
}

// CloseIdleConnections closes the connections that no request is using, and aborts the dials for which
// no request is waiting. Until the next request, it also closes each connection that becomes idle.
func (p *Pool) CloseIdleConnections() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, h := range p.hosts {
		h.closeIdle()
	}
}
