package client

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"
)

// call is one request of the contract, whichever endpoint it goes to.
type call struct {
	method string
	target string // path and query, percent-encoded
	header map[string]string
	body   []byte
	key    string // idempotency key; empty for reads
	change bool   // it changes something without an idempotency key, and can be repeated
	limit  int64  // of the answer's body; 0 is MaxResponseBytes
	status int    // that is an answer beside 2xx; 0 for none
	unread bool   // the body of a 2xx is left to the caller
	// check looks into an answer of 2xx. Its error is that of the attempt. nil takes every such answer.
	check func(*answer) error

	upload *upload // in place of body; nil for none
}

// answer is a response whose body was read to its end.
type answer struct {
	endpoint string
	status   int
	header   http.Header
	body     []byte
	unread   io.ReadCloser // in place of body, for a call that asks for it
}

// do sends a call until an endpoint gives a final answer, which is a 2xx or an *Error, or the rounds are used up.
func (c *Client) do(ctx context.Context, r *call) (*answer, error) {
	start := c.preferred.Load()
	n := uint32(len(c.endpoints))
	maybe := false         // an attempt may have been applied
	strangers := uint32(0) // endpoints of this round with which no TLS connection comes about
	rounds := uint32(c.opts.Rounds)
	var limited time.Duration // waits that a rate limit has asked for
	var err, said error
	for attempt := uint32(0); attempt < rounds*n; attempt++ {
		at := (start + attempt) % n
		if attempt > 0 && attempt%n == 0 {
			if strangers == n {
				break // waiting mends no certificate
			}
			strangers = 0
			wait := c.backoff(int(attempt/n), err)
			if asked := rateLimit(err); asked > 0 {
				if !c.hasTime(ctx, limited, asked) {
					break
				}
				wait = max(wait, asked)
				limited += asked
				rounds++
			}
			if waitErr := c.opts.Sleep(ctx, wait); waitErr != nil {
				err = fmt.Errorf("client: %w, after %w", waitErr, err)
				break
			}
		}
		var a *answer
		a, err = c.attempt(ctx, c.endpoints[at], r)
		if err == nil {
			c.preferred.Store(at)
			return a, nil
		}
		again, applied := c.judge(ctx, err)
		repeatable, readErr := r.upload.detach()
		if readErr != nil {
			err, applied = readErr, false
		}
		maybe = maybe || applied
		if again && !repeatable {
			c.preferred.Store((at + 1) % n) // for the caller's own retry
			break
		}
		if !again {
			c.preferred.Store(at) // it did answer, or the caller gave up
			break
		}
		if isHandshake(err) {
			strangers++
		}
		switch {
		case errors.As(err, new(*Error)):
			said = err
		case isDial(err) && said != nil:
			err = said // a node that answers knows more than one that is not there
		}
	}
	if maybe && (r.key != "" || r.change) {
		return nil, &OutcomeUnknownError{IdempotencyKey: r.key, Err: err}
	}
	return nil, err
}

// judge says of a failed attempt whether another one can help, and whether a write may have been applied by it.
func (c *Client) judge(ctx context.Context, err error) (again, maybe bool) {
	var e *Error
	if errors.As(err, &e) {
		switch e.Status {
		case http.StatusTooManyRequests, http.StatusServiceUnavailable:
			return true, !e.notApplied()
		case http.StatusBadGateway, http.StatusGatewayTimeout: // a cold read, or the word of a proxy
			return true, !e.notApplied()
		}
		return false, e.Status >= 500 && !e.notApplied()
	}
	if isDial(err) || isHandshake(err) || errors.As(err, new(*unsentError)) {
		return ctx.Err() == nil, false // nothing was sent, or nothing of it was read
	}
	return ctx.Err() == nil && !errors.Is(err, errTooLarge), true
}

// rateLimit is how long a server that limits this client asks it to wait; 0 where it does not say.
func rateLimit(err error) time.Duration {
	var e *Error
	if errors.As(err, &e) && e.Status == http.StatusTooManyRequests {
		return e.retryAfter
	}
	return 0
}

// hasTime says whether a call can wait for a rate limit, after such waits before.
func (c *Client) hasTime(ctx context.Context, before, more time.Duration) bool {
	if end, ok := ctx.Deadline(); ok {
		return more < time.Until(end)
	}
	return before+more <= c.opts.AttemptTimeout
}

// isDial says that there was no connection to send anything on.
func isDial(err error) bool {
	var dial *net.OpError
	return errors.As(err, &dial) && dial.Op == "dial"
}

// backoff is the wait before round n, which counts from 1.
func (c *Client) backoff(n int, err error) time.Duration {
	d := c.opts.MaxBackoff
	if shift := n - 1; shift < 20 {
		d = min(d, c.opts.MinBackoff<<shift)
	}
	d = d/2 + time.Duration(c.opts.Rand()*float64(d/2))
	var e *Error
	if errors.As(err, &e) {
		d = max(d, min(e.retryAfter, c.opts.MaxBackoff))
	}
	return d
}

func (c *Client) attempt(ctx context.Context, endpoint string, r *call) (*answer, error) {
	if r.unread {
		return c.attemptUnread(ctx, endpoint, r)
	}
	ctx, cancel := context.WithTimeout(ctx, c.opts.AttemptTimeout)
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
	return a, err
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
	if c.opts.Key != "" {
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
		err = &unsentError{c.whyCut(ctx, endpoint, err)}
	}
	if err != nil {
		return nil, fmt.Errorf("client: %w", err)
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
	if a.body, err = readBody(resp, limit); err != nil {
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
