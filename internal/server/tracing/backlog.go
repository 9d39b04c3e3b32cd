package tracing

import (
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
)

// A backlog limits the spans that wait for the collector, and counts what becomes of them. The SDK's
// own limit would drop single spans of a request, after it has paid for them, and would not count them.
// It is safe for concurrent use.
type backlog struct {
	limit int
	spans atomic.Int64

	exported, failed, dropped prometheus.Counter
}

func newBacklog(limit int, registerer prometheus.Registerer) *backlog {
	total := prometheus.NewCounterVec(prometheus.CounterOpts{Name: "scribe_tracing_spans_total",
		Help: "Sampled spans that were exported, failed to reach the collector, or were dropped from a full queue."},
		[]string{"outcome"})
	registerer.MustRegister(total)
	return &backlog{limit: limit, exported: total.WithLabelValues("exported"), failed: total.WithLabelValues("failed"),
		dropped: total.WithLabelValues("dropped")}
}

// reserve adds n spans, or counts them as dropped and returns false.
func (b *backlog) reserve(n int) bool {
	total := b.spans.Add(int64(n))
	if total <= int64(b.limit) {
		return true
	}
	b.spans.Add(int64(-n))
	b.dropped.Add(float64(n))
	return false
}

// release removes a batch of n spans, of which the collector has not accepted failed.
func (b *backlog) release(n, failed int) {
	b.spans.Add(int64(-n))
	b.exported.Add(float64(n - failed))
	b.failed.Add(float64(failed))
}
