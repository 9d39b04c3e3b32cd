package main

import (
	"bufio"
	"bytes"
	"crypto/rand"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
)

// A tally counts the outcomes of requests with invalid access keys.
type tally struct{ sent, refused, limited atomic.Int64 }

// flood sends the invalid access keys of one period. It uses little CPU, because a real flood would
// not share the node's machine.
func (l *load) flood(t *tally) {
	idle := make(chan *wire, workers)
	sendPaced(*wrong, func(int, time.Time) {
		var w *wire
		select {
		case w = <-idle:
		default:
			conn, err := net.Dial("tcp", strings.TrimPrefix(l.url, "http://"))
			if err != nil {
				return
			}
			w = &wire{conn, bufio.NewReader(conn)}
		}
		t.sent.Add(1)
		key, _ := access.NewSecret(rand.Reader) // never fails
		if *right {
			key = l.key
		}
		status, err := w.roundTrip(key)
		switch status {
		case http.StatusUnauthorized:
			t.refused.Add(1)
		case http.StatusTooManyRequests:
			t.limited.Add(1)
		}
		if err != nil || *reconnect {
			w.Close()
			return
		}
		idle <- w // has capacity for every worker
	})
	close(idle)
	for w := range idle {
		w.Close()
	}
}

// A wire is a connection and its response reader.
type wire struct {
	net.Conn
	answers *bufio.Reader
}

// roundTrip sends a request with an access key, reads the response and discards its body.
func (w *wire) roundTrip(key string) (status int, err error) {
	if _, err := w.Write([]byte("GET /v1/kv/k HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer " + key + "\r\n\r\n")); err != nil {
		return 0, err
	}
	length := 0
	for {
		line, err := w.answers.ReadSlice('\n')
		if err != nil {
			return status, err
		}
		line = bytes.TrimSpace(line)
		if len(line) == 0 {
			_, err := w.answers.Discard(length)
			return status, err
		}
		if status == 0 && len(line) >= len("HTTP/1.1 200") {
			status, _ = strconv.Atoi(string(line[9:12]))
		}
		if text, ok := bytes.CutPrefix(line, []byte("Content-Length: ")); ok {
			length, _ = strconv.Atoi(string(text))
		}
	}
}
