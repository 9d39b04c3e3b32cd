package main

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"net"
	"net/http"
	"time"
)

// retryTimeout is how long a request is retried, or a watch awaited, before the run fails.
const retryTimeout = 2 * time.Minute

// A conn is one HTTP/1.1 connection. It avoids http.Client, whose goroutine hand-offs cost as much
// as the server.
type conn struct {
	addr    string
	socket  net.Conn // nil until the next request dials
	in      *bufio.Reader
	out     []byte
	body    bytes.Buffer
	retries int
}

type request struct {
	method, target string
	idempotencyKey string // makes a write safe to retry
	body           []byte
	status         int // the expected status
}

// do returns the response body, which is valid until the next call.
func (c *conn) do(ctx context.Context, r request) ([]byte, error) {
	deadline := time.Now().Add(retryTimeout)
	for ctx.Err() == nil {
		status, err := c.attempt(r, deadline)
		if err == nil && status == r.status {
			return c.body.Bytes(), nil
		}
		passing := err != nil || status == http.StatusServiceUnavailable || status == http.StatusGatewayTimeout
		if err == nil {
			err = fmt.Errorf("status %d, want %d: %.300s", status, r.status, c.body.Bytes())
		}
		if !passing || time.Now().After(deadline) {
			return nil, fmt.Errorf("%s %s: %w", r.method, r.target, err)
		}
		c.close()
		c.retries++
		time.Sleep(50 * time.Millisecond)
	}
	return nil, context.Cause(ctx)
}

func (c *conn) attempt(r request, deadline time.Time) (status int, err error) {
	if c.socket == nil {
		if c.socket, err = net.DialTimeout("tcp4", c.addr, time.Until(deadline)); err != nil {
			return 0, err
		}
		c.in = bufio.NewReader(c.socket)
	}
	c.socket.SetDeadline(deadline)
	c.out = fmt.Appendf(c.out[:0], "%s %s HTTP/1.1\r\nHost: %s\r\n", r.method, r.target, c.addr)
	if r.idempotencyKey != "" {
		c.out = fmt.Appendf(c.out, "Idempotency-Key: %s\r\nContent-Length: %d\r\n", r.idempotencyKey, len(r.body))
	}
	c.out = append(append(c.out, "\r\n"...), r.body...)
	if _, err := c.socket.Write(c.out); err != nil {
		return 0, err
	}
	resp, err := http.ReadResponse(c.in, nil)
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	c.body.Reset()
	_, err = c.body.ReadFrom(resp.Body)
	return resp.StatusCode, err
}

func (c *conn) close() {
	if c.socket != nil {
		c.socket.Close()
		c.socket = nil
	}
}
