package client

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"

	"github.com/scribe-ledger/scribe/internal/base/dial"
	"github.com/scribe-ledger/scribe/internal/base/httppool"
)

// attempt sends a call to one endpoint. It gives up early if that endpoint hangs and one of the
// spare endpoints responds.
func (d *dispatcher) attempt(ctx context.Context, endpoint string, spare []string, r *call) (*response, error) {
	if r.unread {
		return d.attemptUnread(ctx, endpoint, spare, r)
	}
	callCtx := ctx
	ctx, cancel := dial.WithTimeoutAndCancelCause(callCtx, d.opts.AttemptTimeout, d.errAttemptTimeout)
	defer cancel(nil)

	// A body that can be read only once cannot be resent.
	if len(spare) > 0 && (r.upload == nil || r.upload.section != nil) {
		defer d.guardAttempt(callCtx, endpoint, spare, r, cancel)()
	}

	resp, err := d.sendRequest(ctx, endpoint, r)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	a, err := d.readResponse(endpoint, r, resp)
	if err == nil && r.check != nil {
		err = r.check(a)
	}
	return a, withCause(ctx, endpoint, err)
}

// sendRequest sends a request and returns once the response headers have arrived.
func (d *dispatcher) sendRequest(ctx context.Context, endpoint string, r *call) (*http.Response, error) {
	var body io.Reader
	if r.body != nil {
		body = bytes.NewReader(r.body)
	}
	req, err := http.NewRequestWithContext(ctx, r.method, endpoint+r.target+r.params, body)
	if err != nil {
		return nil, fmt.Errorf("client: %w", err)
	}
	if r.upload != nil {
		r.upload.attachTo(req)
	}

	// Options.Header can replace the user agent, but not the headers of the call, which follow it.
	req.Header.Set("User-Agent", userAgent())
	for name, values := range d.opts.Header {
		req.Header[name] = values
	}
	accessKey := cmp.Or(r.accessKey, d.accessKey())
	if accessKey != "" && !r.probe {
		req.Header.Set("Authorization", "Bearer "+accessKey)
	}
	if d.needsSignature != nil && d.needsSignature() {
		// This client would reject a proof with an unsigned checkpoint.
		req.Header.Set("X-Scribe-Signature", "required")
	} else if d.acceptsUnsigned.Load() {
		req.Header.Set("X-Scribe-Signature", "optional")
	}
	for name, v := range r.header {
		req.Header.Set(name, v)
	}
	if r.countsRejections {
		// The ledger cancels an attempt whose count is out of date, so that a delayed attempt is
		// not applied after the write's rejection.
		req.Header.Set(rejectionsHeader, strconv.FormatUint(r.rejections, 10))
	}
	if r.position != "" {
		req.Header.Set("X-Scribe-If-Position", r.position)
	}
	if r.key != "" {
		req.Header.Set("Idempotency-Key", r.key)
	}
	if r.isWrite() {
		r.sent = sentRequest{isLate: d.setResendHeaders(req.Header, r)}
	}

	resp, err := d.exchange(req, endpoint, r)
	if err != nil {
		err = withCause(ctx, endpoint, fmt.Errorf("client: %w", err))
		return nil, dial.WithProxy(err, d.standardTransport(), req)
	}

	if !r.probe { // A probe has no access key, so its status shows nothing about the key.
		d.renewal.recordStatus(accessKey, resp.StatusCode)
	}

	// The caller must not use a result from a cluster that a failover has replaced. A probe only
	// asks for an endpoint's health, so any cluster may respond to it.
	if err := d.observeResponse(endpoint, resp); err != nil && !r.probe {
		resp.Body.Close()
		return nil, err
	}

	r.trail.observe(resp.Header.Get("X-Scribe-List"))

	ignored, hint := resp.Header.Get("X-Scribe-Ignored"), resp.Header.Get("X-Scribe-Hint")
	if ignored != "" || hint != "" {
		d.notifier.notify(func() {
			d.opts.reportIgnored(ignored)
			d.opts.reportHint(hint)
		})
	}
	return resp, nil
}

