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

// rudeness is a request that no node serves. Its body goes on for ever, where it has one.
type rudeness struct {
	name, head, body string
	status           int
}

const rudePut = "PUT /v1/kv/rude HTTP/1.1\r\nHost: x\r\n"

var (
	slowBody   = rudeness{"a slow body", rudePut + "Content-Length: 1000\r\n\r\nx", "", 408}
	rudenesses = []rudeness{
		{"1 MiB of headers", rudePut + "X-Long: " + strings.Repeat("x", 1<<20) + "\r\n\r\n", "", 431},
		{"an endless body", rudePut + "Transfer-Encoding: chunked\r\n\r\n", "10000\r\n" + strings.Repeat("x", 0x10000) + "\r\n", 413},
		{"two lengths", rudePut + "Content-Length: 1\r\nContent-Length: 2\r\n\r\nxx", "", 400},
	}
)

func (r *rudeness) send(s *scribe) {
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
		s.t.Errorf("%s is answered with %q, %v; want %d", r.name, line, err, r.status)
	}
}

// beRude opens 500 slow connections, and sends each other rudeness once a second. It returns what waits for the end of that.
func (s *scribe) beRude() (wait func()) {
	var rude sync.WaitGroup
	for range 500 {
		rude.Go(func() { slowBody.send(s) })
	}
	for _, r := range rudenesses {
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

// BenchmarkRudeClients is what they cost 1,000 writes a second and the node's memory. That is held against a second node on the same
// processors, which gets the same writes and nothing else, while the first one has the rude clients.
func BenchmarkRudeClients(b *testing.B) {
	s, calm := start(b, options{env: []string{"SCRIBE_HTTP_BODY_TIMEOUT=3s"}}), start(b, options{})
	b.Run("neighbour", func(b *testing.B) { compareTurns(b, calm, 1000, s.beRude) })
	b.Run("same", func(b *testing.B) {
		compareTurns(b, s, 1000, s.beRude)
		b.ReportMetric(float64(s.rss("VmHWM")-calm.rss("VmHWM"))/(1<<20), "MiB-more")
	})
}
