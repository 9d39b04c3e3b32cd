package e2e

import (
	"bufio"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"time"
)

// A rudeRequest is a request that a node must reject. Its body, if any, repeats forever.
type rudeRequest struct {
	name, head, body string
	status           int
}

const rudePut = "PUT /v1/kv/rude HTTP/1.1\r\nHost: localhost\r\n"

var (
	slowBody     = rudeRequest{"a slow body", rudePut + "Content-Length: 1000\r\n\r\nx", "", 408}
	rudeRequests = []rudeRequest{
		{"1 MiB of headers", rudePut + "X-Long: " + strings.Repeat("x", 1<<20) + "\r\n\r\n", "", 431},
		{"an endless body", rudePut + "Transfer-Encoding: chunked\r\n\r\n", "10000\r\n" + strings.Repeat("x", 0x10000) + "\r\n", 413},
		{"two lengths", rudePut + "Content-Length: 1\r\nContent-Length: 2\r\n\r\nxx", "", 400},
	}
)

func (r *rudeRequest) send(s *process) {
	conn := s.dial()
	var sending sync.WaitGroup
	defer sending.Wait()
	defer conn.Close()
	sending.Go(func() {
		for _, err := io.WriteString(conn, r.head); err == nil && r.body != ""; {
			_, err = io.WriteString(conn, r.body)
		}
	})
	if line, err := bufio.NewReader(conn).ReadString('\n'); !strings.HasPrefix(line, fmt.Sprint("HTTP/1.1 ", r.status)) {
		s.t.Errorf("%s: got %q, %v; want %d", r.name, line, err, r.status)
	}
}

// startRudeClients opens 500 slow connections and sends each of rudeRequests once per second. It
// returns a function that waits for them to finish.
func (s *process) startRudeClients() (wait func()) {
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

// BenchmarkRudeClients measures the effect of abusive clients on 1,000 writes per second and on the
// node's memory. The baseline is a second node on the same processors, which receives only the
// writes while the first is under attack.
func BenchmarkRudeClients(b *testing.B) {
	s, calm := start(b, options{env: []string{"SCRIBE_HTTP_BODY_TIMEOUT=3s"}}), start(b, options{})
	b.Run("neighbour", func(b *testing.B) { compareTurns(b, calm, 1000, s.startRudeClients) })
	b.Run("same", func(b *testing.B) {
		compareTurns(b, s, 1000, s.startRudeClients)
		b.ReportMetric(float64(s.rss("VmHWM")-calm.rss("VmHWM"))/(1<<20), "MiB-more")
	})
}