// exchange sends req, the request of r, on the transport that suits it. If the request was seen not to be
// written completely, the error is an *unsentError.
func (d *dispatcher) exchange(req *http.Request, endpoint string, r *call) (*http.Response, error) {
	if pool := d.poolFor(req, r); pool != nil {
		return d.sendPooled(pool, req, endpoint)
	}
	if !r.isWrite() && req.URL.Scheme != "https" {
		// Only a write or a failed handshake needs the trace.
		return d.opts.HTTPClient.Do(req)
	}

	if r.key != "" {
		disableAutoRetry(req)
	}
	resp, wasRepeated, err := d.sendTraced(req, endpoint)
	if r.isWrite() {
		r.sent.wasRepeated = wasRepeated
	}
	return resp, err
}

// sendPooled is exchange for the pool, which never sends a write twice.
func (d *dispatcher) sendPooled(pool *httppool.Pool, req *http.Request, endpoint string) (*http.Response, error) {
	resp, err := pool.Do(req)
	if err == nil {
		return resp, nil
	}

	if incomplete, ok := errors.AsType[*httppool.IncompleteError](err); ok {
		err = d.diagnoseWriteError(req.Context(), endpoint, err)
		return nil, &unsentError{error: err, isPartial: incomplete.IsPartial}
	}
	if isHandshakeAlert(err) {
		return nil, &unsentError{error: err}
	}
	return nil, err
}

// reportHint passes a hint, if there is one, to Options.Hint.
func (o *Options) reportHint(hint string) {
	if hint != "" && o.Hint != nil {
		o.Hint(hint)
	}
}

// reportIgnored passes the parameters that a server has ignored, if any, to Options.Ignored.
func (o *Options) reportIgnored(list string) {
	if list != "" && o.Ignored != nil {
		o.Ignored(list)
	}
}

// readResponse reads the whole response and converts an error status to an *Error. It rejects a
// success that is not a ledger's response.
func (d *dispatcher) readResponse(endpoint string, r *call, resp *http.Response) (_ *response, err error) {
	limit := r.limit
	if limit == 0 || limit > d.opts.MaxResponseBytes {
		limit = d.opts.MaxResponseBytes
	}
	a := &response{endpoint: cmp.Or(d.opts.Name, endpoint), status: resp.StatusCode, header: resp.Header}
	if a.body, err = readBody(resp, limit); err == ErrTooLarge {
		return nil, d.tooLarge(a.endpoint, limit)
	} else if err != nil {
		return nil, fmt.Errorf("client: reading the response from %s: %w", a.endpoint, err)
	}
	if (a.status < 200 || a.status > 299) && a.status != r.status {
		a.body = d.withoutKey(a.body, resp.Request)
		return nil, r.rejectStrayStatement(d.withProxy(problemOf(a), resp.Request))
	}
	if err := r.checkForm(a); err != nil {
		return nil, dial.WithProxy(err, d.standardTransport(), resp.Request)
	}
	return a, nil
}

// disableAutoRetry prevents net/http from retrying req. By default, net/http retries a request with
// an Idempotency-Key and a replayable body. Such a retry would not state its age, and would stay at an
// endpoint that has just failed.
func disableAutoRetry(req *http.Request) {
	req.GetBody = nil
	if req.Body == nil || req.Body == http.NoBody {
		req.Body = io.NopCloser(bytes.NewReader(nil)) // empty, but not replayable for net/http
	}
}

// readBody reads the response body, and fails if it is longer than limit.
func readBody(resp *http.Response, limit int64) ([]byte, error) {
	if resp.ContentLength > limit {
		return nil, ErrTooLarge
	}
	var buf bytes.Buffer
	const maxPrealloc = 1 << 20 // preallocation limit; Content-Length is not trusted
	if resp.ContentLength > 0 {
		buf.Grow(int(min(resp.ContentLength, maxPrealloc)) + bytes.MinRead)
	}
	n, err := buf.ReadFrom(io.LimitReader(resp.Body, limit+1))
	if err != nil {
		return nil, err
	}
	if n > limit {
		return nil, ErrTooLarge
	}
	return buf.Bytes(), nil
}

// withProxy adds the web proxy of req, if any, to an error response that did not come from the ledger.
func (d *dispatcher) withProxy(e *Error, req *http.Request) *Error {
	if e.Code != "" {
		return e
	}
	if proxy := dial.DescribeProxy(d.standardTransport(), req); proxy != "" {
		e.Detail = strings.TrimSpace(cmp.Or(e.Detail, e.Title) + " (" + proxy + ")")
	}
	return e
}
