package httpapi

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/base/timeline"
)

// TestUnsampledRequestAllocatesNothingMore keeps the commonest requests at the allocations that they
// need without tracing.
func TestUnsampledRequestAllocatesNothingMore(t *testing.T) {
	sampleNone := func(string) func(timeline.Request) { return nil }
	for _, trace := range []func(string) func(timeline.Request){nil, sampleNone} {
		api := New(Options{Backend: serving(newInstantBackend(256)), Trace: trace})
		for _, c := range []struct {
			method, body string
			most         float64
		}{{"GET", "", 5}, {"PUT", "v", 8}} {
			body := strings.NewReader(c.body)
			r := httptest.NewRequest(c.method, "/v1/kv/k", io.NopCloser(body))
			r.ContentLength = int64(len(c.body))
			r.Header.Set("Traceparent", "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01")
			w := &discardWriter{h: make(http.Header)}

			n := testing.AllocsPerRun(1000, func() {
				body.Reset(c.body)
				clear(w.h)
				api.ServeHTTP(w, r)
			})
			// Under the race detector, a sync.Pool discards values at random.
			if n > c.most && !raceDetector {
				t.Errorf("%s allocates %v times, want at most %v", c.method, n, c.most)
			}
		}
	}
}

func TestTraceShowsTheWaitOfAScan(t *testing.T) {
	r, q := newQueuedServer(t, 1)
	close(q.start)
	traced := make(chan timeline.Request, 1)
	r.api.opt.Trace = func(string) func(timeline.Request) { return func(r timeline.Request) { traced <- r } }

	r.get("/v1/range").wantStatus(t, http.StatusOK)
	if waits := (<-traced).Waits; waits[len(waits)-1].Stage != timeline.Queue {
		t.Errorf("the trace shows %v", waits)
	}
}
