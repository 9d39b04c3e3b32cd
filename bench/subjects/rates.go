package main

import (
	"bufio"
	"bytes"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"strconv"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/scribe-ledger/scribe/bench/internal/localnode"
)

const (
	subjects = 1000
	keys     = 10 * subjects
)

var value = bytes.Repeat([]byte("0123456789"), 10)

// A load is a method and a number of connections.
type load struct {
	method      string
	connections int
}

func compareRates(node *localnode.Node) error {
	for _, hasSubject := range []bool{false, true} {
		var next atomic.Int64
		if err := (load{http.MethodPut, 64}).run(node, hasSubject, func() (int, bool) {
			key := int(next.Add(1) - 1)
			return key, key < keys
		}); err != nil {
			return err
		}
	}
	fmt.Println("| requests per second | plain | with a subject | ratio |\n|---|---|---|---|")
	for _, l := range []load{{http.MethodGet, 1}, {http.MethodGet, 256}, {http.MethodPut, 1}, {http.MethodPut, 256}} {
		var plain, encrypted, ratios []float64
		for range *rounds {
			p, err := l.measure(node, false)
			if err != nil {
				return err
			}
			e, err := l.measure(node, true)
			if err != nil {
				return err
			}
			plain, encrypted, ratios = append(plain, p), append(encrypted, e), append(ratios, e/p)
		}
		fmt.Printf("| %s, connections: %d | %.0f | %.0f | %.2f |\n", l.method, l.connections, median(plain), median(encrypted), median(ratios))
	}
	fmt.Println()
	return nil
}

// measure runs a round with random keys, and returns the requests per second.
func (l load) measure(node *localnode.Node, hasSubject bool) (float64, error) {
	var requests atomic.Int64
	began := time.Now()
	err := l.run(node, hasSubject, func() (int, bool) {
		if time.Since(began) > *window {
			return 0, false
		}
		requests.Add(1)
		return rand.IntN(keys), true
	})
	return float64(requests.Load()) / time.Since(began).Seconds(), err
}

// run sends a request for each key that next returns. It speaks HTTP itself, because the CPU time of
// an http.Client would hide the node's.
func (l load) run(node *localnode.Node, hasSubject bool, next func() (key int, ok bool)) error {
	var callers errgroup.Group
	for range l.connections {
		callers.Go(func() error {
			conn, err := net.Dial("tcp", node.Address)
			if err != nil {
				return err
			}
			defer conn.Close()
			responses, request := bufio.NewReader(conn), []byte(nil)
			for key, ok := next(); ok && err == nil; key, ok = next() {
				request = l.appendRequest(request[:0], key, hasSubject)
				if _, err = conn.Write(request); err == nil {
					err = skipResponse(responses)
				}
			}
			return err
		})
	}
	return callers.Wait()
}

func (l load) appendRequest(b []byte, key int, hasSubject bool) []byte {
	b = fmt.Appendf(b, "%s /v1/kv/%t/%d HTTP/1.1\r\nHost: localhost\r\n", l.method, hasSubject, key)
	if l.method == http.MethodGet {
		return append(b, "\r\n"...)
	}
	if hasSubject {
		b = fmt.Appendf(b, "X-Scribe-Subject: customer-%d\r\n", key%subjects)
	}
	return fmt.Appendf(b, "Content-Length: %d\r\n\r\n%s", len(value), value)
}

// skipResponse reads a successful response that has a Content-Length.
func skipResponse(r *bufio.Reader) error {
	line, err := r.ReadSlice('\n')
	if err == nil && !bytes.HasPrefix(line, []byte("HTTP/1.1 2")) {
		return fmt.Errorf("the node answered %q", line)
	}
	length := 0
	for err == nil && len(line) > len("\r\n") {
		if text, ok := bytes.CutPrefix(line, []byte("Content-Length:")); ok {
			length, _ = strconv.Atoi(string(bytes.TrimSpace(text))) // the next response fails if this does
		}
		line, err = r.ReadSlice('\n')
	}
	if err == nil {
		_, err = r.Discard(length)
	}
	return err
}
