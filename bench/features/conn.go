package main

import (
	"bufio"
	"bytes"
	"fmt"
	"net"
	"slices"
	"strconv"

	"github.com/scribe-ledger/scribe/bench/internal/measure"
)

// A conn is an HTTP/1.1 connection that dials on first use. The CPU time of an http.Client would
// hide the node's.
type conn struct {
	address   string
	socket    net.Conn
	responses *bufio.Reader
}

// measureRate runs a closed loop in which each caller has a new conn to the ledger.
func (l *lab) measureRate(g *ledger, callers int, call func(*conn) error) (float64, error) {
	conns := slices.Repeat([]conn{{address: g.Address}}, callers)
	for i := range conns {
		defer conns[i].close()
	}
	return measure.Rate(callers, l.window, func(i int) error { return call(&conns[i]) })
}

// send formats a request and writes it.
func (c *conn) send(format string, args ...any) (err error) {
	if c.socket == nil {
		if c.socket, err = net.Dial("tcp", c.address); err != nil {
			return err
		}
		c.responses = bufio.NewReader(c.socket)
	}
	_, err = fmt.Fprintf(c.socket, format, args...)
	return err
}

// roundTrip sends a request and skips its response, which must have a Content-Length.
func (c *conn) roundTrip(format string, args ...any) (status int, err error) {
	err = c.send(format, args...)
	for length := 0; err == nil; {
		var line []byte
		line, err = c.responses.ReadSlice('\n')
		if status == 0 && len(line) >= len("HTTP/1.1 200") {
			status, err = strconv.Atoi(string(line[9:12]))
		} else if text, ok := bytes.CutPrefix(line, []byte("Content-Length:")); ok {
			length, err = strconv.Atoi(string(bytes.TrimSpace(text)))
		} else if string(line) == "\r\n" {
			_, err = c.responses.Discard(length)
			break
		}
	}
	return status, err
}

func (c *conn) close() {
	if c.socket != nil {
		c.socket.Close()
		c.socket = nil
	}
}
