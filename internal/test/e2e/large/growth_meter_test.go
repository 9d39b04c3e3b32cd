//go:build large

package large

import (
	"crypto/tls"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/doctor"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// A cost is the work that a job causes.
type cost struct {
	requests int64
	bytes    int64 // of the bodies of requests and responses
	entries  int64 // that the node has visited
}

// A meter is a proxy that measures the cost of jobs on a ledger with one node.
type meter struct {
	ledger          *ledger
	endpoint        string
	admin           *client.Client // bypasses the proxy
	requests, bytes atomic.Int64
}

func startMeter(l *ledger) *meter {
	m := &meter{ledger: l, admin: l.newClient("admin", l.endpoints, client.Options{})}
	node, err := url.Parse(l.endpoints[0])
	l.check("parse the endpoint", err)
	transport := l.HTTP.Transport.(*http.Transport).Clone()
	transport.DisableKeepAlives = false
	proxy := httptest.NewUnstartedServer(&httputil.ReverseProxy{
		Transport: testkit.ProxyTransport{Next: transport},
		ErrorLog:  log.New(io.Discard, "", 0), // the job reports its own errors
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(node)
			m.requests.Add(1)
			if r.Out.Body != nil {
				r.Out.Body = countedBody{r.Out.Body, &m.bytes}
			}
		},
		ModifyResponse: func(r *http.Response) error {
			r.Body = countedBody{r.Body, &m.bytes}
			return nil
		},
	})
	e2e.IssueCert(l.t, l.File(""), "node", "meter", "127.0.0.1")
	cert, err := tls.LoadX509KeyPair(l.File("meter.pem"), l.File("meter-key.pem"))
	l.check("load the proxy's certificate", err)
	proxy.TLS = &tls.Config{Certificates: []tls.Certificate{cert}}
	proxy.StartTLS()
	l.t.Cleanup(proxy.Close)
	m.endpoint = proxy.URL
	return m
}

// measure returns the cost of job, which must send its requests to m.endpoint.
func (m *meter) measure(job func()) cost {
	m.requests.Store(0)
	m.bytes.Store(0)
	before := m.readVisitedEntries()
	job()
	return cost{requests: m.requests.Load(), bytes: m.bytes.Load(), entries: m.readVisitedEntries() - before}
}

func (m *meter) readVisitedEntries() int64 {
	text, err := m.admin.Document(m.ledger.ctx, "/metrics/prometheus")
	m.ledger.check("read the metrics", err)
	return int64(doctor.ParseGauge(text, "scribe_ledger_read_entries_total"))
}

type countedBody struct {
	io.ReadCloser
	bytes *atomic.Int64
}

func (b countedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.bytes.Add(int64(n))
	return n, err
}
