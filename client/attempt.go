package client

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
)

// attempt sends a call to one endpoint. It gives up early if that hangs and a spare one does not.
func (c *Client) attempt(ctx context.Context, endpoint string, spare []string, r *call) (*answer, error) {
	if r.unread {
		return c.attemptUnread(ctx, endpoint, spare, r)
	}
	if len(spare) > 0 && (r.upload == nil || r.upload.section != nil) { // what is read once cannot go elsewhere
		var leave context.CancelCauseFunc
		ctx, leave = context.WithCancelCause(ctx)
		defer leave(nil)
		defer c.guard(ctx, endpoint, spare, r, leave)()
	}
	ctx, cancel := context.WithTimeoutCause(ctx, c.opts.AttemptTimeout, timeoutError("no complete answer within "+c.opts.AttemptTimeout.String()))
	defer cancel()
	resp, err := c.send(ctx, endpoint, r)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	a, err := c.receive(endpoint, r, resp)
	if err == nil && r.check != nil {
		err = r.check(a)
	}
	return a, withCause(ctx, endpoint, err)
}

// send sends a request, and returns once the headers of its answer are there.
func (c *Client) send(ctx context.Context, endpoint string, r *call) (*http.Response, error) {
	var body io.Reader
	if r.body != nil {
		body = bytes.NewReader(r.body)
	}
	req, err := http.NewRequestWithContext(ctx, r.method, endpoint+r.target, body)
	if err != nil {
		return nil, fmt.Errorf("client: %w", err)
	}
	if r.upload != nil {
		r.upload.attach(req)
	}
	for name, values := range c.opts.Header {
		req.Header[name] = values
	}
	if c.opts.Key != "" && !r.probe {
		req.Header.Set("Authorization", "Bearer "+c.opts.Key)
	}
	for name, v := range r.header {
		req.Header.Set(name, v)
	}
	if r.key != "" {
		req.Header.Set("Idempotency-Key", r.key)
		sendOnce(req)
	}
	var sent progress
	if strings.HasPrefix(endpoint, "https://") {
		req = req.WithContext(sent.watch(req.Context()))
	}
	resp, err := c.opts.HTTPClient.Do(req)
	if err != nil && sent.cut(ctx) {
		err = c.whyCut(ctx, endpoint, err)
		if r.target != streamPath || !sent.headers.Load() { // a node applies the lines of a stream as they arrive
			err = &unsentError{err}
		}
	}
	if err != nil {
		return nil, withCause(ctx, endpoint, fmt.Errorf("client: %w", err))
	}
	if err := c.hear(endpoint, resp); err != nil && !r.probe {
		resp.Body.Close()
		return nil, err
	}
	if names := resp.Header.Get("X-Scribe-Ignored"); names != "" && c.opts.Ignored != nil {
		c.opts.Ignored(names)
	}
	return resp, nil
}

// receive reads an answer to its end.
func (c *Client) receive(endpoint string, r *call, resp *http.Response) (_ *answer, err error) {
	limit := r.limit
	if limit == 0 || limit > c.opts.MaxResponseBytes {
		limit = c.opts.MaxResponseBytes
	}
	a := &answer{endpoint: cmp.Or(c.opts.Name, endpoint), status: resp.StatusCode, header: resp.Header}
	if a.body, err = readBody(resp, limit); err == errTooLarge {
		return nil, c.tooLarge(a.endpoint, limit)
	} else if err != nil {
		return nil, fmt.Errorf("client: reading the answer of %s: %w", a.endpoint, err)
	}
	if (a.status < 200 || a.status > 299) && a.status != r.status {
		a.body = c.withoutKey(a.body)
		return nil, problemOf(a)
	}
	return a, nil
}

// sendOnce keeps net/http from repeating a request by itself, which it does where there is an Idempotency-Key and the body
// can be had again: the second attempt may fail to connect, and its error would say that nothing was sent.
func sendOnce(req *http.Request) {
	req.GetBody = nil
	if req.Body == nil || req.Body == http.NoBody {
		req.Body = io.NopCloser(bytes.NewReader(nil)) // empty, but net/http cannot know that it may be read again
	}
}

// readBody reads at most limit bytes. A declared length is trusted only as far as that.
func readBody(resp *http.Response, limit int64) ([]byte, error) {
	if resp.ContentLength > limit {
		return nil, errTooLarge
	}
	var buf bytes.Buffer
	const most = 1 << 20 // before any byte has come
	if resp.ContentLength > 0 {
		buf.Grow(int(min(resp.ContentLength, most)) + bytes.MinRead)
	}
	n, err := buf.ReadFrom(io.LimitReader(resp.Body, limit+1))
	if err != nil {
		return nil, err
	}
	if n > limit {
		return nil, errTooLarge
	}
	return buf.Bytes(), nil
}
