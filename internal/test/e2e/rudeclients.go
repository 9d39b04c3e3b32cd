package e2e

import (
	"bufio"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"
)

// A rudeRequest is a request that a node must reject. Its body, if any, repeats forever.
type rudeRequest struct {
	name, head, body string
	status           int
}

const RudePut = "PUT /v1/kv/rude HTTP/1.1\r\nHost: localhost\r\n"

var (
	slowBody     = rudeRequest{"a slow body", RudePut + "Content-Length: 1000\r\n\r\nx", "", 408}
	rudeRequests = []rudeRequest{
		{"1 MiB of headers", RudePut + "X-Long: " + strings.Repeat("x", 1<<20) + "\r\n\r\n", "", 431},
		{"an endless body", RudePut + "Transfer-Encoding: chunked\r\n\r\n", "10000\r\n" + strings.Repeat("x", 0x10000) + "\r\n", 413},
		{"two lengths", RudePut + "Content-Length: 1\r\nContent-Length: 2\r\n\r\nxx", "", 400},
	}
)

func (r *rudeRequest) send(s *Process) {
	conn := s.Dial()
	var sending sync.WaitGroup
	defer sending.Wait()
	defer conn.Close()
	sending.Go(func() {
		for _, err := io.WriteString(conn, r.head); err == nil && r.body != ""; {
			_, err = io.WriteString(conn, r.body)
		}
	})
	if line, err := bufio.NewReader(conn).ReadString('\n'); !strings.HasPrefix(line, fmt.Sprint("HTTP/1.1 ", r.status)) {
		s.T.Errorf("%s: got %q, %v; want %d", r.name, line, err, r.status)
	}
}

// StartRudeClients opens 500 slow connections and sends each of rudeRequests once per second. It
// returns a function that waits for them to finish.
func (s *Process) StartRudeClients() (wait func()) {
	var rude sync.WaitGroup
	for range 500 {
		rude.Go(func() { slowBody.send(s) })
	}
	for _, r := range rudeRequests {
		rude.Go(func() {
			for range 3 {
				second := time.After(time.Second)
				r.send(s)
				<-second
			}
		})
	}
	return rude.Wait
}
