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
	"strings"
	"syscall"
	"testing"
	"time"
)

// A verdict is what a client can conclude about a request that it sent.
type verdict int

const (
	Definite      verdict = iota // the status gives the result
	NotApplied                   // definitely not applied; safe to resend
	Indeterminate                // may have been applied, or may still be
	Malformed                    // a response that no client should ever see
)

// Attempt sends one request to a node and classifies the outcome by the error codes in
// docs/reference/api.md. It is safe to call from any goroutine and never fails the test.
func (p *Peer) Attempt(c *http.Client, timeout time.Duration, method, path string, body []byte, headers ...string) (
	*Response, verdict, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, "http://"+p.Addr+path, bytes.NewReader(body))
	if err != nil {
		return &Response{T: p.C.T, What: method + " " + path}, Malformed, err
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
		if op, ok := errors.AsType[*net.OpError](err); (ok && op.Op == "dial") || errors.Is(err, syscall.ECONNREFUSED) {
			return nil, NotApplied, err
		}
		return nil, Indeterminate, err
	}
	defer resp.Body.Close()
	got, err := io.ReadAll(resp.Body)
	if err != nil {
		return nil, Indeterminate, err
	}
	a := &Response{T: p.C.T, What: fmt.Sprintf("%s %s at node %d", method, path, p.ID), Status: resp.StatusCode,
		Header: resp.Header, Body: got}
	return a, a.verdict(), nil
}

func (a *Response) verdict() verdict {
	switch a.Status {
	case 200, 201, 204, 304, 404, 412, 422:
		return Definite
	}
	var p Problem
	if json.Unmarshal(a.Body, &p) != nil {
		return Malformed
	}
	switch {
	case a.Status == 503 && (p.Code == "overloaded" || p.Code == "no_leader" || p.Code == "not_ready"):
		if a.Header.Get("Retry-After") == "" {
			return Malformed
		}
		return NotApplied
	case a.Status == 504 && p.Code == "outcome_unknown":
		return Indeterminate
	}
	return Malformed
}

// NewHTTPClient returns a client with its own connection pool.
func NewHTTPClient(t testing.TB) *http.Client {
	c := PlainClient()
	c.Timeout = 0 // each attempt sets its own
	t.Cleanup(c.CloseIdleConnections)
	return c
}

// QuickRequest sends a request with a short timeout, since a node that cannot serve may hold it for
// long.
func QuickRequest(p *Peer, method, path string) (status int, body string, err error) {
	r, err := http.NewRequest(method, "http://"+p.Addr+path, strings.NewReader(map[string]string{http.MethodPut: "v"}[method]))
	if err != nil {
		return 0, "", err
	}
	resp, err := QuickClient.Do(r)
	if err != nil {
		return 0, "", err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	return resp.StatusCode, string(b), err
}
