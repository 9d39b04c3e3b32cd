package httpapi

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/quota"
)

// closedQueue is a turnQueue that is never open, and starts scans only once start is closed.
type closedQueue struct {
	start          chan struct{}
	waiting, waits atomic.Int64
}

func (*closedQueue) IsOpen() bool         { return false }
func (*closedQueue) Charge(time.Duration) {}
func (q *closedQueue) Len() int           { return int(q.waiting.Load()) }

func (q *closedQueue) LenOf(quota.Caller) int { return q.Len() }

func (q *closedQueue) Wait(ctx context.Context, _ quota.Caller) error {
	q.waits.Add(1)
	q.waiting.Add(1)
	defer q.waiting.Add(-1)
	select {
	case <-q.start:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func newQueuedServer(t *testing.T, limit int) (*testServer, *closedQueue) {
	q := &closedQueue{start: make(chan struct{})}
	r := newTestServer(t, func(o *Options) { o.MaxQueuedScans = limit })
	r.api.scans.turnQueue = q
	r.model.put("k", "v")
	return r, q
}

func keyListBody(n int) string { return `{"keys":["k"` + strings.Repeat(`,"k"`, n-1) + `]}` }

func TestScansWaitAndOtherRequestsDoNot(t *testing.T) {
	targets := []string{"/v1/range", "/v1/entries", "/v1/history/k"}
	r, q := newQueuedServer(t, len(targets)+1)
	var clients sync.WaitGroup
	defer clients.Wait()
	defer close(q.start)
	for _, target := range targets {
		clients.Go(func() { r.get(target).wantStatus(t, http.StatusOK) })
	}
	clients.Go(func() { r.do("POST", "/v1/get", keyListBody(maxPointKeys+1), jsonType).wantStatus(t, http.StatusOK) })
	r.eventually("the scans wait", func() bool { return q.Len() == len(targets)+1 })
	if held := r.api.budget.Held(); held > 1<<10 {
		t.Errorf("waiting scans hold %d bytes", held)
	}

	r.put("/v1/kv/new", "v").wantStatus(t, http.StatusCreated)
	r.get("/v1/kv/k").wantStatus(t, http.StatusOK)
	r.do("POST", "/v1/get", keyListBody(maxPointKeys), jsonType).wantStatus(t, http.StatusOK)

	r.get("/v1/range").wantHeaders(t, "Retry-After", "1").wantProblem(t, http.StatusServiceUnavailable, codeOverloaded)
	metrics := r.get("/metrics/prometheus").body
	for _, want := range []string{"scribe_http_scans_queued 4\n", "scribe_http_scan_refusals_total 1\n"} {
		if !strings.Contains(metrics, want) {
			t.Errorf("the metrics lack %q", want)
		}
	}
}

func TestLeafTilesAreScans(t *testing.T) {
	r, q := newQueuedServer(t, 0)
	close(q.start)
	r.model.enableSigning(t)
	r.get("/tile/0/000.p/1").wantStatus(t, http.StatusOK)
	if q.waits.Load() != 1 {
		t.Errorf("the tile took %d turns", q.waits.Load())
	}
}

func TestQueuedScanEndsWithItsCaller(t *testing.T) {
	r, q := newQueuedServer(t, 0)
	ring := protectModel(t, r.model)
	conn := r.dial()
	fmt.Fprintf(conn, "GET /v1/range HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer %s\r\n\r\n", ring["reader"])
	r.eventually("the scan waits", func() bool { return q.Len() == 1 })
	ring.revoke(t, r.model, "reader")
	r.readReply(conn, "GET").wantProblem(t, http.StatusUnauthorized, codeUnauthenticated)

	conn = r.dial()
	fmt.Fprintf(conn, "POST /v1/get HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer %s\r\n%s\r\nContent-Length: %d\r\n\r\n%s",
		ring["admin"], jsonType, len(keyListBody(100)), keyListBody(100))
	r.eventually("the scan waits", func() bool { return q.Len() == 1 })
	conn.Close()
	r.waitIdle()
}

func TestLongScansTakeManyTurns(t *testing.T) {
	r, q := newQueuedServer(t, 0)
	close(q.start)
	const entries = 400 // with far more than a slice of work
	for i := range entries {
		r.model.put(fmt.Sprint("k", i), strings.Repeat("\n", 32<<10))
	}
	if got := strings.Count(r.get("/v1/range", asLines).body, "\n"); got != entries+1 || q.waits.Load() < 3 {
		t.Errorf("%d entries in %d turns", got, q.waits.Load())
	}
}

func TestLiveWatchTakesNoTurns(t *testing.T) {
	r, _ := newQueuedServer(t, 0)
	conn := r.dial()
	fmt.Fprint(conn, "GET /v1/watch?from=0&keys_only=1 HTTP/1.1\r\nHost: localhost\r\n\r\n")
	buf := make([]byte, 4<<10)
	for i := range 2 * stepsPerCheck {
		key := fmt.Sprintf("live%d.", i)
		r.model.put(key, "v")
		for got := ""; !strings.Contains(got, key); {
			n, err := conn.Read(buf)
			if err != nil {
				t.Fatal(err)
			}
			got += string(buf[:n])
		}
	}
	conn.Close()
}
