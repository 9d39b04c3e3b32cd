package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"syscall"
	"testing"
	"time"
)

// A verdict is what a client can conclude about a request that it sent.
type verdict int

const (
	definite      verdict = iota // the status gives the result
	notApplied                   // definitely not applied; safe to resend
	indeterminate                // may have been applied, or may still be
	malformed                    // a response that no client should ever see
)

// attempt sends one request to a node and classifies the outcome by the error codes in
// docs/reference/api.md. It is safe to call from any goroutine and never fails the test.
func (p *peer) attempt(c *http.Client, timeout time.Duration, method, path string, body []byte, headers ...string) (
	*response, verdict, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, "http://"+p.addr+path, bytes.NewReader(body))
	if err != nil {
		return &response{t: p.c.t, what: method + " " + path}, malformed, err
	}
	// Without GetBody, net/http does not automatically retry a write with an idempotency key, so a
	// dial error means that nothing was sent.
	req.GetBody = nil
	p.setAccessKey(req)
	for i := 0; i < len(headers); i += 2 {
		req.Header[http.CanonicalHeaderKey(headers[i])] = []string{headers[i+1]}
	}
	resp, err := c.Do(req)
	if err != nil {
		var op *net.OpError
		if errors.As(err, &op) && op.Op == "dial" || errors.Is(err, syscall.ECONNREFUSED) {
			return nil, notApplied, err
		}
		return nil, indeterminate, err
	}
	defer resp.Body.Close()
	got, err := io.ReadAll(resp.Body)
	if err != nil {
		return nil, indeterminate, err
	}
	a := &response{t: p.c.t, what: fmt.Sprintf("%s %s at node %d", method, path, p.id), status: resp.StatusCode,
		header: resp.Header, body: got}
	return a, a.verdict(), nil
}

func (a *response) verdict() verdict {
	switch a.status {
	case 200, 201, 204, 304, 404, 412, 422:
		return definite
	}
	var p problem
	if json.Unmarshal(a.body, &p) != nil {
		return malformed
	}
	switch {
	case a.status == 503 && (p.Code == "overloaded" || p.Code == "no_leader" || p.Code == "not_ready"):
		if a.header.Get("Retry-After") == "" {
			return malformed
		}
		return notApplied
	case a.status == 504 && p.Code == "outcome_unknown":
		return indeterminate
	}
	return malformed
}

// newHTTPClient returns a client with its own connection pool.
func newHTTPClient(t testing.TB) *http.Client {
	c := plainClient()
	c.Timeout = 0 // each attempt sets its own
	t.Cleanup(c.CloseIdleConnections)
	return c
}
