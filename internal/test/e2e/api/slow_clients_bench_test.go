package api

import (
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// slowClients are slow or stalled clients that hold their connections until the benchmark ends.
type slowClients struct {
	s       *e2e.Process
	clients sync.WaitGroup
	dropped atomic.Int64 // clients disconnected despite making progress
}

// add sends the start of a request. If step is not nil, the client then calls it four times per
// second.
func (c *slowClients) add(request string, step func(net.Conn) error) {
	conn, ctx := c.s.Dial(), c.s.T.Context()
	conn.SetDeadline(time.Time{})
	context.AfterFunc(ctx, func() { conn.Close() })
	if _, err := io.WriteString(conn, request); err != nil {
		c.s.T.Fatal(err)
	}
	if step != nil {
		c.clients.Go(func() {
			for step(conn) == nil {
				<-time.After(time.Second / 4)
			}
			c.dropped.Add(1)
		})
	}
}

// medianP99 returns the median p99 latency, in milliseconds, of several turns at 1,000 writes per
// second.
func medianP99(s *e2e.Process) float64 {
	var p99 []float64
	for range turns {
		_, took := pacedPuts(s, 1000)
		p99 = append(p99, 1e3*e2e.Quantile(took, 0.99).Seconds())
	}
	slices.Sort(p99)
	return p99[turns/2]
}

// BenchmarkEverythingAtOnce measures the effect of 20 slow streams, 40 clients that stop reading,
// 40 trickling uploads and 500 idle connections on well-behaved clients and on the memory of a node
// in a 1 GiB container.
func BenchmarkEverythingAtOnce(b *testing.B) {
	g := newCgroup(b, 1<<30)
	s := g.start(e2e.Options{Env: []string{"SCRIBE_TIER_BACKEND=none"}})
	c := &slowClients{s: s}
	b.Cleanup(c.clients.Wait)
	mebibyte := strings.Repeat("x", 1<<20)
	get := func(target string) string { return "GET " + target + " HTTP/1.1\r\nHost: localhost\r\n" }
	s.Put("big", strings.Repeat(mebibyte, 32))
	before := medianP99(s)

	for stream := range 20 { // each stream starts in a different memtable
		for i := range 56 {
			s.Put(fmt.Sprintf("fill/%02d/%02d", stream, i), mebibyte)
		}
		c.add(get("/v1/range?prefix=fill/")+"Accept: application/x-ndjson\r\n\r\n", func(conn net.Conn) error {
			_, err := io.CopyN(io.Discard, conn, 64<<10)
			return err
		})
		s.Seal()
	}
	s.Compact()
	unread := []string{"/v1/kv/big", "/v1/range?prefix=big", "/v1/range?prefix=fill/", "/v1/watch?from=0"}
	for i := range 40 {
		c.add(get("/livez")+"\r\n"+get(unread[i%len(unread)])+"\r\n", nil)
		c.add(fmt.Sprintf("%sContent-Length: %d\r\n\r\n", e2e.RudePut, 32<<20), func(conn net.Conn) error {
			_, err := io.WriteString(conn, mebibyte[:16<<10])
			return err
		})
	}
	for range 500 {
		c.add(get("/livez")+"\r\n", nil)
	}
	during := medianP99(s)
	s.Put("honest", mebibyte)
	s.Get("/v1/kv/honest").WantStatus(200).WantBody(mebibyte)
	s.List("/v1/range?prefix=big")

	b.ReportMetric(before, "p99-ms-before")
	b.ReportMetric(during, "p99-ms-during")
	b.ReportMetric(float64(c.dropped.Load()), "slow-dropped")
	b.ReportMetric(s.Metric("scribe_http_in_flight_bytes")/(1<<20), "MiB-in-flight")
	b.ReportMetric(float64(s.RSS("VmHWM"))/(1<<20), "MiB-peak")
	if kills := g.oomKills(); kills > 0 {
		b.Errorf("%d processes were OOM-killed", kills)
	}
}
