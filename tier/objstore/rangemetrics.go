package objstore

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/metricset"
)

// rangeMetrics holds the metrics of a Ranges.
type rangeMetrics struct {
	metricset.Set

	requests, bytes, failures, timeouts, retried, rejected, joined, hedged, hedgesWon, ahead prometheus.Counter
}

func newRangeMetrics(r *Ranges, registerer prometheus.Registerer) *rangeMetrics {
	m := &rangeMetrics{}
	m.requests = m.Counter("scribe_tier_read_requests_total", "Completed range requests to the object store.")
	m.bytes = m.Counter("scribe_tier_read_bytes_total", "Bytes returned by range requests.")
	m.failures = m.Counter("scribe_tier_read_failures_total", "Failed range requests, excluding timeouts.")
	m.timeouts = m.Counter("scribe_tier_read_timeouts_total", "Range requests that timed out.")
	m.retried = m.Counter("scribe_tier_read_retries_total", "Range requests retried after a failure.")
	m.rejected = m.Counter("scribe_tier_read_rejected_total", "Reads rejected because the circuit breaker for the store or object was open.")
	m.joined = m.Counter("scribe_tier_read_joined_total", "Reads that shared an identical request already in flight.")
	m.hedged = m.Counter("scribe_tier_read_hedges_total",
		"Hedged requests: duplicates sent because the first request was slow.")
	m.hedgesWon = m.Counter("scribe_tier_read_hedges_won_total", "Hedged requests that completed before the first request.")
	m.ahead = m.Counter("scribe_tier_read_ahead_requests_total", "Range requests made to read ahead of a scan.")
	m.GaugeFunc("scribe_tier_read_in_flight", "Range requests in flight.", func() float64 { return float64(len(r.slots)) })
	m.GaugeFunc("scribe_tier_read_circuit_open",
		"1 while the circuit breaker is open for the store or for any object.", func() float64 {
			if r.Failing() != nil {
				return 1
			}
			return 0
		})
	m.GaugeFunc("scribe_tier_read_ahead_bytes", "Bytes of memory used for read-ahead.", func() float64 {
		r.ahead.mu.Lock()
		defer r.ahead.mu.Unlock()
		return float64(r.ahead.bytes + r.ahead.spareBytes)
	})
	m.MustRegister(registerer)
	return m
}
