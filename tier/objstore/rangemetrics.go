package objstore

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/metricset"
)

// rangeMetrics are those of one Ranges.
type rangeMetrics struct {
	metricset.Set

	requests, bytes, failures, timeouts, retried, rejected, joined, hedged, hedgesWon, ahead prometheus.Counter
}

func newRangeMetrics(r *Ranges, registerer prometheus.Registerer) *rangeMetrics {
	m := &rangeMetrics{}
	counter := func(name, help string) prometheus.Counter { return m.Counter("scribe_tier_read_"+name, help) }
	m.requests = counter("requests_total", "Range requests to the object store that ended.")
	m.bytes = counter("bytes_total", "Bytes that range requests brought.")
	m.failures = counter("failures_total", "Range requests that failed, but for those that took too long.")
	m.timeouts = counter("timeouts_total", "Range requests that took too long.")
	m.retried = counter("retries_total", "Range requests that were made again after a failure.")
	m.rejected = counter("rejected_total", "Reads that failed at once because the store, or the object, is known to be failing.")
	m.joined = counter("joined_total", "Reads that waited for the same request of another read.")
	m.hedged = counter("hedges_total", "Second requests because the first was slow.")
	m.hedgesWon = counter("hedges_won_total", "Second requests that answered first.")
	m.ahead = counter("ahead_requests_total", "Range requests for what a scan had announced.")
	m.GaugeFunc("scribe_tier_read_in_flight", "Range requests under way.", func() float64 { return float64(len(r.slots)) })
	m.GaugeFunc("scribe_tier_read_circuit_open",
		"1 while reads fail at once, of all objects or of some, because they are known to fail.", func() float64 {
			if r.Failing() != nil {
				return 1
			}
			return 0
		})
	m.GaugeFunc("scribe_tier_read_ahead_bytes", "Bytes of memory for what is read ahead of walks.", func() float64 {
		r.ahead.mu.Lock()
		defer r.ahead.mu.Unlock()
		return float64(r.ahead.bytes + r.ahead.spared)
	})
	m.MustRegister(registerer)
	return m
}
