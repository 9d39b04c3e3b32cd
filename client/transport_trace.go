package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"net/http/httptrace"
	"slices"
	"sync"
)

// The error of an HTTP client does not show whether a request has left: a client that retries by itself
// can send it, lose the response, and then return the refused connection of its next try. Only trace hooks
// show that, and a client need not call them. A request is therefore unsent only if that was seen.

// An unsentError is the error of a request that was seen not to be written completely.
type unsentError struct {
	error
	isPartial bool // the server may have received the beginning
}

func (e *unsentError) Unwrap() error { return e.error }

// A requestTrace records what the trace hooks report about one request. The hooks can be called from
// any goroutine, also after the request has returned.
type requestTrace struct {
	mu sync.Mutex
	requestProgress
}

// A requestProgress is how far a request has come, over all tries of the HTTP client.
type requestProgress struct {
	hasBegun    bool      // the HTTP client has looked for a connection, so it calls the hooks
	hasHeaders  bool      // it has written the headers
	isBroken    bool      // a write has failed
	isComplete  bool      // a write has succeeded
	wasRepeated bool      // it has tried again after it had written the headers
	failures    []error   // of name lookups, dials and handshakes
	newConn     *tls.Conn // nil unless the request is its first
}

// attachTo returns a context whose requests t records.
func (t *requestTrace) attachTo(ctx context.Context) context.Context {
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GetConn:          t.recordTry,
		DNSDone:          func(done httptrace.DNSDoneInfo) { t.recordFailure(done.Err) },
		ConnectDone:      func(_, _ string, err error) { t.recordFailure(err) },
		TLSHandshakeDone: func(_ tls.ConnectionState, err error) { t.recordFailure(err) },
		GotConn:          t.recordConn,
		WroteHeaders:     t.recordHeaders,
		WroteRequest:     t.recordWrite,
	})
}

func (t *requestTrace) recordTry(string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.hasBegun = true
	t.wasRepeated = t.wasRepeated || t.hasHeaders
}

func (t *requestTrace) recordFailure(err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if err != nil {
		t.failures = append(t.failures, err)
	}
}

func (t *requestTrace) recordConn(got httptrace.GotConnInfo) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if conn, ok := got.Conn.(*tls.Conn); ok && !got.Reused {
		t.newConn = conn
	}
}

func (t *requestTrace) recordHeaders() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.wasRepeated = t.wasRepeated || t.hasHeaders
	t.hasHeaders = true
}

func (t *requestTrace) recordWrite(wrote httptrace.WroteRequestInfo) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.isBroken = t.isBroken || wrote.Err != nil
	t.isComplete = t.isComplete || wrote.Err == nil
}

func (t *requestTrace) progress() requestProgress {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.requestProgress
}

// sendTraced sends req with the HTTP client. If the request was seen not to be written completely, the
// error is an *unsentError. A caller takes that as evidence that a write was not applied, so any doubt
// leaves the error as it is (docs/reference/retries.md#evidence-that-a-write-was-not-applied).
func (d *dispatcher) sendTraced(req *http.Request, endpoint string) (_ *http.Response, wasRepeated bool, _ error) {
	ctx := req.Context()
	var trace requestTrace
	resp, err := d.opts.HTTPClient.Do(req.WithContext(trace.attachTo(ctx)))
	progress := trace.progress()
	if err == nil {
		return resp, progress.wasRepeated, nil
	}

	_, isPlain := cmp.Or(d.standardTransport(), http.DefaultTransport).(*http.Transport)
	if !isPlain && !progress.hasBegun && !progress.hasHeaders {
		// The hooks have missed the request, so their silence shows nothing.
		return nil, progress.wasRepeated, err
	}

	isPartial := progress.hasHeaders && progress.isBroken && !progress.isComplete
	hasStopped := ctx.Err() == nil // Otherwise net/http may still be writing.
	if hasStopped && (isPartial || !progress.hasHeaders) {
		// The write error may hide a rejected TLS handshake, which is the cause to report.
		err = d.diagnoseWriteError(ctx, endpoint, err)
	}

	// A wrapper can return for a reason of its own while a try is in flight, or make later tries without
	// the hooks. Its error must therefore be the failure that the hooks have seen.
	hasEndedEarly := (isPlain && hasStopped) || progress.explains(err)
	switch {
	case isHandshakeAlert(err):
		// With TLS 1.3, the alert arrives after the request was written, but the server has read none of it.
		err = &unsentError{error: err}
	case isPartial && hasStopped:
		// The server lacks the end of the request, and nothing is left to send it.
		err = &unsentError{error: err, isPartial: true}
	case !progress.hasHeaders && hasEndedEarly:
		// No try has written its headers, and none is still running.
		err = &unsentError{error: err}
	}
	return nil, progress.wasRepeated, err
}

// explains reports whether err is a failure to connect of a try that the hooks have seen.
func (p requestProgress) explains(err error) bool {
	wasSeen := slices.ContainsFunc(p.failures, func(failure error) bool { return errors.Is(err, failure) })

	// A custom dialer calls no hook of its own, and http.Client replaces some errors of a handshake.
	isFromCustomDialer := len(p.failures) == 0 && isDial(err)
	return wasSeen || isFromCustomDialer || isTLSRejection(err)
}

// isDial reports whether err is a failure to connect.
func isDial(err error) bool {
	var dial *net.OpError
	return errors.As(err, &dial) && dial.Op == "dial"
}
