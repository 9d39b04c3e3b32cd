package cold

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/tier/objstore"
)

// Simulated conditions of the store.
const (
	working  int32 = iota
	refusing       // every request fails immediately with 503
	silent         // no request gets a response
	again          // working, with a backlog from the previous fault
)

// traffic is the transport for all requests to the store. It counts segment reads and injects
// faults.
type traffic struct {
	next      *http.Transport
	condition atomic.Int32

	mu sync.Mutex // guards the fields below, which take resets
	trafficCounts
	header string // Range header of the last request
}

// trafficCounts holds the counters of a traffic.
type trafficCounts struct {
	requests int
	bytes    int64  // response body bytes
	path     string // path and range of the last request
	off, n   int64
}

func newTraffic() *traffic {
	// Use the same settings as s3store.
	return &traffic{next: &http.Transport{
		DialContext:         (&net.Dialer{Timeout: 5 * time.Second, KeepAlive: 15 * time.Second}).DialContext,
		MaxIdleConns:        128,
		MaxIdleConnsPerHost: 128,
		IdleConnTimeout:     time.Minute,
		DisableCompression:  true,
		WriteBufferSize:     64 << 10,
		ReadBufferSize:      64 << 10,
	}}
}

// RoundTrip implements http.RoundTripper.
func (t *traffic) RoundTrip(q *http.Request) (*http.Response, error) {
	counts := q.Method == http.MethodGet && strings.Contains(q.URL.Path, "/"+objstore.SegmentPrefix)
	if counts {
		t.mu.Lock()
		t.requests++
		t.path, t.header = q.URL.Path, q.Header.Get("Range")
		t.mu.Unlock()
	}
	switch t.condition.Load() {
	case refusing:
		if q.Body != nil {
			q.Body.Close()
		}
		return &http.Response{Status: "503 Slow Down", StatusCode: http.StatusServiceUnavailable, ProtoMajor: 1, ProtoMinor: 1,
			Header: http.Header{"Content-Type": {"application/xml"}}, Request: q,
			Body: io.NopCloser(strings.NewReader(`<Error><Code>SlowDown</Code><Message>please</Message></Error>`))}, nil
	case silent:
		<-q.Context().Done()
		if q.Body != nil {
			q.Body.Close()
		}
		return nil, context.Cause(q.Context())
	}
	a, err := t.next.RoundTrip(q)
	if err == nil && counts {
		a.Body = &countedBody{a.Body, t}
	}
	return a, err
}

// take returns and resets the counters.
func (t *traffic) take() (trafficCounts, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	got := t.trafficCounts
	t.trafficCounts = trafficCounts{}
	if got.requests == 0 {
		return got, nil
	}
	var last int64
	if _, err := fmt.Sscanf(t.header, "bytes=%d-%d", &got.off, &last); err != nil {
		return got, fmt.Errorf("a request to %s has the range %q", got.path, t.header)
	}
	got.n = last + 1 - got.off
	return got, nil
}

// reset resets the counters.
func (t *traffic) reset() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.trafficCounts = trafficCounts{}
}

// A countedBody is a response body that counts its bytes.
type countedBody struct {
	io.ReadCloser
	t *traffic
}

func (c *countedBody) Read(p []byte) (int, error) {
	n, err := c.ReadCloser.Read(p)
	c.t.mu.Lock()
	c.t.bytes += int64(n)
	c.t.mu.Unlock()
	return n, err
}
