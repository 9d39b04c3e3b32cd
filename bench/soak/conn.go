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

// patience is how long a request is repeated, and a watch waited for, before the run fails.
const patience = 2 * time.Minute

// conn is one HTTP/1.1 connection, without the goroutines and hand-overs that make http.Client cost as much as the server.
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
	idempotencyKey string // of a write, which makes it safe to repeat
	body           []byte
	status         int // that the answer must have
}

// do returns the body of the answer, which is valid until the next call.
func (c *conn) do(ctx context.Context, r request) ([]byte, error) {
	deadline := time.Now().Add(patience)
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
